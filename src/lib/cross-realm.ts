// Frames, node:vm, jest and jsdom have built-in classes of their own, for which `instanceof` is false here. Runtimes' own
// errors are of another realm in jest. These know the values of all of them.

/** The built-in class of a value, whatever its realm: `"Uint8Array"`, `"Map"`, `"Object"` for what has none. */
export function classOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Also a Buffer. */
export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || (ArrayBuffer.isView(value) && classOf(value) === "Uint8Array");
}

/** The bytes of an `ArrayBuffer` or of any view of one, without a copy. `undefined` for other values. */
export function bytesIn(value: unknown): Uint8Array | undefined {
  if (isBytes(value)) {
    return value;
  }
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  }
  return /^(Shared)?ArrayBuffer$/.test(classOf(value)) ? new Uint8Array(value as ArrayBuffer) : undefined;
}

export function isError(value: unknown): value is Error {
  return value instanceof Error || /^(Error|DOMException)$/.test(classOf(value));
}

export function isTypeError(value: unknown): boolean {
  return isError(value) && value.name === "TypeError";
}

/** As a literal makes it, and no instance of a class. */
export function isPlain(value: unknown): value is Record<string, unknown> {
  const prototype = typeof value === "object" && value !== null ? Object.getPrototypeOf(value) : undefined;
  return (
    prototype === null ||
    (prototype !== undefined && (Object.getPrototypeOf(prototype) === null || prototype.constructor === Object))
  );
}
