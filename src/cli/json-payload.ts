import { mayBeJson } from "../schema/avro/json-detection.ts";

const utf8 = new TextDecoder("utf-8", { fatal: true });

/** Whether a payload is a JSON text. */
export function isJsonPayload(data: Uint8Array): boolean {
  try {
    return mayBeJson(data) && JSON.parse(utf8.decode(data)) !== undefined;
  } catch {
    return false;
  }
}
