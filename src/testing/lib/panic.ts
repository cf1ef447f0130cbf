/** Marks errors that emulate a panic in the real broker, which ends the call without a status. */
const panicMarker: unique symbol = Symbol("panicked");

export function panic(message: string): never {
  throw Object.assign(new Error(message), { [panicMarker]: true });
}

export function isPanic(reason: unknown): boolean {
  return typeof reason === "object" && reason !== null && panicMarker in reason;
}
