import { utf8 } from "./bytes.ts";

/** Returns the 64-bit FNV-1a hash of bytes, or of a key's UTF-8 bytes, modulo `n`. */
export function hashModulo(data: string | Uint8Array, n: number): number {
  // Uses two 32-bit halves, because a 64-bit product does not fit in a number. The FNV prime is 2^40 + 0x1b3.
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  for (const byte of typeof data === "string" ? utf8.encode(data) : data) {
    low = (low ^ byte) >>> 0;
    const product = low * 0x1b3;
    high = (high * 0x1b3 + Math.floor(product / 2 ** 32) + low * 0x100) >>> 0;
    low = product >>> 0;
  }
  return Number(((BigInt(high) << 32n) | BigInt(low)) % BigInt(n));
}
