import { parseDouble, parseInt64 } from "../../schema/numbers/decimal-text.ts";
import type { Schema } from "../../schema/schema.ts";
import { parseOrExplain } from "./json-syntax.ts";

// Parsers for the value of a line. Their errors do not include the line number, which the caller adds.

// A leading byte order mark is preserved in text, but stripped from JSON and numbers, where it is invalid.
const bomPreservingDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const bomStrippingDecoder = new TextDecoder("utf-8", { fatal: true });

/** Wraps a schema so that it encodes input lines. `read` parses each line into a value for the wrapped schema. */
export function toLineSchema<T>(
  { encode, decode: _, ...schema }: Schema<T, unknown>,
  read: (line: Uint8Array) => T,
): Schema<Uint8Array> {
  return {
    ...schema,
    encode(line) {
      try {
        return encode(read(line));
      } catch (error) {
        // A TypeError would signal a programming error. Convert it, so that invalid input is reported as SCHEMA_REJECTED.
        throw error instanceof TypeError ? new Error(error.message, { cause: error }) : error;
      }
    },
  };
}

export function parseTextLine(line: Uint8Array): string {
  return decodeLine(bomPreservingDecoder, line);
}

export function parseIntegerLine(line: Uint8Array): bigint {
  return parseInt64(decodeLine(bomStrippingDecoder, line).trim());
}

export function parseNumberLine(line: Uint8Array): number {
  return parseDouble(decodeLine(bomStrippingDecoder, line).trim());
}

/** Parses a line as JSON. A custom `parse` function must throw a `SyntaxError` for invalid JSON. */
export function parseJsonLine(line: Uint8Array, parse?: (text: string) => unknown): unknown {
  return parseOrExplain(decodeLine(bomStrippingDecoder, line), parse);
}

/** Creates the error for input that must be text, but is not valid UTF-8. */
export function invalidUtf8Error(): Error {
  return new Error(
    "invalid UTF-8; convert the input with --encoding windows-1252 (Western Windows), shift_jis (Japanese) or gb18030 (Chinese)",
  );
}

function decodeLine(decoder: TextDecoder, line: Uint8Array): string {
  try {
    return decoder.decode(line);
  } catch (cause) {
    throw new Error("invalid UTF-8", { cause });
  }
}
