import { Buffer, isUtf8 } from "node:buffer";
import { isJsonWhitespace, isWordCharacter } from "../../lib/json-tokens.ts";
import { tooLargeError } from "../input.ts";
import { invalidUtf8Error, parseJsonLine } from "./line-values.ts";
import type { Line } from "./lines.ts";

const space = 0x20;
const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const openArray = 0x5b;
const closeArray = 0x5d;
const openObject = 0x7b;
const closeObject = 0x7d;

/**
 * Splits JSON text into top-level values, regardless of line breaks. A top-level array is split into its elements.
 * Whitespace is removed only where that cannot join two tokens, so an invalid value stays invalid. The `number` field
 * of each result counts values instead of lines. This function scans bytes, because a file may not fit in memory.
 */
export async function* splitJsonValues(chunks: AsyncIterable<Uint8Array>, maxBytes: number): AsyncGenerator<Line[]> {
  let value = Buffer.alloc(4_096);
  let size = 0;
  let count = 0;
  // `depth` is the bracket depth. `baseDepth` is 1 inside a top-level array, whose brackets are not part of any value.
  let depth = 0;
  let baseDepth = 0;
  let inString = false;
  let isEscaped = false;
  let isAfterWhitespace = false;
  // The last complete item of the top-level array.
  let previous: "bracket" | "element" | "comma" = "bracket";
  // Whether the current value was reported as too long and is being skipped.
  let isSkipping = false;
  let batch: Line[] = [];
  let hasFailed = false;

  const fail = (problem: Error) => {
    batch.push({ data: new Uint8Array(), number: ++count, end: "\n", problem });
    hasFailed = true;
  };
  const add = (byte: number) => {
    if (size === value.length) {
      value = Buffer.concat([value], value.length * 2);
    }
    value[size++] = byte;
    if (size > maxBytes) {
      if (!isSkipping) {
        fail(tooLargeError(maxBytes));
      }
      isSkipping = true;
      // Discard the bytes, but keep the value non-empty.
      size = 1;
    }
  };
  const finish = () => {
    if (size > 0 && !isSkipping) {
      const data = new Uint8Array(value.subarray(0, size));
      const lacksComma = baseDepth === 1 && previous === "element";
      const problem = lacksComma ? new Error("invalid JSON: expected a comma before this element") : validateJson(data);
      problem ? fail(problem) : batch.push({ data, number: ++count, end: "\n" });
    }
    previous = size > 0 ? "element" : previous;
    size = 0;
    isSkipping = false;
  };
  const handleComma = () => {
    finish();
    if (baseDepth === 1 && previous !== "element") {
      fail(new Error("invalid JSON: expected an element before the comma"));
    }
    previous = "comma";
  };
  const close = (byte: number) => {
    if (depth > baseDepth) {
      add(byte);
      if (--depth === baseDepth) {
        finish();
      }
      return;
    }
    finish();
    if (baseDepth === 1 && byte === closeArray) {
      if (previous === "comma") {
        fail(new Error("invalid JSON: the array has a trailing comma"));
      }
      depth = 0;
      baseDepth = 0;
    } else {
      fail(new Error("invalid JSON: unmatched closing bracket"));
    }
  };
  const read = (byte: number) => {
    if (inString) {
      add(byte);
      inString = isEscaped || byte !== quote;
      isEscaped = !isEscaped && byte === backslash;
      if (!inString && depth === baseDepth) {
        finish();
      }
    } else if (isJsonWhitespace(byte)) {
      isAfterWhitespace = true;
      if (depth === 0) {
        finish();
      }
    } else if (byte === comma && depth === baseDepth) {
      handleComma();
    } else if (byte === openArray && depth === 0 && size === 0) {
      depth = 1;
      baseDepth = 1;
      previous = "bracket";
    } else if (byte === closeArray || byte === closeObject) {
      close(byte);
    } else {
      if (isAfterWhitespace && size > 0 && isWordCharacter(byte) && isWordCharacter(value[size - 1] as number)) {
        add(space);
      }
      isAfterWhitespace = false;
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
        yield batch;
        batch = [];
        hasFailed = false;
      }
    }
    yield batch;
    batch = [];
  }
  if (depth > 0 || inString) {
    fail(new Error("unexpected end of JSON: unclosed bracket or string; the value spans the rest of the input"));
  } else {
    finish();
  }
  yield batch;
}

function validateJson(data: Uint8Array): Error | undefined {
  try {
    parseJsonLine(data);
    return undefined;
  } catch (error) {
    return isUtf8(data) ? (error as Error) : invalidUtf8Error();
  }
}
