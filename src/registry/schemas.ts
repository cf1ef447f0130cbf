import type { TopicSchema } from "../protocol/dialect.ts";
import type { SchemaType } from "../schema/schema.ts";

/** A definition to register or check. */
export interface DefinitionOptions {
  /** The kind of definition. */
  type: SchemaType;
  /** The text of an Avro, JSON or Protobuf schema. An object is written as JSON. The other types have no definition. */
  definition?: string | object | undefined;
}

/** Options of `schemas.register`. */
export interface RegisterOptions extends DefinitionOptions {
  /** A note for people. */
  description?: string | undefined;
  /** Who registers it. Default `"danube-js"`. */
  createdBy?: string | undefined;
  /** Labels for people. */
  tags?: readonly string[] | undefined;
}

/** Options of `schemas.check`. */
export interface CheckOptions extends DefinitionOptions {
  /** The compatibility to check by. Default: the subject's. */
  compatibility?: Compatibility | undefined;
}

/** The result of `schemas.check`. */
export interface CheckResult {
  /** Whether the subject would accept the definition as its next version. */
  compatible: boolean;
  /** The reasons, if it is not. */
  errors: string[];
}

/** A version, in `schemas.versions`. */
export interface SchemaVersionSummary {
  /** The version, from 1. */
  version: number;
  /** The subject's id. */
  schemaId: bigint;
  /** A note for people. */
  description: string;
  /** When it was registered, in milliseconds since 1970. The precision is a second. */
  createdAtMs: number;
  /** Who registered it, as given when it was registered. */
  createdBy: string;
  /** Equal definitions have equal fingerprints. */
  fingerprint: string;
}

/** A subject, in `schemas.subjects`. */
export interface SubjectSummary {
  /** The subject. */
  subject: string;
  /** The subject's id. */
  schemaId: bigint;
  /** The kind of definition. */
  type: SchemaType;
  /** The newest version. */
  latestVersion: number;
  /** Which new versions it accepts. */
  compatibility: Compatibility;
  /** Those of the newest version. */
  tags: string[];
}

/** Options of `schemas.configureTopic`. */
export interface TopicSchemaOptions extends ValidationOptions {
  /** The subject that the topic's messages must have. */
  subject: string;
}

/**
 * The schema registry. Calls about a topic go to its owner, the others to the `brokers` of the client. All wait for
 * brokers that are away, up to the client's `createTimeoutMs`. They reject with a `DanubeError`: `TIMEOUT`, `CLOSED`,
 * `UNAUTHENTICATED`, `PERMISSION_DENIED` (with access control, brokers want the permission ManageSchema), `UNSUPPORTED`
 * for brokers before 0.6, which have no registry, and the codes that each function names. Wrong arguments are a
 * `TypeError`.
 */
export interface Schemas {
  /**
   * Registers a definition (RegisterSchema): as version 1 of a new subject, or as the next version if none has it yet.
   * Fails with `SCHEMA_INCOMPATIBLE` and the reasons if the subject's compatibility does not allow it, and with
   * `SCHEMA_REJECTED` if the definition is not valid.
   */
  register(subject: string, options: RegisterOptions): Promise<Registration>;
  /**
   * A version by the id of its subject, or the newest if no version is given (GetSchema). Fails with
   * `SCHEMA_NOT_FOUND`.
   */
  get(schemaId: bigint, version?: number): Promise<RegisteredSchema>;
  /** The newest version of a subject (GetLatestSchema). Fails with `SCHEMA_NOT_FOUND`. */
  latest(subject: string): Promise<RegisteredSchema>;
  /** All versions of a subject, oldest first (ListVersions). Fails with `SCHEMA_NOT_FOUND`. */
  versions(subject: string): Promise<SchemaVersionSummary[]>;
  /**
   * Checks whether a subject would accept a definition (CheckCompatibility). Fails with `SCHEMA_NOT_FOUND` or
   * `SCHEMA_REJECTED`.
   */
  check(subject: string, options: CheckOptions): Promise<CheckResult>;
  /** Sets which new versions a subject accepts (SetCompatibilityMode). Fails with `SCHEMA_NOT_FOUND`. */
  setCompatibility(subject: string, compatibility: Compatibility): Promise<void>;
  /**
   * Deletes a version (DeleteSchemaVersion): `get` and `versions` no longer return it. With brokers up to 0.15.1,
   * `latest` still does, and to delete a version that does not exist is no error.
   */
  delete(subject: string, version: number): Promise<void>;
  /** All subjects, by name (ListSubjects). */
  subjects(): Promise<SubjectSummary[]>;
  /**
   * Sets the subject of a topic, and what the broker checks its messages for (ConfigureTopicSchema, at the owner of the
   * topic or of each partition). Fails with `TOPIC_NOT_FOUND` or `SCHEMA_NOT_FOUND`.
   */
  configureTopic(topic: string, options: TopicSchemaOptions): Promise<void>;
  /**
   * Changes what the broker checks a topic's messages for (UpdateTopicValidationPolicy, at the same brokers). Fails
   * with `TOPIC_NOT_FOUND`, and with `SCHEMA_NOT_FOUND` if the topic has no subject.
   */
  validationPolicy(topic: string, options: ValidationOptions): Promise<void>;
  /**
   * The schema of a topic, or `undefined` if it has none: the newest version of its subject (GetTopicSchemaConfig,
   * GetLatestSchema), or the schema that a broker before 0.6 keeps with the topic (Discovery's GetSchema). Fails with
   * `TOPIC_NOT_FOUND`.
   */
  ofTopic(topic: string): Promise<TopicSchema | undefined>;
  /**
   * The subject of a topic, and what the broker checks its messages for (GetTopicSchemaConfig, at the same brokers).
   * Fails with `TOPIC_NOT_FOUND`.
   */
  topicConfig(topic: string): Promise<TopicSchemaConfig>;
}

/**
 * Which new versions a subject accepts, compared with its newest one. `"backward"`: those that can read what the old
 * one wrote. `"forward"`: those whose messages the old one can read. `"full"`: both. `"none"`: any. The broker decides.
 * Brokers up to 0.15.1 compare little, see docs/schemas.md.
 */
export type Compatibility = "none" | "backward" | "forward" | "full";

/** A version of a subject. */
export interface RegisteredSchema {
  /** The subject. */
  subject: string;
  /** The subject's id, the same for all its versions. Messages carry it with the version. */
  schemaId: bigint;
  /** The version, from 1. */
  version: number;
  /** The kind of definition. */
  type: SchemaType;
  /** What was registered; `""` for the types that have no definition. */
  definition: string;
  /** A note for people. */
  description: string;
  /** When this version was registered, by the broker's clock, in milliseconds since 1970. The precision is a second. */
  createdAtMs: number;
  /** Who registered it, as given when it was registered. */
  createdBy: string;
  /** Labels for people. */
  tags: string[];
  /** Equal definitions have equal fingerprints. */
  fingerprint: string;
  /** Which new versions the subject accepts. */
  compatibility: Compatibility;
}

/** The result of `schemas.register`. */
export interface Registration {
  /** The subject's id. */
  schemaId: bigint;
  /** The version that has this definition. */
  version: number;
  /** `false` if the subject had this definition already. */
  isNewVersion: boolean;
  /** Equal definitions have equal fingerprints. */
  fingerprint: string;
}

/**
 * What the broker does with messages that have no schema, or that of another subject. `"none"`: it accepts them.
 * `"warn"`, the default of a topic: it accepts them, and writes a line to its log. `"enforce"`: it refuses them with
 * `SCHEMA_REJECTED`.
 */
export type ValidationPolicy = "none" | "warn" | "enforce";

/** What the broker checks a topic's messages for. */
export interface ValidationOptions {
  /** What the broker does with messages that have no schema or another one. */
  policy: ValidationPolicy;
  /**
   * Whether the broker also validates payloads by the schema's definition, and refuses those that do not fit, unless
   * `policy` is `"none"`. Brokers up to 0.15.1 accept Avro as object container files only, validate all versions by the
   * one they saw first, and crash on Protobuf. Default `false`.
   */
  payloadValidation?: boolean | undefined;
}

/** The schema settings of a topic. */
export interface TopicSchemaConfig {
  /** The subject; `undefined` while there is none. */
  subject: string | undefined;
  /** The subject's id. */
  schemaId: bigint | undefined;
  /** What the broker does with messages that have no schema or another one. */
  policy: ValidationPolicy;
  /** Whether payloads are validated. */
  payloadValidation: boolean;
}
