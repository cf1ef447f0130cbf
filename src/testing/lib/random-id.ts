/** Returns a random 64-bit ID. */
export function randomId(): bigint {
  return crypto.getRandomValues(new BigUint64Array(1))[0] as bigint;
}
