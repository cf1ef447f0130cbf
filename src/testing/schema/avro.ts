import { Buffer } from "node:buffer";
import { inflateRawSync } from "node:zlib";
import type avsc from "avsc";
import { type AvroLibrary, avroContainers } from "../../schema/avro/container.ts";
import { forAvsc, otherDefaults } from "../../schema/avro/definition.ts";
import { canonical, type Json } from "./json.ts";

/** In a `try` itself, by which bundlers pass over it where it is not installed. */
export async function loadAvroLibrary(): Promise<AvroLibrary> {
  try {
    return (await import("avsc")).default;
  } catch (cause) {
    throw new Error("avsc is not there", { cause });
  }
}

/** What reads schemas. */
function reading(library: AvroLibrary): (schema: Json) => avsc.Type {
  // avsc's own refuses what a JavaScript number cannot hold exactly; here the digits do not matter.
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
    const definition = forAvsc(schema, false);
    const options = { noAnonymousTypes: true, registry: { long } };
    // Throws for defaults that are none.
    otherDefaults(library.Type.forSchema(definition.plain, { ...options, wrapUnions: true }), definition);
    return library.Type.forSchema(definition.plain, { ...options, registry: { long } });
  };
}

/**
 * Reads an Avro schema, and gives what throws for payloads that brokers would refuse: they take object container files
 * alone, and of these read the first record, by the schema in the file. Its value has to be one of this schema; names
 * of records do not count.
 */
export function avroCheck(library: AvroLibrary, schema: Json): (payload: Uint8Array) => void {
  const typeOf = reading(library);
  const { blockOf } = avroContainers(library);
  const reader = typeOf(schema);
  return (payload) => {
    if (Buffer.from(payload.subarray(0, 4)).toString("latin1") !== "Obj\x01") {
      throw new Error("wrong magic in header");
    }
    const { definition, codec, data } = blockOf(payload);
    if (codec !== "null" && codec !== "deflate") {
      throw new Error(`the codec ${codec} is not supported`);
    }
    const records = codec === "deflate" ? inflateRawSync(data) : data;
    const writer = JSON.parse(definition) as Json;
    const { value, offset } = typeOf(writer).decode(records);
    if (offset < 0) {
      throw new Error("truncated buffer");
    }
    if (canonical(writer) === canonical(schema)) {
      return;
    }
    reader.isValid(value, {
      errorHook(path, found, type) {
        throw new Error(`invalid ${type}: ${JSON.stringify(found)} (${path.join(".")})`);
      },
    });
  };
}
