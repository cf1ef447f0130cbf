/** The EOS symbol. A prefix of its code pads strings, and the full code must never appear (RFC 7541 §5.2). */
export const endOfString = 256;

/**
 * The code length of each symbol from 0 to 256 (RFC 7541 Appendix B), with 32 symbols per line. Each length is written
 * as a character: `a` is 1 bit, `b` is 2 bits, and so on.
 */
const encodedLengths: string =
  "mw|||||||x~||~||||||||~|||||||||" +
  "fjjlmfhkjjhkhfffeeefffffffghoflj" +
  "mfgggggggggggggggggggggghghmsmnf" +
  "oefefefffeggfffefgfeefgggggoknm|" +
  "tvttvvvwvwwwwwxwxxvwxwwwwuvwvwwx" +
  "vutvvwwuwvvxuvwwuuvuwvwwtvvvwvvw" +
  "zztsvwvyzzz{{zxysuz{{z{xuuzz|{{{" +
  "txtuvuuwvvyyxxzwz{zz{{{{{|{{{{{z" +
  "~";

const lengthCharOffset = 0x60;
const maxCodeLength = 30;

export interface HuffmanCode {
  /** The code of each symbol, aligned to the least significant bit, and its length in bits. */
  readonly codes: Uint32Array;
  readonly lengths: Uint8Array;
  /** The symbols in the order of their codes. */
  readonly symbols: readonly number[];
  /**
   * For each code length, `ends` holds the value after the last code of that length, and `counts` holds the number of
   * codes of that length or shorter.
   */
  readonly ends: readonly number[];
  readonly counts: readonly number[];
}

/**
 * Builds the Huffman code from the code lengths. The code is canonical: codes are assigned consecutively, ordered by
 * length and then by symbol, and are shifted left when the length increases.
 */
export function buildHuffmanCode(): HuffmanCode {
  const codes = new Uint32Array(endOfString + 1);
  const lengths = new Uint8Array(endOfString + 1);
  const symbols: number[] = [];
  const ends = [0];
  const counts = [0];
  let next = 0;
  for (let length = 1; length <= maxCodeLength; length++) {
    next <<= 1;
    // This runs once, in the interpreter, where `indexOf` is much faster than a loop over all symbols.
    const char = String.fromCharCode(lengthCharOffset + length);
    for (let symbol = encodedLengths.indexOf(char); symbol >= 0; symbol = encodedLengths.indexOf(char, symbol + 1)) {
      codes[symbol] = next++;
      lengths[symbol] = length;
      symbols.push(symbol);
    }
    ends.push(next);
    counts.push(symbols.length);
  }
  return { codes, lengths, symbols, ends, counts };
}
