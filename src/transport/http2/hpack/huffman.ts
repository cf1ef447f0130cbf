import { compressionError } from "./hpack-error.ts";
import { buildHuffmanCode, endOfString, type HuffmanCode } from "./huffman-code.ts";
import { decodeLatin1 } from "./latin1.ts";

// Built on first use, to keep startup fast.
let code: HuffmanCode | undefined;

/** Returns the Huffman-encoded length of `text` in octets. Each character must fit in one octet. */
export function huffmanLength(text: string): number {
  code ??= buildHuffmanCode();
  const { lengths } = code;
  let bits = 0;
  for (let i = 0; i < text.length; i++) {
    bits += lengths[text.charCodeAt(i)] as number;
  }
  return (bits + 7) >>> 3;
}

/** Writes `text` in Huffman encoding at offset `offset` and returns the end offset (RFC 7541 §5.2). */
export function huffmanEncode(bytes: Uint8Array, offset: number, text: string): number {
  code ??= buildHuffmanCode();
  const { codes, lengths } = code;
  let octet = 0;
  // Number of unused bits in `octet`.
  let freeBits = 8;
  for (let i = 0; i < text.length; i++) {
    const symbol = text.charCodeAt(i);
    const bits = codes[symbol] as number;
    let remainingBits = lengths[symbol] as number;
    while (remainingBits >= freeBits) {
      remainingBits -= freeBits;
      bytes[offset++] = octet | ((bits >>> remainingBits) & 0xff);
      octet = 0;
      freeBits = 8;
    }
    freeBits -= remainingBits;
    octet |= (bits << freeBits) & 0xff;
  }
  if (freeBits < 8) {
    // Pad with a prefix of EOS, which is all ones.
    bytes[offset++] = octet | ((1 << freeBits) - 1);
  }
  return offset;
}

/** Length of the shortest code, in bits. */
const minCodeLength = 5;

// Strings are assembled in chunks of this length.
const chunk = new Uint8Array(256);

/**
 * Decodes the Huffman-encoded `bytes` from `start` to `end` (RFC 7541 §5.2). Throws an {@link HpackError} for invalid
 * input, and returns `undefined` if the result exceeds `maxLength`. Decoding bit by bit is fast enough, because
 * repeated blocks are cached (recent-blocks.ts).
 */
export function huffmanDecode(bytes: Uint8Array, start: number, end: number, maxLength: number): string | undefined {
  code ??= buildHuffmanCode();
  const { symbols, ends, counts } = code;
  let text = "";
  let length = 0;
  // The bits of the current code so far, and their count.
  let partialCode = 0;
  let bits = 0;
  for (let offset = start; offset < end; offset++) {
    const octet = bytes[offset] as number;
    for (let shift = 7; shift >= 0; shift--) {
      partialCode = (partialCode << 1) | ((octet >>> shift) & 1);
      if (++bits < minCodeLength) {
        continue;
      }
      const distanceToEnd = (ends[bits] as number) - partialCode;
      // A value below `ends[bits]` is a complete code. Any other value is a prefix of a longer code.
      if (distanceToEnd > 0) {
        const symbol = symbols[(counts[bits] as number) - distanceToEnd] as number;
        if (symbol === endOfString) {
          throw compressionError("HPACK string contains the EOS symbol");
        }
        chunk[length++] = symbol;
        if (length === chunk.length) {
          text += decodeLatin1(chunk, 0, length);
          length = 0;
        }
        partialCode = 0;
        bits = 0;
      }
    }
    if (text.length + length > maxLength) {
      return undefined;
    }
  }
  // The only valid padding is a prefix of EOS.
  if (bits > 7 || partialCode !== (1 << bits) - 1) {
    throw compressionError("invalid Huffman padding: expected at most 7 bits, all ones");
  }
  return text + decodeLatin1(chunk, 0, length);
}
