import { DanubeError } from "../errors.ts";
import { memoize } from "../lib/memoize.ts";
import { ignoreCodes } from "../registry/errors.ts";
import type { SchemaTag } from "../schema/encode.ts";

/** The registry calls of a replay. They reject like those of `danube.schemas`. */
export interface SchemaQueries {
  get(schemaId: bigint, version?: number): Promise<{ readonly subject: string; readonly type: string }>;
  topicConfig(topic: string): Promise<{ readonly subject?: string | undefined }>;
  versions(subject: string): Promise<readonly SchemaTag[]>;
}

type SchemaSelector = (message: {
  readonly topic: string;
  readonly id?: string | undefined;
  readonly isBrokerWritten: boolean;
  readonly schema?: SchemaTag | undefined;
}) => Promise<SchemaTag | undefined>;

/**
 * Returns a function that selects the schema version with which a dead letter is republished. A message keeps what its
 * dead letter has recorded, unless that version has been deleted permanently.
 */
export function createSchemaSelector(schemas: SchemaQueries, warn: (message: string) => void): SchemaSelector {
  const keepUnlessDeleted = memoize(async (schemaId: bigint, version: number) => {
    const isDeleted = await schemas
      .get(schemaId, version)
      .catch(ignoreCodes("SCHEMA_NOT_FOUND"))
      .then((found) => !found, ignoreCodes("PERMISSION_DENIED"));
    if (!isDeleted) {
      return { schemaId, version };
    }
    const { subject, type } = await schemas.get(schemaId);
    const problem = `version ${version} of ${subject} has been deleted permanently`;
    // Avro's binary encoding has no field names, so another version can read the values into the wrong fields.
    if (type === "avro") {
      throw new DanubeError(
        "SCHEMA_NOT_FOUND",
        `${problem}, and consumers could misread its dead letters; they are kept`,
      );
    }
    warn(`replaying without a schema version, because ${problem}`);
    return undefined;
  });

  const inferFromTopic = memoize(async (topic: string) => {
    const ignoreUnavailable = ignoreCodes("PERMISSION_DENIED", "UNSUPPORTED");
    const subject = (await schemas.topicConfig(topic).catch(ignoreUnavailable))?.subject;
    const versions = (subject ? await schemas.versions(subject).catch(ignoreUnavailable) : undefined) ?? [];
    if (versions.length <= 1) {
      return versions[0];
    }
    const problem = `dead letters of ${topic} are replayed without a schema ID: they do not specify one, and ${subject} has several versions`;
    warn(`${problem}; check that the consumers can decode them, and that the topic does not enforce its schema`);
    return undefined;
  });

  return async ({ topic, id, isBrokerWritten, schema }) => {
    if (schema) {
      return keepUnlessDeleted(schema.schemaId, schema.version);
    }
    // A client that records the ID also records the schema, so that message had none.
    return isBrokerWritten || id === undefined ? inferFromTopic(topic) : undefined;
  };
}
