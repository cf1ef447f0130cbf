import { concat, copyBytes, utf8 } from "../lib/bytes.ts";
import { isBytes } from "../lib/cross-realm.ts";

// Encodes and decodes Protobuf with the field tables that `buf generate` writes to gen/. Loading protobuf-es would take
// longer than loading the rest of the client. The tests in test/unit/wire compare this codec with protobuf-es.

/** A wire value. Small integers are numbers, which are much faster than bigints. */
type WireValue = number | bigint | Uint8Array;

/** A field descriptor. `V` is the decoded type. */
export interface Field<V> {
  readonly no: number;
  /** The Protobuf wire type: varint (0) or length-delimited (2). */
  readonly wireType: 0 | 2;
  /** The default value, which is omitted when encoding. If the default is `undefined`, all set values are encoded. */
  readonly zero: V;
  /** Converts a value to its wire form. Returns an array for a repeated field or a map. */
  write(value: V): WireValue | WireValue[];
  /** Decodes a wire value. `current` is the field's current value, which repeated fields and maps add to. */
  read(raw: WireValue, current: V): V;
}

/** The codec of a Protobuf message. */
export interface MessageType<T> {
  encode(message: Partial<T>): Uint8Array;
  /** Decodes a message, skipping unknown fields. Throws `RangeError` for malformed input. */
  decode(bytes: Uint8Array): T;
}

/** The plain object type of a protobuf-es message, without `$typeName` and `$unknown`. */
export type Plain<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer U)[]
    ? Plain<U>[]
    : { [K in Exclude<keyof T, "$typeName" | "$unknown">]: Plain<T[K]> };

/** Creates a message codec from a field table. Fields are encoded in table order. */
export function messageType<T>(fields: { readonly [K in keyof T]-?: Field<T[K]> }): MessageType<T> {
  const table = Object.entries(fields) as [string, Field<unknown>][];
  return {
    encode(message) {
      const chunks: Uint8Array[] = [];
      for (const [name, { no, wireType, zero, write }] of table) {
        const value = message[name as keyof T];
        if (value === undefined || (zero !== undefined && isZero(value))) {
          continue;
        }
        for (const raw of [write(value)].flat()) {
          chunks.push(encodeVarint(no * 8 + wireType));
          chunks.push(...(typeof raw === "object" ? [encodeVarint(raw.length), raw] : [encodeVarint(raw)]));
        }
      }
      return concat(chunks);
    },
    decode(bytes) {
      const message: Record<string, unknown> = {};
      for (const [name, { zero }] of table) {
        message[name] = zero;
      }
      readFields(bytes, (no, wireType, raw) => {
        const [name, field] = table.find(([, field]) => field.no === no) ?? [];
        if (name === undefined || !field) {
          return;
        }
        if (field.wireType !== wireType) {
          throw new RangeError(`field ${no} has unexpected wire type ${wireType}`);
        }
        message[name] = field.read(raw, message[name]);
      });
      return message as T;
    },
  };
}

function isZero(value: unknown): boolean {
  return isBytes(value) ? value.length === 0 : !value;
}

function encodeVarint(value: number | bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 0x7fn; rest >>= 7n) {
    bytes.push(Number(rest & 0x7fn) | 0x80);
  }
  bytes.push(Number(rest));
  return Uint8Array.from(bytes);
}

/**
 * Calls the `onField` callback for each field. Fixed-width fields, which no Danube message uses, are passed as bytes.
 */
function readFields(bytes: Uint8Array, onField: (no: number, wireType: number, raw: WireValue) => void): void {
  let offset = 0;
  const readVarint = () => {
    let value: number | bigint = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = bytes[offset++];
      if (byte === undefined) {
        break;
      }
      const bits = byte & 0x7f;
      value = shift < 49 ? Number(value) + bits * 2 ** shift : BigInt(value) + (BigInt(bits) << BigInt(shift));
      if (byte < 0x80) {
        return value;
      }
    }
    throw new RangeError("unterminated varint");
  };
  while (offset < bytes.length) {
    const tag = Number(readVarint());
    const no = Math.floor(tag / 8);
    const wireType = tag % 8;
    if (wireType === 0) {
      onField(no, wireType, readVarint());
    } else {
      const length = wireType === 2 ? Number(readVarint()) : wireType === 1 ? 8 : wireType === 5 ? 4 : Number.NaN;
      if (!(offset + length <= bytes.length)) {
        throw new RangeError(`field ${no} is truncated or malformed`);
      }
      offset += length;
      onField(no, wireType, bytes.subarray(offset - length, offset));
    }
  }
}

/** Defines a varint field type. */
function varintField<V>(
  zero: V,
  write: (value: V) => number | bigint,
  read: (raw: number | bigint) => V,
): (no: number) => Field<V> {
  return (no) => ({ no, wireType: 0, zero, write, read: read as Field<V>["read"] });
}

/** Defines a length-delimited field type. */
function delimitedField<V>(
  zero: V,
  write: (value: V) => Uint8Array,
  read: (raw: Uint8Array) => V,
): (no: number) => Field<V> {
  return (no) => ({ no, wireType: 2, zero, write, read: read as Field<V>["read"] });
}

// By default, a key or attribute would lose a leading U+FEFF.
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export const string: (no: number) => Field<string> = delimitedField(
  "",
  (value) => utf8.encode(value),
  (raw) => decoder.decode(raw),
);
// Decoding copies the bytes, so that a retained field does not retain the whole response.
export const bytes: (no: number) => Field<Uint8Array> = /* @__PURE__ */ delimitedField(
  /* @__PURE__ */ new Uint8Array(0),
  (value) => value,
  copyBytes,
);
export const bool: (no: number) => Field<boolean> = varintField(false, Number, Boolean);
export const uint32: (no: number) => Field<number> = varintField(0, Number, (raw) =>
  Number(BigInt.asUintN(32, BigInt(raw))),
);
export const uint64: (no: number) => Field<bigint> = varintField(0n, BigInt, (raw) => BigInt.asUintN(64, BigInt(raw)));
const int32 = varintField(0, Number, (raw) => Number(BigInt.asIntN(32, BigInt(raw))));

/** An enum field. Unknown values are preserved. */
export function enumeration<E extends number>(no: number): Field<E> {
  return int32(no) as unknown as Field<E>;
}

/** A field with explicit presence: `optional`, or a member of a oneof. */
export function optional<V>(field: Field<V>): Field<V | undefined> {
  return { ...field, zero: undefined } as Field<V | undefined>;
}

/** A repeated field, decoded as an array. */
export function repeated<V>({ zero, write, read, ...field }: Field<V>): Field<V[]> {
  return {
    ...field,
    // A getter, so that each message gets its own array.
    get zero() {
      return [];
    },
    write: (values) => values.map(write) as WireValue[],
    read(raw, values) {
      values.push(read(raw, zero));
      return values;
    },
  };
}

/** A `map<string, string>` field. */
export function map(no: number): Field<Record<string, string>> {
  return {
    no,
    wireType: 2,
    get zero() {
      return {};
    },
    write: (record) => Object.entries(record).map(([key, value]) => entry.encode({ key, value })),
    read(raw, record) {
      const { key = "", value = "" } = entry.decode(raw as Uint8Array);
      // Unlike assignment, this also works for the key `__proto__`.
      Object.defineProperty(record, key, { value, enumerable: true, configurable: true, writable: true });
      return record;
    },
  };
}

/** A nested message field, which is `undefined` if absent. */
export function message<T>(no: number, type: MessageType<T>): Field<T> {
  return delimitedField<T>(undefined as T, type.encode, type.decode)(no);
}

/** A map entry. The key and the value are always written. */
const entry: MessageType<{ key?: string | undefined; value?: string | undefined }> = /* @__PURE__ */ messageType<{
  key?: string | undefined;
  value?: string | undefined;
}>({
  key: /* @__PURE__ */ optional(/* @__PURE__ */ string(1)),
  value: /* @__PURE__ */ optional(/* @__PURE__ */ string(2)),
});
