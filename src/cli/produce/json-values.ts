import { Buffer } from "node:buffer";
import { endOfString, parseJson } from "../../lib/json.ts";
import { tooLong } from "../input.ts";
import { notJson } from "./line-values.ts";
import type { Line } from "./lines.ts";

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const openArray = 0x5b;
const closeArray = 0x5d;
const openObject = 0x7b;
const closeObject = 0x7d;
const isBlank = (byte: number) => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);

const strict = new TextDecoder("utf-8", { fatal: true });

/**
 * Splits JSON text into top-level values, regardless of line breaks. A top-level array is split into its elements.
 * Whitespace between tokens is removed. The `number` field of each result counts values instead of lines.
 */
export async function* jsonValues(chunks: AsyncIterable<Uint8Array>, maxBytes: number): AsyncGenerator<Line[]> {
  let value = Buffer.alloc(4_096);
  let size = 0;
  let count = 0;
  // `depth` is the bracket depth. `outside` is 1 inside a top-level array, whose brackets are not part of any value.
  let depth = 0;
  let outside = 0;
  let inString = false;
  let isEscaped = false;
  // Whether the current value was reported as too long and is being skipped.
  let passing = false;
  let found: Line[] = [];
  let hasFailed = false;

  const fail = (problem: Error) => {
    found.push({ data: new Uint8Array(), number: ++count, end: "\n", problem });
    hasFailed = true;
  };
  const add = (byte: number) => {
    if (size === value.length) {
      value = Buffer.concat([value], value.length * 2);
    }
    value[size++] = byte;
    if (size > maxBytes) {
      if (!passing) {
        fail(tooLong(maxBytes));
      }
      passing = true;
      // Discard the bytes, but keep the value non-empty.
      size = 1;
    }
  };
  const finish = () => {
    if (size > 0 && !passing) {
      const data = new Uint8Array(value.subarray(0, size));
      const problem = complaint(data);
      problem ? fail(problem) : found.push({ data, number: ++count, end: "\n" });
    }
    size = 0;
    passing = false;
  };
  const close = (byte: number) => {
    if (depth > outside) {
      add(byte);
      if (--depth === outside) {
        finish();
      }
      return;
    }
    finish();
    if (outside === 1 && byte === closeArray) {
      depth = 0;
      outside = 0;
    } else {
      fail(new Error("invalid JSON: unmatched closing bracket"));
    }
  };
  const read = (byte: number) => {
    if (inString) {
      add(byte);
      inString = isEscaped || byte !== quote;
      isEscaped = !isEscaped && byte === backslash;
      if (!inString && depth === outside) {
        finish();
      }
    } else if (isBlank(byte) || (byte === comma && depth === outside)) {
      if (depth === outside) {
        finish();
      }
    } else if (byte === openArray && depth === 0 && size === 0) {
      depth = 1;
      outside = 1;
    } else if (byte === closeArray || byte === closeObject) {
      close(byte);
    } else {
      add(byte);
      inString = byte === quote;
      depth += byte === openArray || byte === openObject ? 1 : 0;
    }
  };

  for await (const chunk of chunks) {
    for (const byte of chunk) {
      read(byte);
      // Yield errors immediately, because the caller may stop at the first error and every byte could cause another.
      if (hasFailed) {
        yield found;
        found = [];
        hasFailed = false;
      }
    }
    yield found;
    found = [];
  }
  if (depth > 0 || inString) {
    fail(new Error("unexpected end of JSON: unclosed bracket or string"));
  } else {
    finish();
  }
  yield found;
}

function complaint(data: Uint8Array): Error | undefined {
  try {
    parseJson(strict.decode(data));
    return undefined;
  } catch (cause) {
    return notJson(cause);
  }
}

/**
 * Detects a line whose JSON continues on the next line, as in an indented file, or that contains several JSON values,
 * as in AWS Firehose output.
 */
export function jsonOfOtherLines(line: string): "goes on" | "several" | undefined {
  const bare = /^\s*[[{]/.test(line) ? withEmptyStrings(line)?.trim() : undefined;
  if (bare === undefined || bare.replace(/""|true|false|null|[-+\d.eE\s[\]{}:,]+/g, "") !== "") {
    return undefined;
  }
  let depth = 0;
  for (let i = 0; i < bare.length; i++) {
    const character = bare[i] as string;
    depth += "[{".includes(character) ? 1 : "]}".includes(character) ? -1 : 0;
    if (depth === 0) {
      const rest = bare.slice(i + 1).trimStart();
      // Require a leading object, because log lines may begin with a number in brackets.
      return rest === "," ? "goes on" : /^,?[[{]/.test(rest) && /^(?:\{|\[\s*\{)/.test(bare) ? "several" : undefined;
    }
  }
  return "goes on";
}

/** Empties all JSON strings in a line. Returns `undefined` if a string is unterminated. */
function withEmptyStrings(line: string): string | undefined {
  let bare = "";
  let at = 0;
  for (let open = line.indexOf('"'); open >= 0; open = line.indexOf('"', at)) {
    bare += `${line.slice(at, open)}""`;
    at = endOfString(line, open);
    if (at > line.length) {
      return undefined;
    }
  }
  return bare + line.slice(at);
}
