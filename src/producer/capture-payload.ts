import { copyBytes } from "../lib/bytes.ts";
import { asBytes, classOf, isBytes, isPlainObject } from "../lib/cross-realm.ts";
import { isRawJson } from "../lib/json.ts";
import { encode, nothingToPrepare } from "../schema/encode.ts";
import { internalsOf } from "../schema/internals.ts";
import type { Schema } from "../schema/schema.ts";

/** A payload as it was when `send` was called. */
export interface CapturedPayload<T> {
  readonly payload: T;
  /** If set, these bytes are published, and later changes to `payload` have no effect. */
  readonly bytes?: Uint8Array;
  /** The encoded size, or an estimate if the payload is not encoded yet. */
  readonly size: number;
}

/** Encodes a payload. If the schema cannot encode yet, copies the payload instead. */
export function capturePayload<T>(
  schema: Schema<T, unknown>,
  payload: T,
  isPrepared: boolean,
  maxBytes: number,
): CapturedPayload<T> {
  const isReady = isPrepared || !schema.prepare || schema.prepare === nothingToPrepare;
  if (isReady) {
    const bytes = new Uint8Array(encode(schema, payload, maxBytes));
    return { payload, bytes, size: bytes.length };
  }
  const snapshot = internalsOf(schema, "encode")?.snapshot;
  return copyData(snapshot?.decode ? (snapshot.decode(encode(snapshot, payload, maxBytes)) as T) : payload);
}

/** Like `structuredClone`, but keeps class instances as they are, because a clone would lose their methods. */
function copyData<T>(payload: T): CapturedPayload<T> {
  const copies = new Map<object, unknown>();
  let size = 0;

  function copy(value: unknown): unknown {
    size += typeof value === "string" ? value.length : (asBytes(value)?.length ?? 1);
    if (typeof value !== "object" || value === null || isRawJson(value)) {
      return value;
    }
    if (copies.has(value)) {
      return copies.get(value);
    }
    if (isBytes(value)) {
      return copyBytes(value);
    }
    // A clone would include the whole buffer of a view, and `slice` would call the constructor of a subclass.
    if (ArrayBuffer.isView(value) && "length" in value) {
      return Uint8Array.prototype.toReversed.call(value).reverse();
    }
    if (classOf(value) === "Date") {
      return copyDate(value as Date);
    }
    if (asBytes(value)) {
      return structuredClone(value);
    }
    if (!isPlainArray(value) && !isPlainObject(value)) {
      return value;
    }
    const clone = Array.isArray(value) ? [...value] : shallowCopy(value);
    copies.set(value, clone);
    for (const [key, member] of Object.entries(value)) {
      size += Array.isArray(value) ? 0 : key.length;
      Reflect.set(clone, key, copy(member));
    }
    return clone;
  }

  const copied = copy(payload) as T;
  return { payload: copied, size };
}

/** In every realm, `Array.prototype` is itself an array, unlike the prototype of a subclass. */
function isPlainArray(value: object): boolean {
  return Array.isArray(value) && Array.isArray(Object.getPrototypeOf(value));
}

/** Keeps the JSON form of a subclass. */
function copyDate(date: Date): Date {
  const clone = structuredClone(date);
  const json = date.toJSON();
  return json === clone.toJSON() ? clone : Object.defineProperty(clone, "toJSON", { value: () => json });
}

function shallowCopy(value: object): object {
  const clone = { ...value };
  for (const [key, descriptor] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
    // Encoders also read members that are not enumerable, such as `toJSON`.
    if (!descriptor.enumerable) {
      Object.defineProperty(clone, key, descriptor);
    }
  }
  // The instances of libraries such as big.js look like plain objects, but inherit methods.
  return Object.setPrototypeOf(clone, Object.getPrototypeOf(value));
}
