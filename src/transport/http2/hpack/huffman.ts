import { compressionError } from "./hpack-error.ts";
import { endOfString, type HuffmanCode, huffmanCode } from "./huffman-code.ts";
import { latin1 } from "./latin1.ts";

// Built on first use, to keep startup fast.
let code: HuffmanCode | undefined;

/** Returns the Huffman-encoded length of `text` in octets. Each character must fit in one octet. */
export function huffmanLength(text: string): number {
  code ??= huffmanCode();
  const { lengths } = code;
  let bits = 0;
  for (let i = 0; i < text.length; i++) {
    bits += lengths[text.charCodeAt(i)] as number;
  }
  return (bits + 7) >>> 3;
}

/** Writes `text` in Huffman encoding at offset `at` and returns the end offset (RFC 7541 §5.2). */
export function huffmanEncode(bytes: Uint8Array, at: number, text: string): number {
  code ??= huffmanCode();
  const { codes, lengths } = code;
  let octet = 0;
  // Number of unused bits in `octet`.
  let room = 8;
  for (let i = 0; i < text.length; i++) {
    const symbol = text.charCodeAt(i);
    const bits = codes[symbol] as number;
    let left = lengths[symbol] as number;
    while (left >= room) {
      left -= room;
      bytes[at++] = octet | ((bits >>> left) & 0xff);
      octet = 0;
      room = 8;
    }
    room -= left;
    octet |= (bits << room) & 0xff;
  }
  if (room < 8) {
    // Pad with a prefix of EOS, which is all ones.
    bytes[at++] = octet | ((1 << room) - 1);
  }
  return at;
}

/** Length of the shortest code, in bits. */
const shortest = 5;

// Strings are assembled in chunks of this length.
const piece = new Uint8Array(256);

/**
 * Decodes the Huffman-encoded `bytes` from `start` to `end` (RFC 7541 §5.2). Throws an {@link HpackError} for invalid
 * input, and returns `undefined` if the result exceeds `maxLength`. Decoding bit by bit is fast enough, because
 * repeated blocks are cached (recent-blocks.ts).
 */
export function huffmanDecode(bytes: Uint8Array, start: number, end: number, maxLength: number): string | undefined {
  code ??= huffmanCode();
  const { symbols, ends, counts } = code;
  let text = "";
  let length = 0;
  // The bits of the current code so far, and their count.
  let begun = 0;
  let bits = 0;
  for (let at = start; at < end; at++) {
    const octet = bytes[at] as number;
    for (let shift = 7; shift >= 0; shift--) {
      begun = (begun << 1) | ((octet >>> shift) & 1);
      if (++bits < shortest) {
        continue;
      }
      const left = (ends[bits] as number) - begun;
      // A value below `ends[bits]` is a complete code. Any other value is a prefix of a longer code.
      if (left > 0) {
        const symbol = symbols[(counts[bits] as number) - left] as number;
        if (symbol === endOfString) {
          throw compressionError("HPACK string contains the EOS symbol");
        }
        piece[length++] = symbol;
        if (length === piece.length) {
          text += latin1(piece, 0, length);
          length = 0;
        }
        begun = 0;
        bits = 0;
      }
    }
    if (text.length + length > maxLength) {
      return undefined;
    }
  }
  // The only valid padding is a prefix of EOS.
  if (bits > 7 || begun !== (1 << bits) - 1) {
    throw compressionError("invalid Huffman padding: expected at most 7 bits, all ones");
  }
  return text + latin1(piece, 0, length);
}
