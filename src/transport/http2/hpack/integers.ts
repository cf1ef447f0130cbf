import { compressionError } from "./hpack-error.ts";

/** The read position in a block. */
export interface Cursor {
  readonly bytes: Uint8Array;
  offset: number;
  readonly end: number;
}

// RFC 7541 §5.1 lets implementations limit the size of integers. Four continuation octets carry 28 bits, which is
// enough for any length, index or table size that we use. It also keeps the arithmetic within the 31 bits that
// JavaScript engines optimize.
const maxContinuation = 4;

/** The largest integer that the continuation octets can hold. */
export const maxInteger = 0xfff_ffff;

/** Reads an integer that starts in the lowest `prefixBits` bits of the octet at the cursor (RFC 7541 §5.1). */
export function readInteger(cursor: Cursor, prefixBits: number): number {
  const { bytes, end } = cursor;
  if (cursor.offset >= end) {
    throw compressionError("truncated header block: expected an integer");
  }
  const prefix = (1 << prefixBits) - 1;
  let value = (bytes[cursor.offset++] as number) & prefix;
  if (value < prefix) {
    return value;
  }
  for (let shift = 0; shift < 7 * maxContinuation; shift += 7) {
    if (cursor.offset >= end) {
      throw compressionError("truncated header block: incomplete integer");
    }
    const octet = bytes[cursor.offset++] as number;
    value += (octet & 0x7f) << shift;
    if (octet < 0x80) {
      return value;
    }
  }
  throw compressionError(`HPACK integer is longer than ${maxContinuation + 1} bytes`);
}

/** The maximum number of octets that `writeInteger` writes for a value up to `maxInteger`. */
export const maxIntegerLength: number = maxContinuation + 1;

/**
 * Writes `value` at offset `offset` and returns the end offset (RFC 7541 §5.1). `pattern` provides the bits of the
 * first octet above its lowest `prefixBits` bits.
 */
export function writeInteger(
  bytes: Uint8Array,
  offset: number,
  pattern: number,
  prefixBits: number,
  value: number,
): number {
  const prefix = (1 << prefixBits) - 1;
  if (value < prefix) {
    bytes[offset] = pattern | value;
    return offset + 1;
  }
  bytes[offset++] = pattern | prefix;
  let rest = value - prefix;
  while (rest >= 0x80) {
    bytes[offset++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[offset++] = rest;
  return offset;
}
