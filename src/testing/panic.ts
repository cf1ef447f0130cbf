/** Marks errors that emulate a panic in the real broker, which ends the call without a status. */
const panicked: unique symbol = Symbol("panicked");

export function panic(why: string): never {
  throw Object.assign(new Error(why), { [panicked]: true });
}

export function isPanic(reason: unknown): boolean {
  return typeof reason === "object" && reason !== null && panicked in reason;
}
