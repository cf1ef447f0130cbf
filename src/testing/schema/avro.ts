import { Buffer } from "node:buffer";
import { inflateRawSync } from "node:zlib";
import type avsc from "avsc";
import { type AvroLibrary, createAvroContainers } from "../../schema/avro/container.ts";
import { compileUnsupportedDefaults, toAvscDefinition } from "../../schema/avro/definition.ts";
import { type Json, toCanonicalJson } from "./json.ts";

/**
 * Loads the optional avsc package. The import must be directly inside a `try`, so that bundlers tolerate its absence.
 */
export async function loadAvroLibrary(): Promise<AvroLibrary> {
  try {
    return (await import("avsc")).default;
  } catch (cause) {
    throw new Error("cannot load the avsc package", { cause });
  }
}

/** Creates a schema parser. */
function createSchemaParser(library: AvroLibrary): (schema: Json) => avsc.Type {
  // By default, avsc rejects `long` values that a JavaScript number cannot represent exactly. Validation does not need
  // exact values.
  const long = library.types.LongType.__with({
    fromBuffer: (bytes: Buffer) => Number(bytes.readBigInt64LE()),
    isValid: Number.isInteger,
    fromJSON(value: unknown) {
      if (!Number.isInteger(value)) {
        throw new TypeError(`invalid "long": ${JSON.stringify(value)}`);
      }
      return value;
    },
    toJSON: (value: number) => value,
    toBuffer: () => Buffer.alloc(8),
    compare: () => 0,
  });
  return (schema) => {
    const definition = toAvscDefinition(schema, false);
    const options = { noAnonymousTypes: true, registry: { long } };
    // Validate the schema's default values. This throws if one is invalid.
    compileUnsupportedDefaults(library.Type.forSchema(definition.schema, { ...options, wrapUnions: true }), definition);
    return library.Type.forSchema(definition.schema, { ...options, registry: { long } });
  };
}

/**
 * Parses an Avro schema and returns a validator that throws for payloads that real brokers reject. Brokers accept only
 * object container files, and decode the first record with the file's own schema. The decoded value must be valid
 * against `schema`, ignoring record names.
 */
export function createAvroValidator(library: AvroLibrary, schema: Json): (payload: Uint8Array) => void {
  const parseType = createSchemaParser(library);
  const { readBlock } = createAvroContainers(library);
  const reader = parseType(schema);
  return (payload) => {
    if (Buffer.from(payload.subarray(0, 4)).toString("latin1") !== "Obj\x01") {
      throw new Error("wrong magic in header");
    }
    const { definition, codec, data } = readBlock(payload);
    if (codec !== "null" && codec !== "deflate") {
      throw new Error(`the codec ${codec} is not supported`);
    }
    const records = codec === "deflate" ? inflateRawSync(data) : data;
    const writer = JSON.parse(definition) as Json;
    const { value, offset } = parseType(writer).decode(records);
    if (offset < 0) {
      throw new Error("truncated buffer");
    }
    if (toCanonicalJson(writer) === toCanonicalJson(schema)) {
      return;
    }
    reader.isValid(value, {
      errorHook(path, invalidValue, type) {
        throw new Error(`invalid ${type}: ${JSON.stringify(invalidValue)} (${path.join(".")})`);
      },
    });
  };
}
