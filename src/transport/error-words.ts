import { chainText, messageOf } from "./error-causes.ts";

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
