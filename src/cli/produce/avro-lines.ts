import { type AvroOptions, avro } from "../../schema/avro/avro.ts";
import { type JsonOrigin, JsonValue } from "../../schema/avro/values.ts";
import type { Schema } from "../../schema/schema.ts";

/** An Avro schema that encodes JSON input. */
export interface AvroOfJson {
  schema: Schema<unknown>;
  /** Converts JSON text to a value for `schema` to encode. Validation is left to `schema`. */
  fromJson(text: string, origin: JsonOrigin): unknown;
}

/**
 * Creates an Avro schema for JSON input. Accepts both Avro's JSON encoding, which wraps a union value in its branch
 * name (`{"string": "x"}`), and plain JSON, which does not. Bytes are strings of the code points 0 to 255, as in Avro's
 * JSON encoding. This module is loaded on demand, so that `avsc` is required only for Avro.
 */
export function avroOfJson(subject: string, options: AvroOptions & { schema: string }): AvroOfJson {
  return { schema: avro(subject, options), fromJson: (text, origin) => new JsonValue(text, origin) };
}
