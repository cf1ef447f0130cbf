import type { RegisteredSchema } from "../../registry/schemas.ts";
import type { AvroEncoding } from "../../schema/avro/avro.ts";
import { ownSchema } from "../../schema/custom-schema.ts";
import { json } from "../../schema/json/json.ts";
import { LongNumber, parseExact } from "../../schema/long-numbers.ts";
import { bytes, double, int64, text } from "../../schema/plain.ts";
import type { Register, Schema, SchemaVersion } from "../../schema/schema.ts";
import { withPackage } from "../optional-package.ts";
import { UsageError } from "../usage.ts";
import { jsonIn, numberIn, ofLines, textIn, wholeNumberIn, withoutMark } from "./line-values.ts";
import { asRegistered } from "./registered-schema.ts";

interface Wanted {
  subject: string;
  options: { version: SchemaVersion | undefined; register: Register | undefined };
  /** The contents of `--schema-file`. */
  definition: string | undefined;
  encoding: AvroEncoding | undefined;
  strict: boolean | undefined;
  /** Whether the lines were written by `danube consume --json`. */
  isDump: boolean;
  /** The name of a Protobuf message. */
  message: string | undefined;
  /** The registered version of the subject, if any. */
  found: RegisteredSchema | undefined;
  say(text: string): void;
}

type LineSchema = Schema<Uint8Array>;

/** Creates the line schema for each KIND of `--schema KIND:SUBJECT`. */
export const lineKinds: Record<string, (wanted: Wanted) => LineSchema | Promise<LineSchema>> = {
  text: ({ subject, options }) => ofLines(text(subject, options), textIn),
  bytes: ({ subject, options }) => ofLines(bytes(subject, options), (line) => line),
  int64: ({ subject, options }) => ofLines(int64(subject, options), wholeNumberIn),
  double: ({ subject, options }) => ofLines(double(subject, options), numberIn),
  async json({ subject, options, definition, found, say }) {
    if (definition !== undefined) {
      return asWritten(json(subject, { ...options, schema: definition }));
    }
    const unchecked = (why: string) => {
      say(`lines are checked for JSON syntax only, not validated against a schema: ${why}`);
      return asWritten(json(subject, options));
    };
    if (found?.type !== "json_schema" || /^\s*(\{\s*\}|true)\s*$/.test(found.definition)) {
      return unchecked(
        `subject ${subject} has no JSON Schema with constraints; pass --schema-file FILE to provide one`,
      );
    }
    try {
      const schema = asWritten(json(subject, asRegistered(found, "json_schema")));
      await schema.prepare?.();
      return schema;
    } catch (error) {
      return unchecked((error as Error).message);
    }
  },
  async avro({ subject, options, definition, encoding = "container", strict, found, isDump, say }) {
    const source =
      definition === undefined
        ? asRegistered(found ?? unknown("avro", subject), "avro")
        : { ...options, schema: definition };
    const { avroOfJson } = await withPackage("avsc", "--schema avro:SUBJECT requires", () => import("./avro-lines.ts"));
    const { schema, fromJson } = avroOfJson(subject, { ...source, encoding, strict }, say);
    return ofLines(schema, (line) => jsonIn(line, (text) => fromJson(text, isDump ? "dump" : "any")));
  },
  async protobuf({ subject, options, definition, message, found }) {
    const { schema, ...source } =
      definition === undefined
        ? asRegistered(found ?? unknown("protobuf", subject), "protobuf")
        : { ...options, schema: definition };
    const { protobufJson } = await import("../protobuf-json.ts");
    const { encode } = await protobufJson(schema, message);
    return ofLines(ownSchema({ subject, type: "protobuf", definition: schema, ...source, encode }), (line) =>
      jsonIn(line, (text) => parseExact(text, (digits) => new LongNumber(digits))),
    );
  },
};

/** Validates the line but sends its original text, because re-serializing would round 64-bit integers. */
function asWritten(schema: Schema<unknown>): LineSchema {
  const checked = ofLines(schema, jsonIn);
  return {
    ...checked,
    encode(line) {
      checked.encode(line);
      return withoutMark(line);
    },
  };
}

function unknown(kind: string, subject: string): never {
  throw new UsageError(
    `subject ${subject} not found in the registry; --schema ${kind}:${subject} requires --schema-file`,
  );
}
