import { Buffer } from "node:buffer";
import { Code, ConnectError } from "@connectrpc/connect";
import { type CompatibilityMode, findIncompatibilities } from "./compatibility.ts";
import type { ParsedSchema } from "./definitions.ts";
import { compareUtf8 } from "./json.ts";

/** The metadata supplied when a schema is registered. */
interface VersionMetadata {
  readonly createdBy: string;
  readonly description: string;
  readonly tags: string[];
}

export interface StoredVersion extends VersionMetadata {
  readonly version: number;
  readonly schema: ParsedSchema;
  readonly createdAt: bigint;
  /** A soft-deleted version can be read only by its number. */
  isDeleted: boolean;
}

interface Registration {
  readonly schemaId: bigint;
  readonly version: number;
  readonly isNewVersion: boolean;
}

/** A subject, which exists for as long as it has a version, even a soft-deleted one. */
export class Subject {
  readonly id: bigint;
  readonly name: string;
  mode: CompatibilityMode = "backward";
  /** In ascending order. */
  versions: readonly StoredVersion[] = [];

  constructor(id: bigint, name: string) {
    this.id = id;
    this.name = name;
  }

  get activeVersions(): StoredVersion[] {
    return this.versions.filter(({ isDeleted }) => !isDeleted);
  }

  /** Returns a version by its number, or else the latest active one. */
  requireVersion(number?: number): StoredVersion {
    const found =
      number === undefined ? this.activeVersions.at(-1) : this.versions.find(({ version }) => version === number);
    if (!found) {
      const subject = `subject '${this.name}'`;
      const message =
        number === undefined ? `${subject} has no active versions` : `version ${number} of ${subject} not found`;
      throw new ConnectError(message, Code.NotFound);
    }
    return found;
  }

  /** Compares a schema with the latest active version only. Without one, any schema of any type is compatible. */
  findIncompatibilities(schema: ParsedSchema, mode: CompatibilityMode = this.mode): string[] {
    const latest = this.activeVersions.at(-1)?.schema;
    if (latest && latest.type !== schema.type) {
      return [`subject '${this.name}' holds ${latest.type} schemas, not ${schema.type}`];
    }
    return latest ? findIncompatibilities(latest, schema, mode) : [];
  }

  /** Adds a version, unless an active one has the same fingerprint. */
  register(schema: ParsedSchema, metadata: VersionMetadata): Registration {
    const existing = this.activeVersions.find((stored) => stored.schema.fingerprint === schema.fingerprint);
    if (existing) {
      return { schemaId: this.id, version: existing.version, isNewVersion: false };
    }
    const errors = this.findIncompatibilities(schema);
    if (errors.length > 0) {
      const { type } = this.requireVersion().schema;
      const message =
        type === schema.type
          ? `schema is not ${this.mode} compatible with subject '${this.name}': ${errors.join("; ")}`
          : `subject '${this.name}' holds ${type} schemas; a ${schema.type} schema cannot be added`;
      throw new ConnectError(message, Code.FailedPrecondition);
    }
    // After a permanent delete of the newest version, its number is used again.
    const version = (this.versions.at(-1)?.version ?? 0) + 1;
    const createdAt = BigInt(Math.floor(Date.now() / 1_000));
    this.versions = [...this.versions, { ...metadata, version, schema, createdAt, isDeleted: false }];
    return { schemaId: this.id, version, isNewVersion: true };
  }
}

/** The subjects of a cluster. Failed operations throw the status and message of a real broker. */
export class SchemaStore {
  readonly #subjects = new Map<string, Subject>();
  #lastId = 0n;

  find(name: string): Subject | undefined {
    return this.#subjects.get(name);
  }

  findById(id: bigint): Subject | undefined {
    return [...this.#subjects.values()].find((subject) => subject.id === id);
  }

  require(name: string): Subject {
    return this.find(name) ?? throwNotFound(`subject '${name}'`);
  }

  requireById(id: bigint): Subject {
    return this.findById(id) ?? throwNotFound(`schema id ${id}`);
  }

  /** Returns the subjects that have an active version, sorted by name. */
  list(): Subject[] {
    const active = [...this.#subjects.values()].filter(({ activeVersions }) => activeVersions.length > 0);
    return active.sort((a, b) => compareUtf8(a.name, b.name));
  }

  register(name: string, schema: ParsedSchema, metadata: VersionMetadata): Registration {
    const subject = this.find(name) ?? new Subject(++this.#lastId, name);
    this.#subjects.set(name, subject);
    return subject.register(schema, metadata);
  }

  /** Deletes versions of a subject. A permanent delete of all its versions also frees its name, but not its ID. */
  delete(subject: Subject, versions: readonly StoredVersion[], isPermanent: boolean): void {
    for (const version of versions) {
      version.isDeleted = true;
    }
    if (isPermanent) {
      subject.versions = subject.versions.filter((version) => !versions.includes(version));
    }
    if (subject.versions.length === 0) {
      this.#subjects.delete(subject.name);
    }
  }
}

function throwNotFound(what: string): never {
  throw new ConnectError(`${what} not found`, Code.NotFound);
}

const subjectRules: readonly [problem: string, isBroken: (name: string) => boolean][] = [
  ["must not be empty", (name) => name === ""],
  ["is longer than 255 bytes", (name) => Buffer.byteLength(name) > 255],
  ["must not start with '_' (reserved)", (name) => name.startsWith("_")],
  ["must not contain '/' or '..'", (name) => /\/|\.\./.test(name)],
  ["must not contain whitespace or control characters", (name) => /[\p{White_Space}\p{Cc}]/u.test(name)],
];

/** Throws for a name that cannot be registered. Other calls merely fail to find such a subject. */
export function checkSubjectName(name: string): void {
  const [problem] = subjectRules.find(([, isBroken]) => isBroken(name)) ?? [];
  if (problem !== undefined) {
    throw new ConnectError(`invalid subject '${name}': ${problem}`, Code.InvalidArgument);
  }
}
