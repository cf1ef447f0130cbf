import { checkArguments } from "../../lib/arguments.ts";
import { utf8 } from "../../lib/bytes.ts";
import { describe } from "../../lib/check.ts";
import { asBytes } from "../../lib/cross-realm.ts";
import { argumentError } from "../../lib/error-details.ts";
import { checkNoContentLost, parseJson } from "../../lib/json.ts";
import { textMethodOf } from "../../lib/text-method.ts";

/** The contents of a checkpoint or a reply, readable as bytes, text or JSON. */
export interface Contents {
  /** The raw bytes. */
  readonly bytes: Uint8Array;
  /** Decodes the bytes as UTF-8 text. */
  readonly text: () => string;
  /**
   * Parses the bytes as JSON.
   *
   * @throws `SyntaxError` if the bytes are not valid JSON.
   */
  readonly json: <J = unknown>() => J;
}

export function createContents(bytes: Uint8Array): Contents {
  const text = textMethodOf(bytes);
  function json(this: unknown): unknown {
    checkArguments("json()", 0, arguments, this);
    return parseJson(text());
  }
  // Not enumerable: postMessage cannot copy functions.
  return Object.defineProperties({ bytes }, { text: { value: text }, json: { value: json } }) as Contents;
}

/** Copies bytes, encodes strings as UTF-8, and serializes other values as JSON. */
export function encodeContents(name: string, value: unknown): Uint8Array {
  const bytes = asBytes(value);
  if (bytes) {
    return new Uint8Array(bytes);
  }
  if (typeof value === "string") {
    return utf8.encode(value);
  }
  const text = JSON.stringify(value);
  if (text === undefined) {
    throw argumentError(
      `the ${name} must be bytes, a string or a JSON-serializable value; received ${describe(value)}`,
    );
  }
  checkNoContentLost(name, value);
  return utf8.encode(text);
}
