import type { ReceivedMessage } from "../../consumer/dispatch/received-message.ts";
import type { Message } from "../../consumer/message.ts";
import type { Compatibility, RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import { describeError } from "../describe-error.ts";
import { printError } from "../output.ts";

/** A schema version, identified by fingerprint because version numbers differ between clusters. */
type VersionOfLine = Pick<RegisteredSchema, "fingerprint" | "definition">;

/** The schema of a message in `--json` output. The optional fields appear only on the first line for each version. */
export interface SchemaOfLine extends Pick<RegisteredSchema, "subject" | "type" | "fingerprint"> {
  definition?: string;
  compatibility?: Compatibility;
  /** The earlier versions of the subject, oldest first, so that they can be registered in order in another cluster. */
  earlier?: VersionOfLine[];
}

type Registry = Pick<Schemas, "get" | "versions">;

export function lineSchemas(schemas: Registry): (message: Message<unknown>) => Promise<SchemaOfLine | undefined> {
  const known = new Map<string, SchemaOfLine | undefined>();
  return async (message) => {
    const { schemaId, schemaVersion = 1 } = (message as ReceivedMessage<unknown>).schemaMark;
    const key = `${schemaId}, version ${schemaVersion}`;
    if (schemaId === undefined || known.has(key)) {
      return known.get(key);
    }
    try {
      const found = await schemas.get(schemaId, schemaVersion);
      const { subject, type, fingerprint, definition, compatibility } = found;
      known.set(key, { subject, type, fingerprint });
      const earlier = await versionsBefore(schemas, found).catch(() => undefined);
      return { subject, type, fingerprint, definition, compatibility, ...(earlier && { earlier }) };
    } catch (error) {
      printError(`danube: cannot fetch schema ${key}; writing its messages without a schema: ${describeError(error)}`);
      known.set(key, undefined);
      return undefined;
    }
  };
}

async function versionsBefore(
  schemas: Registry,
  { subject, schemaId, version }: RegisteredSchema,
): Promise<VersionOfLine[]> {
  const all = version === 1 ? [] : await schemas.versions(subject);
  const numbers = all.map((one) => one.version).filter((one) => one < version);
  const found = await Promise.all(numbers.sort((a, b) => a - b).map((one) => schemas.get(schemaId, one)));
  return found.map(({ fingerprint, definition }) => ({ fingerprint, definition }));
}
