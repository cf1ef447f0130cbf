import type { Danube } from "../../entries/main.ts";
import { DanubeError } from "../../errors.ts";
import { parseJson } from "../../lib/json.ts";
import type { RegisteredSchema } from "../../registry/schemas.ts";
import { double, int64 } from "../../schema/plain.ts";
import type { PayloadDecoder, Schema } from "../../schema/schema.ts";
import { self } from "../called.ts";
import { withPackage } from "../optional-package.ts";
import { lineKindNamed } from "../schema-names.ts";
import { UsageError } from "../usage.ts";

/** What is written of a payload: its bytes, or what a schema makes of them. */
export type Payload = string | Uint8Array;

export interface Decoding {
  schema: PayloadDecoder<Payload> | undefined;
  /** Whether what it gives is JSON. */
  isJson: boolean;
}

/** The values of `--schema`. */
export const schemaForms: Readonly<Record<string, string>> = {
  topic: "the schema that the topic has in the registry",
  "avro:SUBJECT": "Avro, by the newest definition of a subject in the registry; as JSON",
  "protobuf:SUBJECT": "the same for Protobuf",
  json: "JSON, each on a line",
  int64: "a number of 8 bytes, as danube produce --schema int64:… sends it",
  double: "the same for double",
};

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The text that bytes are, if they are some. */
export function isText(data: Payload): string | undefined {
  try {
    return typeof data === "string" ? data : utf8.decode(data);
  } catch {
    return undefined;
  }
}

/** What is asked for by options. */
export interface Asked {
  schema?: string | undefined;
  "protobuf-message"?: string | undefined;
}

/** What `--schema` makes of payloads. Without it they stay as they are. */
export async function decodingOf(
  { schema: given, "protobuf-message": message }: Asked,
  topic: string,
  danube: Danube,
): Promise<Decoding> {
  if (given === undefined) {
    return asItIs;
  }
  const [name = "", subject = ""] = given.split(/:(.*)/s);
  if (name === "topic" && subject === "") {
    return ofTopic(topic, danube, message);
  }
  const kind = lineKindNamed(name);
  if ((kind === "avro" || kind === "protobuf") && subject !== "") {
    const found = await danube.schemas.latest(subject);
    if (found.type !== kind) {
      throw new DanubeError(
        "SCHEMA_MISMATCH",
        `${subject} is of the type ${found.type} in the registry, and not ${kind}`,
      );
    }
    return byDefinition[kind](found, message);
  }
  return plainly(kind) ?? wrong(given);
}

function wrong(given: string): never {
  throw new UsageError(`--schema must be one of ${Object.keys(schemaForms).join(", ")}, not ${JSON.stringify(given)}`);
}

async function ofTopic(topic: string, danube: Danube, message: string | undefined): Promise<Decoding> {
  const schema = await danube.schemas.ofTopic(topic);
  if (!schema) {
    throw new DanubeError("SCHEMA_NOT_FOUND", `${topic} has no schema; \`${self} schema attach\` gives it one`);
  }
  const { type, subject } = schema;
  switch (type) {
    case "avro":
    case "protobuf":
      return byDefinition[type](schema, message);
    case "json_schema":
      return plainly("json") as Decoding;
    case "number":
      throw new Error(
        `the schema of ${topic}, ${subject}, has the type number: give --schema int64 or --schema double`,
      );
    default:
      return asItIs;
  }
}

const asItIs: Decoding = { schema: undefined, isJson: false };

/** What needs no definition. */
function plainly(kind: string): Decoding | undefined {
  // The subject is for those who send.
  const numbers: Record<string, Schema<never, unknown>> = { int64: int64("any"), double: double("any") };
  const number = Object.hasOwn(numbers, kind) ? numbers[kind] : undefined;
  if (number) {
    return { schema: { decode: (data) => String(number.decode?.(data)) }, isJson: true };
  }
  if (kind === "text" || kind === "bytes") {
    return asItIs;
  }
  return kind === "json" ? { schema: { decode: jsonText }, isJson: true } : undefined;
}

/** As it was written: JavaScript would lose digits. */
function jsonText(data: Uint8Array): string {
  const text = utf8.decode(data);
  parseJson(text);
  // Strings have no line ends in them.
  return text.trim().replace(/[\r\n]+/g, " ");
}

type Defined = Pick<RegisteredSchema, "subject" | "definition">;

const byDefinition = {
  async avro({ subject, definition }: Defined): Promise<Decoding> {
    const { avroText } = await withPackage("avsc", "Avro needs", () => import("./avro-text.ts"));
    return { schema: avroText(subject, definition), isJson: true };
  },
  async protobuf({ subject, definition }: Defined, message: string | undefined): Promise<Decoding> {
    const { protobufJson } = await import("../protobuf-json.ts");
    const { decode } = await protobufJson(definition, message);
    return { schema: { subject, definition, decode }, isJson: true };
  },
};
