import { Buffer } from "node:buffer";
import type { DumpedSchema } from "../consume/dump-schemas.ts";
import { memberText } from "./json-member.ts";
import { parseOrExplain } from "./json-syntax.ts";
import type { Line } from "./lines.ts";

/** The schema of a message that was dumped from a registry with a Protobuf type. */
type ProtobufSchema = Omit<DumpedSchema, "type"> & { type: "protobuf" };

interface DumpedMessage extends Pick<Line, "time"> {
  readonly schema?: DumpedSchema | ProtobufSchema;
  readonly key?: unknown;
  readonly attributes?: unknown;
  readonly payload?: unknown;
  readonly payloadBase64?: unknown;
}

/** Parses a line of `danube-js consume --json` output back into a message. */
export function parseDumpLine(line: Line): Line {
  if (line.problem) {
    return line;
  }
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(line.data);
    const message = Object(parseOrExplain(text)) as DumpedMessage;
    const { key, attributes = {}, schema, time } = message;
    if ("msg_id" in message) {
      throw new Error("the line was written with --output jsonl, which omits binary payloads");
    }
    if (key !== undefined && typeof key !== "string") {
      throw new Error("the key must be a string");
    }
    // Enumerating a string or an array would create one attribute per character or element.
    if (typeof attributes !== "object" || (Array.isArray(attributes) && attributes.length > 0)) {
      throw new Error("the attributes must be an object");
    }
    if (!Object.values(Object(attributes)).every((value) => typeof value === "string")) {
      throw new Error("all attribute values must be strings");
    }
    return {
      ...line,
      data: payloadOf(message, text),
      key,
      schema: schema?.type === "protobuf" ? toBytesSchema(schema) : schema,
      time,
      attributes: attributes as Record<string, string>,
    };
  } catch (cause) {
    const problem = new Error(`expected danube-js consume --json output: ${(cause as Error).message}`, { cause });
    return { ...line, problem };
  }
}

/** The registry has no Protobuf type, so these messages belong to a `bytes` subject, as those of `protobuf()` do. */
function toBytesSchema({ subject, fingerprint }: Pick<DumpedSchema, "subject" | "fingerprint">): DumpedSchema {
  return { subject, type: "bytes", fingerprint, definition: "" };
}

/**
 * Extracts the payload of a line. If `consume --schema` embedded the payload as JSON, its source text is copied,
 * because parsing it could round large numbers.
 */
function payloadOf({ payload, payloadBase64 }: DumpedMessage, text: string): Uint8Array {
  if (typeof payloadBase64 === "string") {
    return Buffer.from(payloadBase64, "base64");
  }
  if (payload === undefined) {
    throw new Error("missing payload");
  }
  return Buffer.from(typeof payload === "string" ? payload : memberText(text, ["payload"]));
}

/** Whether a line looks like `danube-js consume --json` output. */
export function isDumpLine(line: string): boolean {
  const parts = ['"producer":', '"attributes":{', '"payload'];
  return line.startsWith('{"topic":"/') && parts.every((part) => line.includes(part));
}
