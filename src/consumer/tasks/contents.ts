import { describe } from "../../lib/check.ts";
import { bytesIn } from "../../lib/cross-realm.ts";
import { checkNothingEmptied, parseJson } from "../../lib/json.ts";
import { utf8 } from "../../lib/utf8.ts";

/** A checkpoint or a reply, in the form that you need. */
export interface Contents {
  /** As it was written. */
  readonly bytes: Uint8Array;
  /** As UTF-8. */
  readonly text: () => string;
  /** Parsed as JSON. Throws `SyntaxError` for what is none. */
  readonly json: <J = unknown>() => J;
}

export function contentsOf(bytes: Uint8Array): Contents {
  const text = () => new TextDecoder().decode(bytes);
  // Not enumerable: postMessage cannot copy functions.
  return Object.defineProperties(
    { bytes },
    { text: { value: text }, json: { value: () => parseJson(text()) } },
  ) as Contents;
}

/** Bytes and strings as they are, other values as JSON. */
export function bytesOf(name: string, value: unknown): Uint8Array {
  const bytes = bytesIn(value);
  if (bytes) {
    return new Uint8Array(bytes);
  }
  if (typeof value === "string") {
    return utf8.encode(value);
  }
  const text = JSON.stringify(value);
  if (text === undefined) {
    throw new TypeError(
      `the ${name} must be bytes, a string or a JSON-serializable value; received ${describe(value)}`,
    );
  }
  checkNothingEmptied(name, value, text);
  return utf8.encode(text);
}
