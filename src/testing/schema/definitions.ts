import { Code, ConnectError } from "@connectrpc/connect";
import { fingerprinted } from "../../schema/fingerprint.ts";
import { type JsonSchemaLibrary, jsonSchemaValidator, loadJsonSchemaLibrary } from "../../schema/json/validator.ts";
import { validationBudget } from "../../schema/limits.ts";
import { panic } from "../panic.ts";
import { avroCheck, loadAvroLibrary } from "./avro.ts";
import { fromUtf8, isObject, type Json, sha256, telling } from "./json.ts";
import { schemaFault } from "./meta-schema.ts";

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
export async function parseSchema(typeName: string, bytes: Uint8Array): Promise<ParsedSchema> {
  const word = typeName.toLowerCase();
  const type = Object.hasOwn(types, word) ? types[word] : undefined;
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
      return avroSchema(telling("Invalid UTF-8 in Avro schema", () => fromUtf8(bytes)));
    case "json_schema":
      return jsonSchema(telling("Invalid UTF-8 in JSON schema", () => fromUtf8(bytes)));
    case "protobuf":
      return protobufSchema(telling("Invalid UTF-8 in Protobuf schema", () => fromUtf8(bytes)));
  }
}

async function avroSchema(raw_schema: string): Promise<ParsedSchema> {
  const library = await needs("avsc", loadAvroLibrary);
  const { json, check } = telling("Invalid Avro schema", () => {
    const json = JSON.parse(raw_schema) as Json;
    return { json, check: avroCheck(library, json) };
  });
  const fingerprint = sha256(fingerprinted("avro", raw_schema));
  const definition = { Avro: { raw_schema, fingerprint } };
  const told = (payload: Uint8Array) => telling("Avro validation failed", () => check(payload));
  return { type: "avro", fingerprint, definition, json, check: told };
}

async function jsonSchema(raw_schema: string): Promise<ParsedSchema> {
  const json = telling("Invalid JSON in schema", () => JSON.parse(raw_schema) as Json);
  // json() without a schema registers `{}`, which accepts everything and so needs no validator package.
  const library = raw_schema === "{}" ? undefined : await needs("@cfworker/json-schema", loadJsonSchemaLibrary);
  const check = library ? telling("Invalid JSON Schema", () => jsonSchemaCheck(library, json)) : () => {};
  const fingerprint = sha256(fingerprinted("json_schema", raw_schema));
  const definition = { JsonSchema: { raw_schema, fingerprint } };
  const told = (payload: Uint8Array) => {
    const value = telling("Invalid JSON data", () => JSON.parse(fromUtf8(payload)) as Json);
    telling("JSON Schema validation failed", () => check(value));
  };
  return { type: "json_schema", fingerprint, definition, json, check: told };
}

function protobufSchema(raw_proto: string): ParsedSchema {
  const fingerprint = sha256(raw_proto);
  const definition = { Protobuf: { raw_proto, message_name: "DefaultMessage", fingerprint } };
  return { type: "protobuf", fingerprint, definition, check: () => panic("Protobuf validation not yet implemented") };
}

function checkString(payload: Uint8Array): void {
  telling("Invalid UTF-8 string", () => fromUtf8(payload));
}

function checkNumber({ length }: Uint8Array): void {
  if (length !== 4 && length !== 8) {
    throw new Error(`Invalid number: expected 4 or 8 bytes, got ${length}`);
  }
}

/** Loads an optional package that is needed only to register this type of schema. */
async function needs<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch {
    const message = `the embedded broker requires the package ${name} for this schema; run npm install ${name} and restart the broker`;
    throw new ConnectError(message, Code.Unimplemented);
  }
}

const drafts = /^https?:\/\/json-schema\.org\/(draft-0[467]|draft\/(2019-09|2020-12))\/schema#?$/;

/** Compiles a JSON schema and returns a validator that throws for invalid values. */
function jsonSchemaCheck(library: JsonSchemaLibrary, schema: Json): (value: Json) => void {
  const named = isObject(schema) ? schema["$schema"] : undefined;
  const draft = typeof named === "string" ? named : "https://json-schema.org/draft/2020-12/schema";
  const unknown = drafts.test(draft) ? undefined : `Unknown meta-schema: '${draft}'`;
  const fault = unknown ?? schemaFault(library, schema, draft);
  if (fault !== undefined) {
    throw new Error(fault);
  }
  const validate = jsonSchemaValidator(library, JSON.stringify(schema));
  return (value) => {
    const complaint = validate(value, validationBudget(JSON.stringify(value).length));
    if (complaint !== undefined) {
      throw new Error(complaint);
    }
  };
}
