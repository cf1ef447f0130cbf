import { isError } from "../lib/cross-realm.ts";
import { errorText } from "../lib/user-callbacks.ts";

/** Returns troubleshooting advice for a server that does not support HTTP/2. */
export function notHttp2Hint(url: string): string {
  return url.startsWith("https:")
    ? "check that the server is a broker and supports HTTP/2 (ALPN h2)"
    : "check that the server is a broker; if it requires TLS, use an https:// URL";
}

/** Checks whether an error message indicates that the Deno or Node permission system denied the connection. */
export function isForbidden(text: string): boolean {
  return /Requires net access|ERR_ACCESS_DENIED/.test(text);
}

/** Joins the messages in a chain of causes, without duplicates. `wordsOf` returns the message of one cause. */
export function chainText(reason: unknown, wordsOf: (cause: unknown) => string = messageOf): string {
  const texts: string[] = [];
  findCause(reason, (cause) => {
    const plain = wordsOf(cause).trim();
    const code = (cause as { code?: unknown }).code;
    const full = typeof code === "string" && !plain.includes(code) ? `${plain} ${code}`.trim() : plain;
    if (full !== "" && !texts.some((known) => known.includes(full))) {
      texts.push(full);
    }
    return false;
  });
  return texts.join(": ") || errorText(reason);
}

export function messageOf(cause: unknown): string {
  return isError(cause) ? cause.message : "";
}

/** Returns the first error in the chain of causes for which the predicate `is` returns `true`. */
export function findCause(reason: unknown, is: (cause: unknown) => boolean): unknown {
  const seen = new Set<unknown>();
  for (let cause = reason; cause !== null && typeof cause === "object" && !seen.has(cause); ) {
    if (is(cause)) {
      return cause;
    }
    seen.add(cause);
    cause = (cause as { cause?: unknown }).cause;
  }
  return undefined;
}

/** Detects a `ConnectError` without importing Connect, which some bundles omit. */
export function isConnectError(error: unknown): boolean {
  return isError(error) && error.name === "ConnectError";
}

/** Like {@link chainText}, but strips the decorations that Connect and OpenSSL add to messages. */
export function plainWords(reason: unknown): string {
  return chainText(reason, (cause) => {
    // Connect prefixes `message` with the code.
    const { rawMessage } = cause as { rawMessage?: unknown };
    const text = typeof rawMessage === "string" ? rawMessage : messageOf(cause);
    // OpenSSL surrounds its message with a thread ID, an error number and a source location.
    return text.replace(/(?<![0-9A-F])[0-9A-F]{8,}:error:[0-9A-F]{8,}:/gi, "").replace(/:[^:\s]+\.c:\d+:[^\n]*/g, "");
  });
}
