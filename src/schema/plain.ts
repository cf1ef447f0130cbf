import { checkString, kindOf } from "../lib/check.ts";
import { bytesIn } from "../lib/cross-realm.ts";
import { whatToAwait } from "../lib/json.ts";
import { utf8 } from "../lib/utf8.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions } from "./schema.ts";

// The schemas that need no definition: the broker knows them by their type alone.

/** An `ArrayBuffer`, or any view of one, such as a `Uint8Array` or a `DataView`. */
export type BinaryData = ArrayBufferLike | ArrayBufferView;

// Bytes that are no UTF-8 are a message of another schema, not a text with holes.
const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Sends bytes unchanged. With a subject, the schema is registered as `bytes`, and messages carry its id. Without one,
 * the registry is not used.
 *
 * Throws `TypeError` for a wrong subject or wrong options, as the other schemas do.
 */
export function bytes(subject?: string, options: SchemaOptions = {}): Schema<BinaryData, Uint8Array> {
  checkSchemaArguments(subject ?? "bytes", options);
  return {
    subject,
    type: "bytes",
    ...options,
    encode: checked,
    decode: copyOf,
  };
}

/** Text, as UTF-8. In the registry the type is `string`. */
export function text(subject: string, options: SchemaOptions = {}): Schema<string> {
  checkSchemaArguments(subject, options);
  return {
    subject,
    type: "string",
    ...options,
    encode(value) {
      checkString("payload", value);
      return utf8.encode(value);
    },
    decode: (data) => decoder.decode(data),
  };
}

/**
 * Signed 64-bit integers, as 8 bytes, big-endian. In the registry the type is `number`: brokers from 0.6 on want 4 or 8
 * bytes and define no byte order. Brokers before 0.6 have the type Int64. They get decimal digits as text, because that
 * is what its consumers read.
 *
 * A `number` must be a safe integer.
 */
export function int64(subject: string, options: SchemaOptions = {}): Schema<bigint | number, bigint> {
  checkSchemaArguments(subject, options);
  return {
    subject,
    type: "number",
    ...options,
    encode: (value) => eightBytes((view) => view.setBigInt64(0, toInt64(value))),
    decode: (data) => viewOfEight(data).getBigInt64(0),
    beforeRegistry: {
      type: "Int64",
      encode: (value) => utf8.encode(String(toInt64(value))),
      decode: (data) => toInt64(fromDigits(decoder.decode(data))),
    },
  };
}

/** 64-bit floating-point numbers (IEEE 754), as 8 bytes, big-endian. In the registry the type is `number`. */
export function double(subject: string, options: SchemaOptions = {}): Schema<number> {
  checkSchemaArguments(subject, options);
  return {
    subject,
    type: "number",
    ...options,
    encode(value) {
      if (typeof value !== "number") {
        throw new TypeError(`"payload" must be a number, not ${kindOf(value)}`);
      }
      return eightBytes((view) => view.setFloat64(0, value));
    },
    decode: (data) => viewOfEight(data).getFloat64(0),
  };
}

/** What a producer without a schema takes: bytes, or a string as UTF-8. */
export const anything: Schema<BinaryData | string, Uint8Array> = {
  subject: undefined,
  encode: (payload) => {
    if (typeof payload === "string") {
      checkString("payload", payload);
      return utf8.encode(payload);
    }
    return checked(payload);
  },
  decode: copyOf,
};

/** The bytes themselves: the producer makes a copy. */
function checked(data: BinaryData): Uint8Array {
  const found = bytesIn(data);
  if (!found) {
    const fix = whatToAwait(data) ?? "use JSON.stringify, or schema: json(subject)";
    throw new TypeError(
      `"payload" must be a Uint8Array, an ArrayBuffer or, without a schema, a string; not ${kindOf(data)}: ${fix}`,
    );
  }
  return found;
}

/** A copy, which a Buffer's own slice is not. */
function copyOf(data: Uint8Array): Uint8Array {
  return new Uint8Array(checked(data));
}

const smallest = -0x8000_0000_0000_0000n;
const largest = 0x7fff_ffff_ffff_ffffn;

function toInt64(value: bigint | number): bigint {
  if (typeof value !== "bigint" && !Number.isSafeInteger(value)) {
    throw new TypeError(`"payload" must be a bigint or a safe integer, not ${kindOf(value)}`);
  }
  const whole = BigInt(value);
  if (whole < smallest || whole > largest) {
    throw new TypeError(`"payload" must be of 64 bits, with its sign`);
  }
  return whole;
}

function fromDigits(text: string): bigint {
  if (!/^[+-]?\d+$/.test(text)) {
    throw new TypeError("a number is written in decimal digits, and this is not");
  }
  return BigInt(text);
}

function eightBytes(write: (view: DataView) => void): Uint8Array {
  const data = new Uint8Array(8);
  write(new DataView(data.buffer));
  return data;
}

function viewOfEight(data: Uint8Array): DataView {
  if (data.length !== 8) {
    throw new TypeError(`a number has 8 bytes, and this has ${data.length}`);
  }
  return new DataView(data.buffer, data.byteOffset, 8);
}
