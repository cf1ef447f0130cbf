import type { Message } from "../../consumer/message.ts";
import type { Compatibility, RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import { describeError } from "../describe-error.ts";
import { printError } from "../output.ts";

/** A schema version, identified by fingerprint because version numbers differ between clusters. */
type DumpedVersion = Pick<RegisteredSchema, "fingerprint" | "definition">;

/** The schema of a message in `--json` output. The optional fields appear only on the first line for each version. */
export interface DumpedSchema extends Pick<RegisteredSchema, "subject" | "type" | "fingerprint"> {
  definition?: string;
  compatibility?: Compatibility;
  /** The earlier versions of the subject, oldest first, so that they can be registered in order in another cluster. */
  earlier?: DumpedVersion[];
}

type Registry = Pick<Schemas, "get" | "versions">;

/**
 * Looks up each schema ID once, so the command needs a restart after a broker has lost its data. If a lookup fails, the
 * command warns, and prints the messages of that version without `schema`.
 */
export function createSchemaLookup(
  schemas: Registry,
): (message: Message<unknown>) => Promise<DumpedSchema | undefined> {
  // A registry that is reset reuses its IDs, so the command must be restarted afterwards.
  const cache = new Map<string, DumpedSchema | undefined>();
  return async (message) => {
    const { schemaId, version: schemaVersion } = message.schema ?? {};
    const key = `${schemaId}, version ${schemaVersion}`;
    if (schemaId === undefined || cache.has(key)) {
      return cache.get(key);
    }
    try {
      const registered = await schemas.get(schemaId, schemaVersion);
      const { subject, type, fingerprint, definition, compatibility } = registered;
      cache.set(key, { subject, type, fingerprint });
      const earlier = await fetchEarlierVersions(schemas, registered).catch(() => undefined);
      return { subject, type, fingerprint, definition, compatibility, ...(earlier && { earlier }) };
    } catch (error) {
      printError(`danube: cannot fetch schema ${key}; writing its messages without a schema: ${describeError(error)}`);
      cache.set(key, undefined);
      return undefined;
    }
  };
}

async function fetchEarlierVersions(
  schemas: Registry,
  { subject, schemaId, version }: RegisteredSchema,
): Promise<DumpedVersion[]> {
  const summaries = version === 1 ? [] : await schemas.versions(subject);
  const numbers = summaries.map((entry) => entry.version).filter((entry) => entry < version);
  const registered = await Promise.all(numbers.sort((a, b) => a - b).map((number) => schemas.get(schemaId, number)));
  return registered.map(({ fingerprint, definition }) => ({ fingerprint, definition }));
}
