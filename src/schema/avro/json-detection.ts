// Tells JSON from datums. Nothing marks either, and the same bytes can be valid as both: `{` is also the number -62.

import type avsc from "avsc";
import type { Buffer } from "./buffer.ts";

type Decode = (data: Buffer) => unknown;

const isSpace = (byte: number) => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;

/** Whether a payload lacks the control characters that JSON cannot contain, and that most datums start with. */
export function mayBeJson(data: Uint8Array): boolean {
  return data.length > 0 && data.every((byte) => byte >= 0x20 || isSpace(byte));
}

/** The first member's name must end within this many bytes. */
const maxHeadBytes = 256;

/**
 * Whether a payload is JSON in a form that no datum has by chance: an object with a member, a double of which all eight
 * bytes are a numeral, or a collection without the zero byte that ends it. The converse is common: for a record of an
 * int and a string, every JSON object of 19 bytes is a valid datum too.
 */
export function isCertainlyJson(type: avsc.Type, data: Uint8Array): boolean {
  if (type.typeName === "array" || type.typeName === "map") {
    return mayBeJson(data);
  }
  const head = () => String.fromCharCode(...data.subarray(0, maxHeadBytes));
  if (data[0] === 0x7b) {
    return data.findLast((byte) => !isSpace(byte)) === 0x7d && /^\{\s*"[^"]*"\s*:/.test(head()) && mayBeJson(data);
  }
  return type.typeName === "double" && data.length === 8 && /^-?\d[\d.e+-]+$/i.test(head());
}

/** Reads JSON and datums, and rejects a payload that could be either. */
export function decodeJsonOrDatum(type: avsc.Type, decodeJson: Decode, decodeDatum: Decode): Decode {
  return (data) => {
    if (isCertainlyJson(type, data)) {
      return decodeJson(data);
    }
    if (!mayBeJson(data)) {
      return decodeDatum(data);
    }
    const datum = tryDecode(decodeDatum, data);
    if (!datum) {
      return decodeJson(data);
    }
    if (tryDecode(decodeJson, data)) {
      throw new TypeError(
        'the payload is valid both as JSON and as a datum; read it with the encoding "datum", or parse its bytes as JSON',
      );
    }
    return datum.value;
  };
}

/** Reads datums, and explains the failure if the payload is JSON. */
export function decodeOnlyDatum(type: avsc.Type, decodeDatum: Decode): Decode {
  return (data) => {
    try {
      return decodeDatum(data);
    } catch (cause) {
      throw isCertainlyJson(type, data)
        ? new TypeError('the payload is JSON, not a datum; to read it, set "encoding" to "json" or "plain-json"', {
            cause,
          })
        : cause;
    }
  };
}

function tryDecode(decode: Decode, data: Buffer): { value: unknown } | undefined {
  try {
    return { value: decode(data) };
  } catch {
    return undefined;
  }
}
