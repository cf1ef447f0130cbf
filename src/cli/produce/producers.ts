import type { Danube } from "../../client/danube.ts";
import type { ProducerOptions } from "../../producer/options.ts";
import type { Producer } from "../../producer/producer.ts";
import type { SchemaOfLine } from "../consume/line-schemas.ts";
import { copyVersion } from "./copied-schemas.ts";

type Bytes = Producer<Uint8Array>;

/** Returns a function that creates and caches a producer for each schema, registering the schema if it is missing. */
export function producersBySchema(
  danube: Danube,
  options: Omit<ProducerOptions<Uint8Array>, "schema">,
  say: (text: string) => void,
): (schema: SchemaOfLine) => Promise<Bytes> {
  const made = new Map<string, Promise<Bytes>>();

  async function create(schema: SchemaOfLine): Promise<Bytes> {
    const { subject, type } = schema;
    const version = await copyVersion(danube.schemas, schema, say);
    return danube.createProducer({
      ...options,
      schema: { subject, type, version, register: false, encode: (data: Uint8Array) => data },
    });
  }

  return (schema) => {
    const key = `${schema.subject} ${schema.fingerprint}`;
    const producer = made.get(key) ?? create(schema);
    made.set(key, producer);
    return producer;
  };
}
