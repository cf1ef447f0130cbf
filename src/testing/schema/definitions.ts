import { Code, ConnectError } from "@connectrpc/connect";
import { readExact } from "../../schema/exact-json.ts";
import { toCanonicalText } from "../../schema/fingerprint.ts";
import { loadJsonSchemaLibrary } from "../../schema/json/library.ts";
import { checkDatum } from "./avro-datum.ts";
import { checkDefaults } from "./avro-defaults.ts";
import { toAvroType } from "./avro-types.ts";
import { parseChoice } from "./choice.ts";
import { fromUtf8, type Json, sha256, withErrorPrefix } from "./json.ts";
import { compileJsonSchema } from "./json-schema.ts";

const types = ["json_schema", "avro", "string", "number", "bytes"] as const;
const maxDefinitionSize = 256 * 1024;

export interface ParsedSchema {
  readonly type: (typeof types)[number];
  readonly fingerprint: string;
  /** The definition as it was registered. */
  readonly definition: Uint8Array;
  /** The parsed definition, which compatibility checks compare. Absent for primitive types. */
  readonly json?: Json;
  /**
   * Validates a payload, and throws the real broker's error if it is invalid. The validator is built in advance,
   * because validation must be synchronous.
   */
  check(payload: Uint8Array): void;
}

type ParsedDefinition = Omit<ParsedSchema, "type" | "definition">;

/** Parses a schema. Rejects with the real broker's status if the schema is invalid. */
export async function parseSchema(typeName: string, bytes: Uint8Array): Promise<ParsedSchema> {
  const type = parseChoice("unsupported schema type", typeName, types);
  try {
    return { type, definition: new Uint8Array(bytes), ...(await parseDefinition(type, bytes)) };
  } catch (error) {
    throw error instanceof ConnectError ? error : new ConnectError((error as Error).message, Code.InvalidArgument);
  }
}

async function parseDefinition(type: ParsedSchema["type"], bytes: Uint8Array): Promise<ParsedDefinition> {
  if (bytes.length > maxDefinitionSize) {
    throw new Error(`schema definition is ${bytes.length} bytes; the limit is ${maxDefinitionSize} bytes`);
  }
  if (type === "avro") {
    return parseAvroSchema(withErrorPrefix("Invalid UTF-8 in Avro schema", () => fromUtf8(bytes)));
  }
  if (type === "json_schema") {
    return await parseJsonSchema(withErrorPrefix("Invalid UTF-8 in JSON schema", () => fromUtf8(bytes)));
  }
  if (bytes.length > 0) {
    throw new Error(`a ${type} schema takes no definition; send it empty`);
  }
  return { fingerprint: type, check: { string: checkString, number: checkNumber, bytes: () => {} }[type] };
}

function parseAvroSchema(text: string): ParsedDefinition {
  return withErrorPrefix("Invalid Avro schema", () => {
    const json = JSON.parse(text) as Json;
    const type = toAvroType(json);
    checkDefaults(type);
    const check = (payload: Uint8Array) => withErrorPrefix("invalid Avro datum", () => checkDatum(type, payload));
    return { fingerprint: sha256(toCanonicalText("avro", text)), json, check };
  });
}

async function parseJsonSchema(text: string): Promise<ParsedDefinition> {
  const json = withErrorPrefix("Invalid JSON in schema", () => JSON.parse(text) as Json);
  // json() without a schema registers `{}`, which accepts everything and so needs no validator package.
  const library = text === "{}" ? undefined : await loadValidatorLibrary();
  const checkValue = library && withErrorPrefix("Invalid JSON Schema", () => compileJsonSchema(library, json));
  const check = (payload: Uint8Array) => {
    const value = withErrorPrefix("Invalid JSON data", () => JSON.parse(fromUtf8(payload)) as Json);
    withErrorPrefix("JSON Schema validation failed", () => checkValue?.(value));
  };
  return { fingerprint: sha256(toCanonicalText("json_schema", text)), json: readExact(text) as Json, check };
}

async function loadValidatorLibrary() {
  try {
    return await loadJsonSchemaLibrary();
  } catch {
    const name = "@cfworker/json-schema";
    const message = `the embedded broker requires the package ${name} for this schema; run npm install ${name} and restart the broker`;
    throw new ConnectError(message, Code.Unimplemented);
  }
}

function checkString(payload: Uint8Array): void {
  withErrorPrefix("invalid UTF-8 string", () => fromUtf8(payload));
}

/** What Rust can parse as a floating-point number. */
const numberPattern = /^[+-]?((\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|inf|infinity|nan)$/i;

function checkNumber(payload: Uint8Array): void {
  const text = withErrorPrefix("invalid number", () => fromUtf8(payload));
  const problem = `invalid number '${text}'`;
  if (/^$|^\p{White_Space}|\p{White_Space}$/u.test(text)) {
    throw new Error(`${problem}: empty or surrounded by whitespace`);
  }
  if (!numberPattern.test(text)) {
    throw new Error(problem);
  }
  if (!Number.isFinite(Number(text))) {
    throw new Error(`${problem}: must be finite`);
  }
}
