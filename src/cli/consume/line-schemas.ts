import type { Message } from "../../consumer/message.ts";
import type { ReceivedMessage } from "../../consumer/received-message.ts";
import type { RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import { describeError } from "../describe.ts";

/** The schema of a message in a line of `--json`. Numbers of subjects and versions mean nothing in another cluster. The first line of each has the definition. */
export type SchemaOfLine = Pick<RegisteredSchema, "subject" | "type" | "fingerprint"> & { definition?: string };

export function lineSchemas(
  schemas: Pick<Schemas, "get">,
): (message: Message<unknown>) => Promise<SchemaOfLine | undefined> {
  const known = new Map<string, SchemaOfLine | undefined>();
  return async (message) => {
    const { schemaId, schemaVersion = 1 } = (message as ReceivedMessage<unknown>).schemaMark;
    const key = `${schemaId}, version ${schemaVersion}`;
    if (schemaId === undefined || known.has(key)) {
      return known.get(key);
    }
    try {
      const { subject, type, fingerprint, definition } = await schemas.get(schemaId, schemaVersion);
      known.set(key, { subject, type, fingerprint });
      return { subject, type, fingerprint, definition };
    } catch (error) {
      console.error(`danube: messages of schema ${key} are written without it: ${describeError(error)}`);
      known.set(key, undefined);
      return undefined;
    }
  };
}
