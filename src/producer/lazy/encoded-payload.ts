import type { SendOptions } from "../options.ts";
import type { CapturedPayload } from "./capture-payload.ts";

/** Registered, because the lazy producer and the client may come from different copies of the package. */
const encodedKey: unique symbol = Symbol.for("@danube-messaging/client/encoded");
const sourceKey: unique symbol = Symbol("source");

/**
 * Returns the property that makes `send` publish `bytes` instead of encoding its payload. Spread it into the options.
 * It cannot be a parameter: a lazy producer calls the public `send` of what may be an application's wrapper or fake,
 * which expects the original payload and forwards no extra argument.
 */
export function withEncodedPayload(bytes: Uint8Array | undefined): object {
  return bytes ? { [encodedKey]: bytes } : {};
}

/** Like {@link withEncodedPayload}, unless a wrapper passes `send` another value than `payload`. */
export function withEncodingOf({ payload, bytes }: CapturedPayload<unknown>): object {
  return { ...withEncodedPayload(bytes), [sourceKey]: payload };
}

export function encodedPayloadOf(options: SendOptions, payload: unknown): Uint8Array | undefined {
  const bytes = (options as { [encodedKey]?: Uint8Array })[encodedKey];
  return bytes && sourceKey in options && options[sourceKey] !== payload ? undefined : bytes;
}
