import { Buffer } from "node:buffer";
import { parseJson } from "../../lib/json.ts";
import { memberText } from "./json-member.ts";
import type { Line } from "./lines.ts";

interface Consumed extends Pick<Line, "schema" | "time"> {
  readonly key?: unknown;
  readonly attributes?: unknown;
  readonly payload?: unknown;
  readonly payloadBase64?: unknown;
}

/** The message that `danube consume --json` made a line of. */
export function consumedMessage(line: Line): Line {
  if (line.problem) {
    return line;
  }
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(line.data);
    const message = Object(parseJson(text)) as Consumed;
    const { key, attributes = {}, schema, time } = message;
    if ("msg_id" in message) {
      throw new Error("-o jsonl wrote it, which leaves binary payloads out");
    }
    if (key !== undefined && typeof key !== "string") {
      throw new Error("its key is no text");
    }
    if (!Object.values(Object(attributes)).every((value) => typeof value === "string")) {
      throw new Error("its attributes are not all text");
    }
    return {
      ...line,
      data: payloadOf(message, text),
      key,
      schema,
      time,
      attributes: attributes as Record<string, string>,
    };
  } catch (cause) {
    const problem = new Error(`it is no message of danube consume --json: ${(cause as Error).message}`, { cause });
    return { ...line, problem };
  }
}

/** With `--schema`, the command writes JSON as a part of the line, whose numbers may have more digits than JavaScript's. */
function payloadOf({ payload, payloadBase64 }: Consumed, text: string): Uint8Array {
  if (typeof payloadBase64 === "string") {
    return Buffer.from(payloadBase64, "base64");
  }
  if (payload === undefined) {
    throw new Error("it has no payload");
  }
  return Buffer.from(typeof payload === "string" ? payload : memberText(text, ["payload"]));
}

/** Whether a line of JSON looks as if that command had written it. */
export function isConsumed(line: string): boolean {
  const parts = ['"producer":', '"attributes":{', '"payload'];
  return line.startsWith('{"topic":"/') && parts.every((part) => line.includes(part));
}
