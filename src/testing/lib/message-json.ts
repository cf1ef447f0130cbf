import { createJsonPrototype } from "../../lib/bigint-json.ts";
import { toBase64 } from "../../lib/bytes.ts";
import { isBytes } from "../../lib/cross-realm.ts";
import { bigintToString } from "../../lib/json.ts";

const jsonPrototype = createJsonPrototype((value) => (isBytes(value) ? toBase64(value) : bigintToString(value)));

/** Makes `JSON.stringify` write the message's payload as base64. Returns the same object. */
export function withMessageToJson<T extends object>(message: T): T {
  return Object.setPrototypeOf(message, jsonPrototype);
}
