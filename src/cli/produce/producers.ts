import type { Danube } from "../../client/danube.ts";
import { DanubeError } from "../../errors.ts";
import type { ProducerOptions } from "../../producer/options.ts";
import type { Producer } from "../../producer/producer.ts";
import type { SchemaOfLine } from "../consume/line-schemas.ts";

type Bytes = Producer<Uint8Array>;

/** The producers for lines that name their schemas, one for each. A schema that this cluster lacks is registered. */
export function producersBySchema(
  danube: Danube,
  options: Omit<ProducerOptions<Uint8Array>, "schema">,
): (schema: SchemaOfLine) => Promise<Bytes> {
  const made = new Map<string, Promise<Bytes>>();

  async function create({ subject, type, fingerprint, definition }: SchemaOfLine): Promise<Bytes> {
    const known =
      definition === undefined
        ? await danube.schemas.versions(subject)
        : [await danube.schemas.register(subject, { type, definition })];
    const found = known.find((one) => definition !== undefined || one.fingerprint === fingerprint);
    if (!found) {
      throw new DanubeError(
        "SCHEMA_NOT_FOUND",
        `${subject} lacks the version of this message; the first line that has it has the definition`,
      );
    }
    return danube.createProducer({
      ...options,
      schema: { subject, type, version: found.version, register: false, encode: (data: Uint8Array) => data },
    });
  }

  return (schema) => {
    const key = `${schema.subject} ${schema.fingerprint}`;
    const producer = made.get(key) ?? create(schema);
    made.set(key, producer);
    return producer;
  };
}
