import type { SchemaType } from "../schema/schema.ts";

/** A schema definition to register or to check for compatibility. */
export interface DefinitionOptions {
  /** The schema type. */
  type: SchemaType;
  /**
   * The Avro or JSON Schema definition, of at most 256 KiB. An object is serialized as JSON. The other schema types have
   * no definition.
   */
  definition?: string | object | undefined;
}

/** Options for {@link Schemas.register}. */
export interface RegisterOptions extends DefinitionOptions {
  /** Human-readable description of the version. */
  description?: string | undefined;
  /** Author of the version. Default: `"danube-js"`. */
  createdBy?: string | undefined;
  /** Free-form tags to store with the version. */
  tags?: readonly string[] | undefined;
}

/** Options for {@link Schemas.check}. */
export interface CheckOptions extends DefinitionOptions {
  /** The compatibility mode to check against. Default: the subject's mode. */
  compatibility?: Compatibility | undefined;
}

/** The result of {@link Schemas.check}. */
export interface CheckResult {
  /** Whether the subject would accept the definition as its next version. */
  compatible: boolean;
  /** The reasons why the definition is incompatible. */
  errors: string[];
}

/** Metadata of a schema version. Returned by {@link Schemas.versions}. */
export interface SchemaVersionSummary {
  /** The version number, starting at 1. */
  version: number;
  /** The schema ID, shared by all versions of the subject. */
  schemaId: bigint;
  /** Human-readable description of the version. */
  description: string;
  /** Registration time, in milliseconds since the Unix epoch. The precision is one second. */
  createdAtMs: number;
  /** Author of the version, as specified at registration. */
  createdBy: string;
  /** Hash of the definition. Identical definitions have the same fingerprint. */
  fingerprint: string;
}

/** A subject returned by {@link Schemas.subjects}. */
export interface SubjectSummary {
  /** The subject name. */
  subject: string;
  /** The schema ID, shared by all versions of the subject. */
  schemaId: bigint;
  /** The schema type. */
  type: SchemaType;
  /** The latest version number. */
  latestVersion: number;
  /** The subject's compatibility mode. */
  compatibility: Compatibility;
  /** The tags of the latest version. */
  tags: string[];
}

/** Options for {@link Schemas.configureTopic}. */
export interface TopicSchemaOptions extends ValidationOptions {
  /** The subject that the topic's messages must use. */
  subject: string;
}

/**
 * A client for the schema registry. If access control is enabled, changes require the `ManageSchema` permission on the
 * subject or topic. Reading requires `Produce`, `Consume`, `ReadSchema` or `ManageSchema` on any resource.
 *
 * Calls are sent to the brokers listed in the client's `brokers` option. If brokers are unavailable, calls are retried
 * until the client's `createTimeoutMs` expires.
 *
 * Methods reject with a `TypeError` if an argument is invalid. All other failures reject with a `DanubeError`. Each
 * method documents its specific error codes. These general codes can also occur: `TIMEOUT`, `CLOSED`,
 * `UNAUTHENTICATED`, `PERMISSION_DENIED` and `UNSUPPORTED`.
 */
export interface Schemas {
  /**
   * Registers a definition as the next version of a subject. Creates the subject if it does not exist. If the
   * definition is already registered under the subject, resolves with the existing version. Uses the RegisterSchema
   * RPC.
   *
   * Rejects with:
   *
   * - `SCHEMA_INCOMPATIBLE` if the definition violates the subject's compatibility mode. The error message lists the
   *   reasons.
   * - `SCHEMA_REJECTED` if the definition is invalid.
   *
   * @example
   * ```ts
   * const { schemaId, version } = await danube.schemas.register("orders-value", {
   *   type: "json_schema",
   *   definition: { type: "object", properties: { id: { type: "string" } }, required: ["id"] },
   * });
   * ```
   */
  register(subject: string, options: RegisterOptions): Promise<Registration>;
  /**
   * Returns a schema by ID and version. If `version` is omitted, returns the latest version. A deleted version
   * is found by its number. Rejects with `SCHEMA_NOT_FOUND` if the schema or the version does not exist. Uses the
   * GetSchema RPC.
   */
  get(schemaId: bigint, version?: number): Promise<RegisteredSchema>;
  /**
   * Returns the latest version of a subject. Rejects with `SCHEMA_NOT_FOUND` if the subject does not exist or has
   * been deleted. Uses the GetLatestSchema RPC.
   *
   * @example
   * ```ts
   * const { version, definition } = await danube.schemas.latest("orders-value");
   * ```
   */
  latest(subject: string): Promise<RegisteredSchema>;
  /**
   * Lists the versions of a subject that are not deleted, oldest first. Rejects with `SCHEMA_NOT_FOUND` if the subject
   * has never been registered. Uses the ListVersions RPC.
   */
  versions(subject: string): Promise<SchemaVersionSummary[]>;
  /**
   * Checks whether a definition is compatible with a subject, without registering it. Uses the CheckCompatibility RPC.
   *
   * Rejects with `SCHEMA_NOT_FOUND` if the subject does not exist. Rejects with `SCHEMA_REJECTED` if the definition is
   * invalid.
   *
   * @example
   * ```ts
   * const { compatible, errors } = await danube.schemas.check("orders-value", {
   *   type: "json_schema",
   *   definition: { type: "object", required: ["id", "total"] },
   * });
   * ```
   */
  check(subject: string, options: CheckOptions): Promise<CheckResult>;
  /**
   * Sets the compatibility mode of a subject. Rejects with `SCHEMA_NOT_FOUND` if the subject does not exist. Uses the
   * SetCompatibilityMode RPC.
   */
  setCompatibility(subject: string, compatibility: Compatibility): Promise<void>;
  /**
   * Deletes a version of a subject, so that new producers no longer use it. The delete is soft: running producers keep
   * the version, its messages can still be decoded, and its number is never reused. Rejects with `SCHEMA_NOT_FOUND` if
   * the version has never existed. Uses the DeleteSchemaVersion RPC.
   */
  delete(subject: string, version: number): Promise<void>;
  /**
   * Deletes all versions of a subject, as {@link Schemas.delete} does. Topics stay bound to the subject. The next registration,
   * which a starting producer makes unless it has `register: false`, restores the subject with a new version of any
   * type, without a compatibility check. Rejects with `SCHEMA_NOT_FOUND` if the subject has never been registered. Uses
   * the DeleteSubject RPC.
   */
  deleteSubject(subject: string): Promise<void>;
  /** Lists all subjects, sorted by name. Uses the ListSubjects RPC. */
  subjects(): Promise<SubjectSummary[]>;
  /**
   * Sets the schema subject and validation settings of a topic and all its partitions. Uses the ConfigureTopicSchema
   * RPC.
   *
   * Rejects with `TOPIC_NOT_FOUND` if the topic does not exist. Rejects with `SCHEMA_NOT_FOUND` if the subject does not
   * exist.
   *
   * @example
   * ```ts
   * await danube.schemas.configureTopic("/default/orders", { subject: "orders-value", policy: "enforce" });
   * ```
   */
  configureTopic(topic: string, options: TopicSchemaOptions): Promise<void>;
  /**
   * Updates the validation settings of a topic and all its partitions. Uses the UpdateTopicValidationPolicy RPC.
   *
   * Rejects with `TOPIC_NOT_FOUND` if the topic does not exist. Rejects with `SCHEMA_NOT_FOUND` if the topic has no
   * schema subject.
   */
  validationPolicy(topic: string, options: ValidationOptions): Promise<void>;
  /**
   * Returns the latest version of a topic's subject, or `undefined` if the topic has no subject. Rejects with
   * `TOPIC_NOT_FOUND` if the topic does not exist, and with `SCHEMA_NOT_FOUND` if its subject has been deleted. Uses the
   * GetTopicSchemaConfig and GetLatestSchema RPCs.
   */
  ofTopic(topic: string): Promise<TopicSchema | undefined>;
  /**
   * Returns the subject and validation settings of a topic. Rejects with `TOPIC_NOT_FOUND` if the topic does not exist.
   * Uses the GetTopicSchemaConfig RPC.
   */
  topicConfig(topic: string): Promise<TopicSchemaConfig>;
}

/**
 * The compatibility mode of a subject. The mode determines whether the registry accepts a new version.
 *
 * - `"backward"`: the new version can read data written with the latest version.
 * - `"forward"`: the latest version can read data written with the new version.
 * - `"full"`: the new version must be both backward and forward compatible.
 * - `"none"`: any new version is accepted.
 */
export type Compatibility = "none" | "backward" | "forward" | "full";

/** A registered schema version, including its definition. */
export interface RegisteredSchema {
  /** The subject name. */
  subject: string;
  /** The schema ID, shared by all versions of the subject. Each message carries this ID and a version number. */
  schemaId: bigint;
  /** The version number, starting at 1. */
  version: number;
  /** The schema type. */
  type: SchemaType;
  /** The registered definition, or `""` for schema types that have no definition. */
  definition: string;
  /** Human-readable description of the version. */
  description: string;
  /** Registration time on the broker, in milliseconds since the Unix epoch. The precision is one second. */
  createdAtMs: number;
  /** Author of the version, as specified at registration. */
  createdBy: string;
  /** Free-form tags stored with the version. */
  tags: string[];
  /** Hash of the definition. Identical definitions have the same fingerprint. */
  fingerprint: string;
  /** The subject's compatibility mode. */
  compatibility: Compatibility;
}

/** The result of {@link Schemas.register}. */
export interface Registration {
  /** The schema ID, shared by all versions of the subject. */
  schemaId: bigint;
  /** The version number under which the definition is registered. */
  version: number;
  /** Whether a new version was created. `false` if the definition was already registered. */
  isNewVersion: boolean;
  /** Hash of the definition. Identical definitions have the same fingerprint. */
  fingerprint: string;
}

/**
 * Controls how the broker handles a message that does not use the topic's schema subject. This includes messages that
 * have no schema. Default: `"none"`.
 *
 * - `"none"`: accept the message.
 * - `"warn"`: accept the message and log a warning.
 * - `"enforce"`: reject the message with `SCHEMA_REJECTED`.
 */
export type ValidationPolicy = "none" | "warn" | "enforce";

/** Broker-side validation settings of a topic. */
export interface ValidationOptions {
  /** Controls how the broker handles messages that do not use the topic's schema subject. */
  policy: ValidationPolicy;
  /**
   * Whether the broker also applies `policy` to payloads that do not match their version's definition. Default: `false`.
   */
  payloadValidation?: boolean | undefined;
}

/** The schema assigned to a topic. */
export interface TopicSchema {
  /** The schema's subject in the registry. */
  subject: string;
  /** The schema type, such as `"avro"` or `"json_schema"`. */
  type: SchemaType;
  /** The schema definition. It is an empty string if the schema type does not use a definition. */
  definition: string;
}

/** The schema settings of a topic. */
export interface TopicSchemaConfig {
  /** The topic's subject, or `undefined` if it has none. */
  subject: string | undefined;
  /** The schema ID of the subject, or `undefined` if the topic has no subject or it was deleted permanently. */
  schemaId: bigint | undefined;
  /** Controls how the broker handles messages that do not use the topic's schema subject. */
  policy: ValidationPolicy;
  /** Whether the broker validates payloads against the schema definition. */
  payloadValidation: boolean;
}
