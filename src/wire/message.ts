import { concat } from "../lib/concat.ts";
import { isBytes } from "../lib/cross-realm.ts";
import { utf8 } from "../lib/utf8.ts";

// Encodes and decodes Protobuf by the field tables that `buf generate` writes to gen/. Loading protobuf-es would take
// longer than loading the rest of the client. test/unit/wire compares the two.

/** A value as it stands in a message. Integers are no bigints where they are short, which is faster by far. */
type Raw = number | bigint | Uint8Array;

/** A field, as a table has it. `V`: what it is in an object. */
export interface Field<V> {
  readonly no: number;
  /** How the value stands in a message: as a varint (0), or as bytes behind their length (2). */
  readonly wireType: 0 | 2;
  /** What is not written, and means the same. `undefined`: the field is left out where it is that, and only there. */
  readonly zero: V;
  /** An array where there are several. */
  write(value: V): Raw | Raw[];
  /** `before`: what the field is so far. */
  read(raw: Raw, before: V): V;
}

/** A message by its fields. */
export interface MessageType<T> {
  encode(message: Partial<T>): Uint8Array;
  /** Fields that are not in the table are skipped. Throws `RangeError` for what is no such message. */
  decode(bytes: Uint8Array): T;
}

/** A message of protobuf-es, as a plain object. */
export type Plain<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer U)[]
    ? Plain<U>[]
    : { [K in Exclude<keyof T, "$typeName" | "$unknown">]: Plain<T[K]> };

/** Fields are written in the order of the table. */
export function messageType<T>(fields: { readonly [K in keyof T]-?: Field<T[K]> }): MessageType<T> {
  const table = Object.entries(fields) as [string, Field<unknown>][];
  return {
    encode(message) {
      const pieces: Uint8Array[] = [];
      for (const [name, { no, wireType, zero, write }] of table) {
        const value = message[name as keyof T];
        if (value === undefined || (zero !== undefined && isZero(value))) {
          continue;
        }
        for (const raw of [write(value)].flat()) {
          pieces.push(varint(no * 8 + wireType));
          pieces.push(...(typeof raw === "object" ? [varint(raw.length), raw] : [varint(raw)]));
        }
      }
      return concat(pieces);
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
          throw new RangeError(`field ${no} has wire type ${wireType}`);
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

/** Seven bits a byte, the lowest first. */
function varint(value: number | bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 0x7fn; rest >>= 7n) {
    bytes.push(Number(rest & 0x7fn) | 0x80);
  }
  bytes.push(Number(rest));
  return Uint8Array.from(bytes);
}

/** Tells of every field; those of four and eight bytes, which no message of ours has, as bytes. */
function readFields(bytes: Uint8Array, told: (no: number, wireType: number, raw: Raw) => void): void {
  let at = 0;
  const number = () => {
    let value: number | bigint = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = bytes[at++];
      if (byte === undefined) {
        break;
      }
      const bits = byte & 0x7f;
      value = shift < 49 ? Number(value) + bits * 2 ** shift : BigInt(value) + (BigInt(bits) << BigInt(shift));
      if (byte < 0x80) {
        return value;
      }
    }
    throw new RangeError("a number has no end");
  };
  while (at < bytes.length) {
    const tag = Number(number());
    const no = Math.floor(tag / 8);
    const wireType = tag % 8;
    if (wireType === 0) {
      told(no, wireType, number());
    } else {
      const length = wireType === 2 ? Number(number()) : wireType === 1 ? 8 : wireType === 5 ? 4 : Number.NaN;
      if (!(at + length <= bytes.length)) {
        throw new RangeError(`field ${no} has no end`);
      }
      at += length;
      told(no, wireType, bytes.subarray(at - length, at));
    }
  }
}

/** Fields of a type that is a varint. */
function number<V>(
  zero: V,
  write: (value: V) => number | bigint,
  read: (raw: number | bigint) => V,
): (no: number) => Field<V> {
  return (no) => ({ no, wireType: 0, zero, write, read: read as Field<V>["read"] });
}

/** Fields of a type that is bytes behind their length. */
function delimited<V>(
  zero: V,
  write: (value: V) => Uint8Array,
  read: (raw: Uint8Array) => V,
): (no: number) => Field<V> {
  return (no) => ({ no, wireType: 2, zero, write, read: read as Field<V>["read"] });
}

const decoder = new TextDecoder();

export const string: (no: number) => Field<string> = delimited(
  "",
  (value) => utf8.encode(value),
  (raw) => decoder.decode(raw),
);
// What is kept of an answer does not keep the rest.
export const bytes: (no: number) => Field<Uint8Array> = /* @__PURE__ */ delimited(
  /* @__PURE__ */ new Uint8Array(0),
  (value) => value,
  (raw) => raw.slice(),
);
export const bool: (no: number) => Field<boolean> = number(false, Number, Boolean);
export const uint32: (no: number) => Field<number> = number(0, Number, (raw) =>
  Number(BigInt.asUintN(32, BigInt(raw))),
);
export const uint64: (no: number) => Field<bigint> = number(0n, BigInt, (raw) => BigInt.asUintN(64, BigInt(raw)));
const int32 = number(0, Number, (raw) => Number(BigInt.asIntN(32, BigInt(raw))));

/** The numbers of an enum, also those that are not in it. */
export function enumeration<E extends number>(no: number): Field<E> {
  return int32(no) as unknown as Field<E>;
}

/** One of a oneof, or `optional`. */
export function optional<V>(field: Field<V>): Field<V | undefined> {
  return { ...field, zero: undefined } as Field<V | undefined>;
}

/** An array of them. */
export function repeated<V>({ zero, write, read, ...field }: Field<V>): Field<V[]> {
  return {
    ...field,
    // One for each message.
    get zero() {
      return [];
    },
    write: (all) => all.map(write) as Raw[],
    read(raw, all) {
      all.push(read(raw, zero));
      return all;
    },
  };
}

/** Texts by their names. */
export function map(no: number): Field<Record<string, string>> {
  return {
    no,
    wireType: 2,
    get zero() {
      return {};
    },
    write: (all) => Object.entries(all).map(([key, value]) => entry.encode({ key, value })),
    read(raw, all) {
      const { key = "", value = "" } = entry.decode(raw as Uint8Array);
      // Also one that is called __proto__.
      Object.defineProperty(all, key, { value, enumerable: true, configurable: true, writable: true });
      return all;
    },
  };
}

/** A message within; `undefined` where there is none. */
export function message<T>(no: number, type: MessageType<T>): Field<T> {
  return delimited<T>(undefined as T, type.encode, type.decode)(no);
}

/** Both are always written. */
const entry: MessageType<{ key?: string | undefined; value?: string | undefined }> = /* @__PURE__ */ messageType<{
  key?: string | undefined;
  value?: string | undefined;
}>({
  key: /* @__PURE__ */ optional(/* @__PURE__ */ string(1)),
  value: /* @__PURE__ */ optional(/* @__PURE__ */ string(2)),
});
