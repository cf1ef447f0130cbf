import { utf8 } from "../lib/bytes.ts";
import {
  checkBoolean,
  checkFunction,
  checkIfDefined,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
  describe,
} from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";

/** The type of a schema definition in the registry. */
export type SchemaType = "bytes" | "string" | "number" | "avro" | "json_schema";

export const schemaTypes: readonly SchemaType[] = ["bytes", "string", "number", "avro", "json_schema"];

/** Whether the subjects of this type have definitions. The others have only one version. */
export function hasDefinition(type: string): boolean {
  return type === "avro" || type === "json_schema";
}

export function checkSchemaType(name: string, type: unknown): asserts type is SchemaType {
  if (type === "protobuf") {
    throw optionError(
      name,
      'cannot be "protobuf", which the registry does not have; use "bytes", without a definition',
    );
  }
  checkOneOf(name, type, schemaTypes);
}

/**
 * Selects the schema version that a producer attaches to its messages.
 *
 * - `"latest"`: the latest version at the time the producer is created.
 * - A number: that exact version.
 * - `{ min }`: the latest version. Creating the producer fails if that version is lower than `min`.
 */
export type SchemaVersion = "latest" | number | { readonly min: number };

/**
 * Controls when a producer registers its schema.
 *
 * - `"if-missing"`: registers version 1 if the subject does not exist. Never adds a version to an existing subject.
 * - `"evolve"`: registers the definition as a new version if no existing version matches it. Fails the producer
 *   with `SCHEMA_INCOMPATIBLE` if the change is breaking.
 * - `false`: never registers a schema.
 */
export type Register = false | "if-missing" | "evolve";

/** Options shared by all built-in schemas. */
export interface SchemaOptions {
  /**
   * The schema version that the producer attaches to its messages. Default: the newest version that matches the
   * schema's definition. A schema without a definition uses the latest version.
   */
  version?: SchemaVersion | undefined;
  /** Controls when the producer registers the schema. Default: `"if-missing"`. */
  register?: Register | undefined;
}

/**
 * Encodes and decodes payloads, and describes their format to the schema registry.
 *
 * The built-in schemas are `bytes`, `text`, `int64`, `double`, `json`, `avro` and `protobuf`. Import `avro` and
 * `protobuf` from their separate entry points. Any object with a `subject` and an `encode` function can serve as a
 * custom schema.
 *
 * @example
 * ```ts
 * const csv: Schema<string[]> = { subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) };
 * ```
 */
export interface Schema<T, Decoded = T> {
  /**
   * The subject in the schema registry. If `undefined`, the registry is not used and messages carry no schema ID.
   * `bytes()` is the only built-in schema that can be used without a subject.
   */
  readonly subject: string | undefined;
  /**
   * Encodes a value that is passed to `send`. If this function throws a `TypeError` or a `DanubeError`, `send` rejects
   * with that error. Any other error is wrapped in a `SCHEMA_REJECTED` error.
   */
  readonly encode: (value: T) => Uint8Array;
  /** Decodes a message payload. */
  readonly decode?: ((bytes: Uint8Array) => Decoded) | undefined;
  /**
   * Creates a decoder for payloads that were written with another version of the schema. Receives the definition of
   * that version. Implement this function only if decoding requires the writer's schema, as in Avro. If it is set,
   * consumers fetch the definition of each schema version that they encounter. If {@link exact} is set to `false`, they
   * fall back to `decode` when the registry does not provide it.
   */
  readonly decodeWith?: ((definition: string) => (bytes: Uint8Array) => unknown) | undefined;
  /** The schema type in the registry. Default: `"bytes"`. */
  readonly type?: SchemaType | undefined;
  /** The Avro or JSON Schema definition to register. The other schema types have no definition. */
  readonly definition?: string | undefined;
  /**
   * Whether decoding requires the exact definition that a payload was written with, as in Avro. This setting applies
   * when the definition is not registered under the subject. If `true`, `createProducer` then rejects with
   * `SCHEMA_MISMATCH` instead of emitting a warning. Default: `false`.
   */
  readonly exact?: boolean | undefined;
  /**
   * Lists the incompatibilities between a reader's definition and a writer's definition. The client refuses to
   * register a version that has any. Returns `undefined` if the definitions cannot be compared.
   */
  readonly compare?: ((reader: string, writer: string) => string[] | undefined) | undefined;
  /**
   * Returns whether a registered definition is equivalent to this schema's definition. Default: the definitions are
   * compared as text or as JSON.
   */
  readonly isSame?: ((definition: string) => boolean) | undefined;
  /** The schema version that the producer attaches to its messages. See {@link SchemaOptions.version}. */
  readonly version?: SchemaVersion | undefined;
  /** Controls when the producer registers the schema. See {@link SchemaOptions.register}. */
  readonly register?: Register | undefined;
  /**
   * Loads any dependencies of `encode`. `createProducer` awaits this function before it creates the producer. If the
   * function throws a `DanubeError` or a `TypeError`, `createProducer` rejects with that error. Any other error is
   * wrapped in an `UNSUPPORTED` error.
   */
  readonly prepare?: (() => Promise<void>) | undefined;
}

const optionNames = ["version", "register"] as const satisfies (keyof SchemaOptions)[];

/** Shows the `example` of a call to someone who has passed the definition in place of the subject. */
export function checkSubjectIsFirst(subject: unknown, example: string): void {
  if (typeof subject !== "string") {
    throw optionError(
      "subject",
      `must be a string that names the schema, as in ${example}; received ${describe(subject)}`,
    );
  }
}

/** Validates the arguments common to all built-in schemas. `extraOptionNames` lists the schema's other options. */
export function checkSchemaArguments(
  subject: unknown,
  options: SchemaOptions,
  extraOptionNames: readonly string[] = [],
): void {
  checkSubject(subject);
  checkOptions("the options of the schema", options, [...extraOptionNames, ...optionNames]);
  checkVersion(options.version);
  checkRegister(options.register);
}

const maxSubjectBytes = 255;

/** Validates a subject name by the registry's rules. */
export function checkSubject(subject: unknown): asserts subject is string {
  checkNonEmptyString("subject", subject);
  // The last two classes are Unicode's white space and control characters.
  if (/^_|\/|\.\.|[^\S\ufeff]|[^ -~\xa0-\uffff]/.test(subject)) {
    throw optionError(
      "subject",
      `must not start with "_", or contain "/", "..", white space or control characters; received ${describe(subject)}`,
    );
  }
  const { length } = utf8.encode(subject);
  if (length > maxSubjectBytes) {
    throw optionError("subject", `must have at most ${maxSubjectBytes} bytes; received ${length}`);
  }
}

function checkVersion(version: unknown): asserts version is SchemaVersion | undefined {
  if (version === undefined || version === "latest") {
    return;
  }
  if (typeof version === "object" && version !== null) {
    checkOptions('"version"', version, ["min"]);
    checkInteger("version.min", (version as { min?: unknown }).min, 1, maxVersion);
    return;
  }
  if (typeof version === "string") {
    throw optionError("version", `must be "latest", a number or { min }, not ${JSON.stringify(version)}`);
  }
  checkInteger("version", version, 1, maxVersion);
}

/** The highest schema version, since versions are unsigned 32-bit integers. */
export const maxVersion = 0xffff_ffff;

function checkRegister(register: unknown): void {
  if (register !== undefined && register !== false && register !== "if-missing" && register !== "evolve") {
    throw optionError("register", `must be "if-missing", "evolve" or false, not ${describe(register)}`);
  }
}

/** Says how to get a schema in place of `value`. */
export function schemaHint(value: unknown): string {
  return "~standard" in Object(value)
    ? "wrap a Zod, Valibot or ArkType schema in json(subject, { schema })"
    : "use text(subject) for strings, or json(subject) for JSON";
}

/** Validates the `schema` option of `createProducer`, built-in or custom. Throws `TypeError`. */
export function checkSchema(schema: unknown): asserts schema is Schema<unknown, unknown> {
  const { encode, decode, prepare } = Object(schema) as Partial<Schema<unknown, unknown>>;
  if (typeof encode !== "function" || !("subject" in (schema as object))) {
    throw optionError(
      "schema",
      `must be a built-in schema or an object with a "subject" and an "encode" function; ${schemaHint(schema)}`,
    );
  }
  checkIfDefined(checkFunction, { "schema.decode": decode, "schema.prepare": prepare });
}

/** Validates the schema properties that are sent to the broker or its registry. Throws `TypeError`. */
export function checkRegistryProperties(schema: Schema<never, unknown>): void {
  const { subject, type, definition, version, register, exact } = schema;
  if (subject !== undefined) {
    checkSubject(subject);
  }
  checkVersion(version);
  checkRegister(register);
  if (type !== undefined) {
    checkSchemaType("schema.type", type);
  }
  if (definition !== undefined) {
    checkNonEmptyString("schema.definition", definition);
  }
  if (exact !== undefined) {
    checkBoolean("schema.exact", exact);
  }
}

/**
 * Decodes the payloads that a subscription receives. Can be a {@link Schema} or any object with a `decode` function.
 */
export type PayloadDecoder<T> = Partial<
  Pick<Schema<never, T>, "subject" | "decode" | "decodeWith" | "definition" | "exact" | "prepare">
>;
