import type { Schema } from "../../schema/schema.ts";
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

type Encoder = Pick<Schema<never, unknown>, "encode">;
type Encoding = { [encodedKey]?: Uint8Array; [sourceKey]?: Encoder & { payload: unknown } };

/** Like {@link withEncodedPayload}, unless a wrapper substitutes another payload or schema. */
export function withEncodingOf({ payload, bytes }: CapturedPayload<unknown>, { encode }: Encoder): object {
  return { ...withEncodedPayload(bytes), [sourceKey]: { payload, encode } };
}

export function encodedPayloadOf(options: SendOptions, payload: unknown, schema: Encoder): Uint8Array | undefined {
  const { [encodedKey]: bytes, [sourceKey]: source } = options as Encoding;
  return source && (source.payload !== payload || source.encode !== schema.encode) ? undefined : bytes;
}
