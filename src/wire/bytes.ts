import { utf8 } from "../lib/bytes.ts";

// Protobuf encoding primitives for the per-message hot path.

/** Returns the number of bytes that {@link writeVarint} writes for `value`. */
export function varintLength(value: number): number {
  let length = 1;
  for (let limit = 0x80; value >= limit; limit *= 0x80) {
    length++;
  }
  return length;
}

/** Writes a safe integer as a varint. Returns the offset after the last byte written. */
export function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  let offset = start;
  let rest = value;
  // Bitwise operators are much faster, but work only on 32-bit values.
  while (rest > 0x7f_ff_ff_ff) {
    bytes[offset++] = (rest % 0x80) | 0x80;
    rest = Math.floor(rest / 0x80);
  }
  while (rest >= 0x80) {
    bytes[offset++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[offset++] = rest;
  return offset;
}

/** Writes a length-prefixed UTF-8 string. Returns the offset after the last byte written. */
export function writeText(bytes: Uint8Array, start: number, text: string): number {
  const length = utf8Length(text);
  const offset = writeVarint(bytes, start, length);
  if (length !== text.length) {
    // In Node 26, `encodeInto` can omit a last character from U+0400 to U+07FF that would just fit.
    bytes.set(utf8.encode(text), offset);
  } else if (length < 64) {
    writeAscii(bytes, offset, text);
  } else {
    utf8.encodeInto(text, bytes.subarray(offset));
  }
  return offset + length;
}

/** Writes ASCII text without a length. For short strings, this is faster than TextEncoder. Returns the next offset. */
export function writeAscii(bytes: Uint8Array, start: number, text: string): number {
  for (let i = 0; i < text.length; i++) {
    bytes[start + i] = text.charCodeAt(i);
  }
  return start + text.length;
}

/** Returns the UTF-8 length of `text` in bytes. The result is correct only if `text` has no lone surrogates. */
export function utf8Length(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) {
      length += unit < 0x800 || (unit >= 0xd800 && unit <= 0xdfff) ? 1 : 2;
    }
  }
  return length;
}
