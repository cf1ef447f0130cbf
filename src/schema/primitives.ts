import { checkArguments } from "../lib/arguments.ts";
import { utf8 } from "../lib/bytes.ts";
import { checkString, kindOf } from "../lib/check.ts";
import { asBytes } from "../lib/cross-realm.ts";
import { getAwaitHint } from "../lib/json.ts";
import { readBinaryDouble, readBinaryInt64 } from "./numbers/binary.ts";
import { formatDouble, isInt64, parseDouble, parseInt64 } from "./numbers/decimal-text.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions } from "./schema.ts";
import { withSchemaChecks } from "./signatures.ts";

// Schemas without a definition, which the broker identifies by their type alone.

/** An `ArrayBuffer` or an `ArrayBuffer` view, such as a `Uint8Array` or a `DataView`. */
export type BinaryData = ArrayBufferLike | ArrayBufferView;

// Invalid UTF-8 suggests that the message uses another schema, so throw instead of returning replacement characters.
const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

// Shared, so that two `bytes()` schemas are deeply equal, as the options of NestJS handlers for one pattern must be.
const bytesCodec = /* @__PURE__ */ withSchemaChecks({ subject: undefined, encode: requireBytes, decode: copyBytes });

/**
 * Creates a schema that sends bytes unchanged. If `subject` is specified, the schema is registered with the type
 * `bytes`, and messages carry its schema ID. Otherwise, the registry is not used.
 *
 * @throws `TypeError` if the subject or an option is invalid.
 *
 * @example
 * ```ts
 * const producer = await danube.createProducer({ topic: "/default/images", schema: bytes("images-value") });
 * await producer.send(new Uint8Array([1, 2, 3]));
 * ```
 */
export function bytes(subject?: string, options: SchemaOptions = {}): Schema<BinaryData, Uint8Array> {
  checkArguments("bytes(subject, options)", 2, arguments);
  checkSchemaArguments(subject ?? "bytes", options);
  return { ...bytesCodec, subject, type: "bytes", ...options };
}

/**
 * Creates a schema for UTF-8 strings. Its type in the registry is `string`.
 *
 * @throws `TypeError` if the subject or an option is invalid.
 *
 * @example
 * ```ts
 * const producer = await danube.createProducer({ topic: "/default/logs", schema: text("logs-value") });
 * await producer.send("started");
 * ```
 */
export function text(subject: string, options: SchemaOptions = {}): Schema<string> {
  checkArguments("text(subject, options)", 2, arguments);
  checkSchemaArguments(subject, options);
  return withSchemaChecks({
    subject,
    type: "string",
    ...options,
    encode(value) {
      checkString("payload", value);
      return utf8.encode(value);
    },
    decode: (data) => decoder.decode(data),
  });
}

/**
 * Creates a schema for signed 64-bit integers. Its type in the registry is `number`. `send` accepts a bigint or a safe
 * integer. Consumers receive a bigint.
 *
 * Values are sent as decimal text. Consumers also read an exact integer such as `42.0` or `1e3`, and stored values of 8
 * big-endian bytes.
 *
 * @throws `TypeError` if the subject or an option is invalid.
 *
 * @example
 * ```ts
 * const producer = await danube.createProducer({ topic: "/default/counts", schema: int64("counts-value") });
 * await producer.send(42n);
 * ```
 */
export function int64(subject: string, options: SchemaOptions = {}): Schema<bigint | number, bigint> {
  checkArguments("int64(subject, options)", 2, arguments);
  checkSchemaArguments(subject, options);
  return withSchemaChecks({
    subject,
    type: "number",
    ...options,
    encode: (value) => utf8.encode(String(toInt64(value))),
    decode: (data) => readBinaryInt64(data) ?? parseInt64(decoder.decode(data)),
  });
}

/**
 * Creates a schema for 64-bit floating-point numbers (IEEE 754). Its type in the registry is `number`. Values are
 * sent as decimal text, so `send` rejects `NaN` and infinities. Consumers also read stored values of 8 big-endian bytes.
 *
 * @throws `TypeError` if the subject or an option is invalid.
 *
 * @example
 * ```ts
 * const producer = await danube.createProducer({ topic: "/default/readings", schema: double("readings-value") });
 * await producer.send(21.5);
 * ```
 */
export function double(subject: string, options: SchemaOptions = {}): Schema<number> {
  checkArguments("double(subject, options)", 2, arguments);
  checkSchemaArguments(subject, options);
  return withSchemaChecks({
    subject,
    type: "number",
    ...options,
    encode(value) {
      if (!Number.isFinite(value)) {
        const received = typeof value === "number" ? value : kindOf(value);
        throw new TypeError(`"payload" must be a finite number, not ${received}`);
      }
      return utf8.encode(formatDouble(value));
    },
    decode: (data) => readBinaryDouble(data) ?? parseDouble(decoder.decode(data)),
  });
}

/** The default schema of a producer. Accepts binary data or a string, and encodes strings as UTF-8. */
export const defaultSchema: Schema<BinaryData | string, Uint8Array> = /* @__PURE__ */ withSchemaChecks({
  subject: undefined,
  encode: (payload) => {
    if (typeof payload === "string") {
      checkString("payload", payload);
      return utf8.encode(payload);
    }
    return requireBytes(payload);
  },
  decode: copyBytes,
});

/** Returns the bytes without copying them; the producer makes its own copy. */
function requireBytes(data: BinaryData): Uint8Array {
  const view = asBytes(data);
  if (!view) {
    const fix = getAwaitHint(data) ?? "use JSON.stringify() or set schema: json(subject)";
    throw new TypeError(
      `"payload" must be a Uint8Array, an ArrayBuffer or (without a schema) a string, not ${kindOf(data)}; ${fix}`,
    );
  }
  return view;
}

/** Copies the bytes. `Buffer.prototype.slice` would return a view. */
function copyBytes(data: Uint8Array): Uint8Array {
  return new Uint8Array(requireBytes(data));
}

function toInt64(value: bigint | number): bigint {
  if (typeof value !== "bigint" && !Number.isSafeInteger(value)) {
    throw new TypeError(`"payload" must be a bigint or a safe integer, not ${kindOf(value)}`);
  }
  const integer = BigInt(value);
  if (!isInt64(integer)) {
    throw new TypeError(`"payload" must be within the range of a signed 64-bit integer`);
  }
  return integer;
}
