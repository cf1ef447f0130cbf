// Stored messages can hold a number as 8 big-endian bytes, and nothing marks them. Bytes that are not text are binary.
// A few in a thousand binary numbers happen to be text too, such as 20.2, which is `@4333333`. That text is a jumble,
// so only a form that people and programs write counts as text. It is then parsed as a decimal number, or rejected.

/** Returns the value of a binary double, or `undefined` if the payload is text, which may be malformed. */
export function readBinaryDouble(data: Uint8Array): number | undefined {
  const value = viewOf(data)?.getFloat64(0);
  if (value === undefined) {
    return undefined;
  }
  // The first character is the exponent, so most text stands for an absurd magnitude: `21,53125` for 6e-67, and
  // `Infinity` for 5e45. Stored values are common at the other magnitudes, where text therefore needs stronger signs.
  const isOrdinary = Math.abs(value) >= minOrdinary && Math.abs(value) < maxOrdinary;
  return isText(data, isOrdinary ? isWordOrAmount : hasWrittenForm) ? undefined : value;
}

/**
 * Returns the value of a binary 64-bit integer, or `undefined` if the payload is text, which may be malformed. Only an
 * integer beyond 6e17, such as a hash, can look like text.
 */
export function readBinaryInt64(data: Uint8Array): bigint | undefined {
  const value = viewOf(data)?.getBigInt64(0);
  return value === undefined || isText(data, hasWrittenForm) ? undefined : value;
}

/** About 7e-15 and 4e19: the doubles that start with one of `=>?@ABC`, and their negatives. */
const minOrdinary = 2 ** -47;
const maxOrdinary = 2 ** 65;

/** Such as `Canceled`, `>1000.00` or `CHF 12.5`. Most doubles start with `?` or `@`, which no such text does. */
function isWordOrAmount(text: string): boolean {
  const isWord = /^[A-C](?:[a-z ]+|[A-Z ]+)$/.test(text);
  const isAmount = /^(?:[^?@A-C]=?|[A-C][A-Z]{2}|[A-C][A-Z]?\$) ?\d[\d.,]*$/.test(text);
  return (isWord || isAmount) && !repeatingFraction.test(text);
}

/** The bits of fifths and thirds repeat, as in `Acffffff` for 10171187.2. Rounding errors change the last byte. */
const repeatingFraction = /^[A-C][^.,]+(?:333|ff|UU).$/;

const writtenForms: readonly RegExp[] = [
  // A number with anything before or after it
  /^[\s+-]*\d[\d.,]|[\d\s.,]{4}|^0x|NaN/,
  // Words
  /^[A-Za-z ]+$/,
  // Digits, punctuation and letters of one case
  /^[A-Z]?[a-z\d\s.,:'"_+\-/%$\0]+$/,
  /^[A-Z\d\s.,:'"_+\-/%$]+$/,
  // JSON
  /^\{.*\}$|^\[.*\]$/,
];

function hasWrittenForm(text: string): boolean {
  // biome-ignore lint/complexity/useRegexLiterals: an engine without Unicode tables would reject the whole module
  return writtenForms.some((form) => form.test(text)) || new RegExp("^\\p{L}[\\p{Ll} ]+$", "u").test(text);
}

function viewOf(data: Uint8Array): DataView | undefined {
  return data.length === 8 ? new DataView(data.buffer, data.byteOffset, 8) : undefined;
}

const utf8 = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true });

/** UTF-8 without control characters other than tabs and line ends, or a numeral in a C string that is padded with NULs. */
const printable = /^[\t\r\n -~\xa0-\ufffc\ufffe\uffff]+$|^[\d.,+-]+\0+$/;

function isText(data: Uint8Array, hasForm: (text: string) => boolean): boolean {
  const text = utf8.decode(data);
  return printable.test(text) && hasForm(text);
}
