import type { SendOptions } from "../options.ts";

/** Registered, because the lazy producer and the client may come from different copies of the package. */
const encodedKey: unique symbol = Symbol.for("@danube-messaging/client/encoded");

/**
 * Returns the property that makes `send` publish `bytes` instead of encoding its payload. Spread it into the options.
 * It cannot be a parameter: a lazy producer calls the public `send` of what may be an application's wrapper or fake,
 * which expects the original payload and forwards no extra argument.
 */
export function withEncodedPayload(bytes: Uint8Array | undefined): object {
  return bytes ? { [encodedKey]: bytes } : {};
}

export function encodedPayloadOf(options: SendOptions): Uint8Array | undefined {
  return (options as { [encodedKey]?: Uint8Array })[encodedKey];
}
