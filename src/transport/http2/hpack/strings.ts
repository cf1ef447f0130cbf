import { compressionError, HpackError } from "./hpack-error.ts";
import { huffmanDecode, huffmanEncode, huffmanLength } from "./huffman.ts";
import { type Cursor, maxIntegerLength, readInteger, writeInteger } from "./integers.ts";
import { decodeLatin1 } from "./latin1.ts";

// The first octet of a string holds the Huffman flag and the start of the length.
const huffmanFlag = 0x80;
const lengthBits = 7;

/**
 * Reads the string at the cursor (RFC 7541 §5.2). Throws an {@link HpackError} with code `"LIST_TOO_LARGE"` if it
 * exceeds `maxLength` octets.
 */
export function readString(cursor: Cursor, maxLength: number): string {
  const { bytes, offset, end } = cursor;
  const length = readInteger(cursor, lengthBits);
  const start = cursor.offset;
  if (length > end - start) {
    throw compressionError("truncated header block: incomplete string");
  }
  cursor.offset = start + length;
  if ((bytes[offset] as number) & huffmanFlag) {
    return huffmanDecode(bytes, start, cursor.offset, maxLength) ?? throwTooLong();
  }
  return length <= maxLength ? decodeLatin1(bytes, start, cursor.offset) : throwTooLong();
}

function throwTooLong(): never {
  throw new HpackError("LIST_TOO_LARGE", "header string exceeds the header list size limit");
}

/** Writes `text`, Huffman-encoded if that is shorter, and returns the end offset (RFC 7541 §5.2). */
export function writeString(bytes: Uint8Array, offset: number, text: string): number {
  const encodedLength = huffmanLength(text);
  if (encodedLength < text.length) {
    return huffmanEncode(bytes, writeInteger(bytes, offset, huffmanFlag, lengthBits, encodedLength), text);
  }
  let end = writeInteger(bytes, offset, 0, lengthBits, text.length);
  for (let i = 0; i < text.length; i++) {
    bytes[end++] = text.charCodeAt(i);
  }
  return end;
}

/** Returns the maximum number of octets that `writeString` writes for `text`. */
export function maxStringLength(text: string): number {
  return maxIntegerLength + text.length;
}
