import { Code, ConnectError } from "@connectrpc/connect";
import { toCanonicalText } from "../../schema/fingerprint.ts";
import { loadJsonSchemaLibrary } from "../../schema/json/library.ts";
import { panic } from "../lib/panic.ts";
import type { Version } from "../versions/features.ts";
import { createAvroValidator, loadAvroLibrary } from "./avro.ts";
import { fromUtf8, type Json, sha256, withErrorPrefix } from "./json.ts";
import { compileJsonSchema } from "./json-schema.ts";

type StoredSchemaType = "bytes" | "string" | "number" | "avro" | "json_schema" | "protobuf";

export interface ParsedSchema {
  readonly type: StoredSchemaType;
  readonly fingerprint: string;
  /** The definition that GetSchema returns: the schema wrapped in the broker's internal record. */
  readonly definition: Json;
  /** The parsed schema that compatibility checks compare. Absent for types that are always compatible. */
  readonly json?: Json;
  /**
   * Validates a payload, and throws the real broker's error if it is invalid. The validator is built in advance,
   * because validation must be synchronous.
   */
  check(payload: Uint8Array): void;
}

const types: Record<string, StoredSchemaType> = {
  bytes: "bytes",
  string: "string",
  number: "number",
  int64: "number",
  int: "number",
  float: "number",
  double: "number",
  avro: "avro",
  json_schema: "json_schema",
  json: "json_schema",
  protobuf: "protobuf",
  proto: "protobuf",
};

/** Parses a schema. Rejects with the real broker's error if the schema is invalid. */
export async function parseSchema(typeName: string, bytes: Uint8Array, version: Version): Promise<ParsedSchema> {
  const lowercaseName = typeName.toLowerCase();
  const type = Object.hasOwn(types, lowercaseName) ? types[lowercaseName] : undefined;
  switch (type) {
    case undefined:
      throw new Error(`Unknown schema type: ${typeName}`);
    case "bytes":
      return { type, fingerprint: type, definition: "Bytes", check: () => {} };
    case "string":
      return { type, fingerprint: type, definition: "String", check: checkString };
    case "number":
      return { type, fingerprint: type, definition: "Number", check: checkNumber };
    case "avro":
      return parseAvroSchema(
        withErrorPrefix("Invalid UTF-8 in Avro schema", () => fromUtf8(bytes)),
        version,
      );
    case "json_schema":
      return parseJsonSchema(
        withErrorPrefix("Invalid UTF-8 in JSON schema", () => fromUtf8(bytes)),
        version,
      );
    case "protobuf":
      return parseProtobufSchema(withErrorPrefix("Invalid UTF-8 in Protobuf schema", () => fromUtf8(bytes)));
  }
}

async function parseAvroSchema(rawSchema: string, version: Version): Promise<ParsedSchema> {
  const library = await loadPackage("avsc", loadAvroLibrary);
  const { json, check } = withErrorPrefix("Invalid Avro schema", () => {
    const json = JSON.parse(rawSchema) as Json;
    return { json, check: createAvroValidator(library, json, version) };
  });
  const fingerprint = sha256(toCanonicalText("avro", rawSchema));
  const definition = { Avro: { raw_schema: rawSchema, fingerprint } };
  const checkPayload = (payload: Uint8Array) => withErrorPrefix("Avro validation failed", () => check(payload));
  return { type: "avro", fingerprint, definition, json, check: checkPayload };
}

async function parseJsonSchema(rawSchema: string, version: Version): Promise<ParsedSchema> {
  const json = withErrorPrefix("Invalid JSON in schema", () => JSON.parse(rawSchema) as Json);
  // json() without a schema registers `{}`, which accepts everything and so needs no validator package.
  const library = rawSchema === "{}" ? undefined : await loadPackage("@cfworker/json-schema", loadJsonSchemaLibrary);
  const check = library
    ? withErrorPrefix("Invalid JSON Schema", () => compileJsonSchema(library, json, version))
    : () => {};
  const fingerprint = sha256(toCanonicalText("json_schema", rawSchema));
  const definition = { JsonSchema: { raw_schema: rawSchema, fingerprint } };
  const checkPayload = (payload: Uint8Array) => {
    const value = withErrorPrefix("Invalid JSON data", () => JSON.parse(fromUtf8(payload)) as Json);
    withErrorPrefix("JSON Schema validation failed", () => check(value));
  };
  return { type: "json_schema", fingerprint, definition, json, check: checkPayload };
}

function parseProtobufSchema(rawProto: string): ParsedSchema {
  const fingerprint = sha256(rawProto);
  const definition = { Protobuf: { raw_proto: rawProto, message_name: "DefaultMessage", fingerprint } };
  return { type: "protobuf", fingerprint, definition, check: () => panic("Protobuf validation not yet implemented") };
}

function checkString(payload: Uint8Array): void {
  withErrorPrefix("Invalid UTF-8 string", () => fromUtf8(payload));
}

function checkNumber({ length }: Uint8Array): void {
  if (length !== 4 && length !== 8) {
    throw new Error(`Invalid number: expected 4 or 8 bytes, got ${length}`);
  }
}

/** Loads an optional package that is needed only to register this type of schema. */
async function loadPackage<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch {
    const message = `the embedded broker requires the package ${name} for this schema; run npm install ${name} and restart the broker`;
    throw new ConnectError(message, Code.Unimplemented);
  }
}
