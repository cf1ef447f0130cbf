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

/**
 * Whether an error message may report a damaged TLS record. Unlike a failed handshake, it can follow a processed call.
 * The message depends on the damaged byte and on the side that reads it. Bun's `fetch` reports all of them as EPROTO.
 */
export function isDamagedRecord(text: string): boolean {
  return /bad.?record.?mac|record.?overflow|decode.?error|unexpected.?message|protocol.?version|corrupt message|cannot decrypt|EPROTO: The TLS/i.test(
    text,
  );
}

/** Joins the messages in a chain of causes, without duplicates. `getMessage` returns the message of one cause. */
export function joinCauseMessages(reason: unknown, getMessage: (cause: unknown) => string = messageOf): string {
  const texts: string[] = [];
  findCause(reason, (cause) => {
    const message = getMessage(cause).trim();
    const code = (cause as { code?: unknown }).code;
    const messageWithCode = typeof code === "string" && !message.includes(code) ? `${message} ${code}`.trim() : message;
    if (messageWithCode !== "" && !texts.some((text) => text.includes(messageWithCode))) {
      texts.push(messageWithCode);
    }
    return false;
  });
  return texts.join(": ") || errorText(reason);
}

export function messageOf(cause: unknown): string {
  return isError(cause) ? cause.message : "";
}

/** Returns the first error in the chain of causes for which the predicate `predicate` returns `true`. */
export function findCause(reason: unknown, predicate: (cause: unknown) => boolean): unknown {
  const seen = new Set<unknown>();
  for (let cause = reason; cause !== null && typeof cause === "object" && !seen.has(cause); ) {
    if (predicate(cause)) {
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

/** Like {@link joinCauseMessages}, but strips the decorations that Connect and OpenSSL add to messages. */
export function formatCauses(reason: unknown): string {
  return joinCauseMessages(reason, (cause) => {
    // Connect prefixes `message` with the code.
    const { rawMessage } = cause as { rawMessage?: unknown };
    const text = typeof rawMessage === "string" ? rawMessage : messageOf(cause);
    // OpenSSL surrounds its message with a thread ID, an error number and a source location.
    return text.replace(/(?<![0-9A-F])[0-9A-F]{8,}:error:[0-9A-F]{8,}:/gi, "").replace(/:[^:\s]+\.c:\d+:[^\n]*/g, "");
  });
}
