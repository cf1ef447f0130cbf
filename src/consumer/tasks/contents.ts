import { describe } from "../../lib/check.ts";
import { classOf, isBytes } from "../../lib/cross-realm.ts";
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
    { text: { value: text }, json: { value: () => JSON.parse(text()) } },
  ) as Contents;
}

/** Bytes and strings as they are, other values as JSON. */
export function bytesOf(name: string, value: unknown): Uint8Array {
  if (isBytes(value)) {
    return new Uint8Array(value);
  }
  const text = typeof value === "string" ? value : JSON.stringify(value, refuseEmptied);
  if (text === undefined) {
    throw new TypeError(`${name} must be bytes, a string or a value that JSON has, not ${describe(value)}`);
  }
  return utf8.encode(text);
}

function refuseEmptied(_: string, value: unknown): unknown {
  const kind = classOf(value);
  if (["Map", "Set", "Promise", "ArrayBuffer"].includes(kind)) {
    throw new TypeError(`JSON would write the ${kind} as {}`);
  }
  return value;
}
