import { type CompatibilityMode, findIncompatibilities, modeName } from "./compatibility.ts";
import type { ParsedSchema } from "./definitions.ts";

/** One version of a subject. */
export interface StoredVersion {
  readonly version: number;
  readonly schema: ParsedSchema;
  readonly createdAt: bigint;
  readonly createdBy: string;
  readonly description: string;
  readonly tags: string[];
}

/**
 * The stored record of a subject. It holds a second copy of every version, and that copy remains when the version is
 * deleted.
 */
export interface Subject {
  readonly id: bigint;
  readonly name: string;
  readonly versions: readonly StoredVersion[];
  readonly mode: CompatibilityMode;
}

/** The metadata supplied when a schema is registered. */
type VersionMetadata = Pick<StoredVersion, "createdBy" | "description" | "tags">;

export type StoredValidationPolicy = "none" | "warn" | "enforce";

/** The settings that ConfigureTopicSchema stores for a topic, independent of its broker. */
interface StoredTopicConfig {
  readonly subject: string;
  readonly policy: StoredValidationPolicy;
  readonly checksPayload: boolean;
}

/** The schemas of a cluster. Failed operations throw errors with the same messages as a real broker. */
export interface SchemaStore {
  register(
    name: string,
    schema: ParsedSchema,
    metadata: VersionMetadata,
  ): { id: bigint; version: number; isNew: boolean };
  subject(name: string): Subject;
  latest(name: string): StoredVersion;
  /** Returns the name of the subject with the given ID. */
  nameOf(id: bigint): string | undefined;
  version(name: string, version: number): StoredVersion;
  versions(name: string): StoredVersion[];
  deleteVersion(name: string, version: number): void;
  setMode(name: string, mode: CompatibilityMode): void;
  subjects(): Subject[];
  /**
   * Schema settings by topic name. The settings remain after a topic is deleted, and apply to the next topic with that
   * name.
   */
  readonly topicConfigs: Map<string, StoredTopicConfig>;
  /**
   * Checks whether a subject can be assigned to a topic. Real brokers use a separate lookup for this, which does not
   * find empty names or names that start or end with a slash.
   */
  isAssignable(name: string): boolean;
}

export function createSchemaStore(): SchemaStore {
  // These maps are keyed by the real broker's storage paths. As a result, some subject names share a key, and versions
  // are looked up by path prefix.
  const subjects = new Map<string, Subject>();
  const versions = new Map<string, StoredVersion>();
  const names = new Map<bigint, string>();
  let lastId = 0n;

  function subject(name: string): Subject {
    const record = subjects.get(toStoragePath(name, "metadata"));
    if (!record) {
      throw new Error(`Schema metadata not found for subject: ${name}`);
    }
    return record;
  }

  const saveSubject = (record: Subject) => subjects.set(toStoragePath(record.name, "metadata"), record);

  function add(name: string, version: number, schema: ParsedSchema, metadata: VersionMetadata): StoredVersion {
    const added = { version, schema, createdAt: BigInt(Math.floor(Date.now() / 1_000)), ...metadata };
    versions.set(toStoragePath(name, "versions", String(version)), added);
    return added;
  }

  return {
    topicConfigs: new Map(),
    register(name, schema, metadata) {
      const existing = subjects.get(toStoragePath(name, "metadata"));
      if (!existing) {
        const id = ++lastId;
        saveSubject({ id, name, versions: [add(name, 1, schema, metadata)], mode: "backward" });
        names.set(id, name);
        return { id, version: 1, isNew: true };
      }
      const duplicate = existing.versions.find((version) => version.schema.fingerprint === schema.fingerprint);
      if (duplicate) {
        return { id: existing.id, version: duplicate.version, isNew: false };
      }
      const newest = existing.versions.at(-1) as StoredVersion;
      const errors = findIncompatibilities(newest.schema, schema, existing.mode);
      if (errors.length > 0) {
        throw new Error(
          `Schema is not compatible with subject '${name}' (mode: ${modeName(existing.mode)}): ${errors.join("; ")}`,
        );
      }
      const version = newest.version + 1;
      saveSubject({ ...existing, versions: [...existing.versions, add(name, version, schema, metadata)] });
      return { id: existing.id, version, isNew: true };
    },
    subject,
    latest: (name) => subject(name).versions.at(-1) as StoredVersion,
    nameOf: (id) => names.get(id),
    version(name, version) {
      const record = versions.get(toStoragePath(name, "versions", String(version)));
      if (!record) {
        throw new Error(`Schema version ${version} not found for subject: ${name}`);
      }
      return record;
    },
    versions(name) {
      const prefix = toStoragePath(name, "versions");
      const keys = [...versions.keys()].filter((key) => key.startsWith(prefix));
      const numbers = keys.map((key) => key.slice(key.lastIndexOf("/") + 1)).sort((a, b) => Number(a) - Number(b));
      return numbers.flatMap((number) => versions.get(toStoragePath(name, "versions", number)) ?? []);
    },
    deleteVersion(name, version) {
      versions.delete(toStoragePath(name, "versions", String(version)));
    },
    setMode: (name, mode) => void saveSubject({ ...subject(name), mode }),
    subjects() {
      // Real brokers truncate a name at its first slash.
      const truncatedNames = new Set([...subjects.keys()].map((key) => key.split("/")[2] as string));
      return [...truncatedNames].flatMap((name) => {
        const record = subjects.get(toStoragePath(name, "metadata"));
        return record ? [{ ...record, name }] : [];
      });
    },
    isAssignable: (name) => subjects.has(`/schemas/${name}/metadata`),
  };
}

/** Joins paths as real brokers do: trailing slashes are dropped, and a leading slash replaces the separator. */
function toStoragePath(...parts: string[]): string {
  let joined = "/schemas";
  for (const part of parts.map((part) => part.replace(/\/+$/, ""))) {
    joined += part === "" || part.startsWith("/") ? part : `/${part}`;
  }
  return joined;
}
