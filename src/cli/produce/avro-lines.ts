import { type AvroOptions, avro } from "../../schema/avro/avro.ts";
import { type JsonOrigin, JsonValue } from "../../schema/avro/values.ts";
import type { Schema } from "../../schema/schema.ts";

/** Avro, from what JSON says. */
export interface AvroOfJson {
  schema: Schema<unknown>;
  /** What the schema encodes, of a JSON text. What does not fit is left for it to complain about. */
  fromJson(text: string, origin: JsonOrigin): unknown;
}

/**
 * Loaded only when it is needed: who sends no Avro need not have `avsc`.
 *
 * Reads both Avro's JSON encoding, in which a union's value names its branch (`{"string": "x"}`), and the JSON that
 * other programs write, in which it does not. Bytes are strings of the characters 0 to 255, as Avro has them.
 */
export function avroOfJson(subject: string, options: AvroOptions & { schema: string }): AvroOfJson {
  return { schema: avro(subject, options), fromJson: (text, origin) => new JsonValue(text, origin) };
}
