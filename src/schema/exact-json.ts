import { restoreNumbers } from "../lib/json-tokens.ts";

// Parses JSON while preserving the source text of numbers, such as 1.0 and 9007199254740993. Serializes the result in
// the same format as brokers.

/** Prefix that marks a string as the source text of a number. It is a Unicode noncharacter. */
const numberPrefix = "\uffff";

/** Parses JSON, representing numbers with {@link rawNumber}. Throws for invalid JSON. */
export function readExact(text: string): unknown {
  return restoreNumbers(JSON.parse(text), text, () => true, rawNumber);
}

/** Represents a number by its source text. */
export function rawNumber(text: string): string {
  return numberPrefix + text;
}

/** Returns the value of a {@link rawNumber} that holds a non-negative integer, or NaN for any other input. */
export function integerOf(value: unknown): number {
  const text = String(value);
  return text.startsWith(numberPrefix) && /^.\d+$/.test(text) ? Number(text.slice(1)) : Number.NaN;
}

/**
 * Serializes a value like Rust's serde_json, with keys sorted in byte order, no whitespace and the same number format.
 */
export function writeExact(value: unknown): string {
  if (Array.isArray(value)) {
    return `[${value.map(writeExact).join(",")}]`;
  }
  if (typeof value === "object" && value !== null) {
    const members = Object.entries(value).map(([name, inner]) => ({ name, inner, sortKey: sortKeyOf(name) }));
    members.sort((a, b) => (a.sortKey < b.sortKey ? -1 : 1));
    return `{${members.map(({ name, inner }) => `${JSON.stringify(name)}:${writeExact(inner)}`).join(",")}}`;
  }
  return typeof value === "string" && value.startsWith(numberPrefix)
    ? writeNumber(value.slice(1))
    : JSON.stringify(value);
}

/** A sort key that follows UTF-8 order: surrogates come after all other characters. */
function sortKeyOf(name: string): string {
  return name.replace(/[\ud800-\udfff]/g, "\uffff$&");
}

/** Writes 64-bit integers unchanged, and all other numbers as doubles. */
function writeNumber(text: string): string {
  if (/^-?\d+$/.test(text) && text !== "-0") {
    const integer = BigInt(text);
    if (integer >= -(2n ** 63n) && integer < 2n ** 64n) {
      return text;
    }
  }
  const value = Number(text);
  const exponential = value.toExponential();
  const exponent = Number(exponential.split("e")[1]);
  if (exponent < -5 || exponent > 15) {
    return exponential;
  }
  const sign = Object.is(value, -0) ? "-" : "";
  return Number.isInteger(value) ? `${sign}${value}.0` : String(value);
}
