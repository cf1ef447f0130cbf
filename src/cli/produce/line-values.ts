import type { Schema } from "../../schema/schema.ts";
import { parseOrExplain } from "./json-syntax.ts";

// Parsers for the value of a line. Their errors do not include the line number, which the caller adds.

// A leading byte order mark is preserved in text, but stripped from JSON and numbers, where it is invalid.
const exactly = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const unmarked = new TextDecoder("utf-8", { fatal: true });

/** Wraps a schema so that it encodes input lines. `read` parses each line into a value for the wrapped schema. */
export function ofLines<T>(
  { encode, decode: _, beforeRegistry, ...schema }: Schema<T, unknown>,
  read: (line: Uint8Array) => T,
): Schema<Uint8Array> {
  const encoder = (of: (value: T) => Uint8Array) => (line: Uint8Array) => {
    try {
      return of(read(line));
    } catch (error) {
      // A TypeError would signal a programming error. Convert it, so that invalid input is reported as SCHEMA_REJECTED.
      throw error instanceof TypeError ? new Error(error.message, { cause: error }) : error;
    }
  };
  return {
    ...schema,
    encode: encoder(encode),
    ...(beforeRegistry && {
      beforeRegistry: { type: beforeRegistry.type, encode: encoder(beforeRegistry.encode) },
    }),
  };
}

export function textIn(line: Uint8Array): string {
  return decoded(exactly, line);
}

/** Parses an integer of any size. */
export function wholeNumberIn(line: Uint8Array): bigint {
  const text = decoded(unmarked, line).trim();
  if (!/^[+-]?\d+$/.test(text)) {
    throw new Error("expected an integer, such as -12");
  }
  return BigInt(text);
}

/** Parses a decimal number to the nearest double. Also accepts `NaN`, `inf` and `Infinity`. */
export function numberIn(line: Uint8Array): number {
  const text = decoded(unmarked, line).trim();
  if (/^nan$/i.test(text)) {
    return Number.NaN;
  }
  if (/^[+-]?inf(inity)?$/i.test(text)) {
    return text.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  }
  if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) {
    throw new Error("expected a number, such as -12.5");
  }
  const value = Number(text);
  if (!Number.isFinite(value)) {
    throw new Error("the number is too large for 64 bits");
  }
  return value;
}

/** Parses a line as JSON. A custom `parse` function must throw a `SyntaxError` for invalid JSON. */
export function jsonIn(line: Uint8Array, parse?: (text: string) => unknown): unknown {
  return parseOrExplain(decoded(unmarked, line), parse);
}

/** Creates the error for input that must be text, but is not valid UTF-8. */
export function invalidUtf8(): Error {
  return new Error(
    "invalid UTF-8; convert the input with --encoding windows-1252 (Western Windows), shift_jis (Japanese) or gb18030 (Chinese)",
  );
}

/** Strips a leading UTF-8 byte order mark. */
export function withoutMark(line: Uint8Array): Uint8Array {
  const marked = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf;
  return marked ? line.subarray(3) : line;
}

function decoded(decoder: TextDecoder, line: Uint8Array): string {
  try {
    return decoder.decode(line);
  } catch (cause) {
    throw new Error("invalid UTF-8", { cause });
  }
}
