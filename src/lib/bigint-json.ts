// JSON.stringify throws on bigints, so public objects serialize them as decimal strings. Most JSON parsers lose
// precision above 2^53, and the Protobuf JSON mapping also uses strings for 64-bit integers.

/** Converts a bigint to a decimal string, and returns other values unchanged. */
export function bigintToString(value: unknown): unknown {
  return typeof value === "bigint" ? String(value) : value;
}

/**
 * Returns a prototype whose `toJSON` method converts each property value with the `convert` function. The prototype has
 * no `constructor` property of its own, so objects that use it compare and print like object literals.
 */
export function createJsonPrototype(convert: (value: unknown) => unknown): object {
  function toJSON(this: object): object {
    return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, convert(value)]));
  }
  return Object.create(Object.prototype, { toJSON: { value: toJSON } });
}

/** The prototype for objects with bigint properties. */
export const bigintJsonPrototype: object = createJsonPrototype(bigintToString);

/** Makes `value` serializable with JSON.stringify by replacing its prototype. */
export function makeSerializable<T extends object>(value: T): T {
  return Object.setPrototypeOf(value, bigintJsonPrototype);
}
