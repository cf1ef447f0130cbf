import type { WarningEvent } from "../events.ts";
import {
  checkBoolean,
  checkFunction,
  checkGiven,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
  describe,
} from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";

/** The type of a subject's definition, as the broker calls it. */
export type SchemaType = "bytes" | "string" | "number" | "avro" | "json_schema" | "protobuf";

/** The types, for checks. */
export const schemaTypes: readonly SchemaType[] = ["bytes", "string", "number", "avro", "json_schema", "protobuf"];

/**
 * The version of the subject that messages carry. `"latest"`: the newest when the producer is created. A number: that
 * version. `{ min }`: the newest, which must be at least `min`.
 */
export type SchemaVersion = "latest" | number | { readonly min: number };

/**
 * What a producer may change in the registry. `"if-missing"`: it registers version 1 of a subject that does not exist,
 * but no new version of one that does. `"evolve"`: it registers the definition as a new version if the subject does not
 * have it. `false`: nothing.
 */
export type Register = false | "if-missing" | "evolve";

/** Options of all the library's schemas. */
export interface SchemaOptions {
  /**
   * The version that messages carry. Default: the newest version with this definition if the schema has one, and
   * otherwise the latest.
   */
  version?: SchemaVersion | undefined;
  /** What the producer may change in the registry. Default `"if-missing"`. */
  register?: Register | undefined;
}

/**
 * Encodes what `send` takes, and describes it to the registry. The library has `bytes`, `text`, `int64`, `double` and
 * `json`, and `avro` and `protobuf` in separate entry points. An object with a `subject` and an `encode` is a schema,
 * too.
 *
 * @example
 * ```ts
 * const csv: Schema<string[]> = { subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) };
 * ```
 */
export interface Schema<T, Decoded = T> {
  /**
   * The name in the registry. Without it, the registry is not used, and messages carry no schema. Only `bytes()` can do
   * without.
   */
  readonly subject: string | undefined;
  /**
   * Encodes a value, during `send`. If it throws a `TypeError`, `send` rejects with that. Anything else becomes the
   * `cause` of a `SCHEMA_REJECTED`.
   */
  readonly encode: (value: T) => Uint8Array;
  /** Decodes the bytes of a message. */
  readonly decode?: ((bytes: Uint8Array) => Decoded) | undefined;
  /**
   * Makes what decodes bytes that were written with another definition of the same subject. Only for schemas whose bytes cannot be read without
   * it, as Avro's: consumers then ask the registry for the definition of each version that they meet.
   */
  readonly decodeWith?: ((definition: string) => (bytes: Uint8Array) => unknown) | undefined;
  /** The type in the registry. Default `"bytes"`. */
  readonly type?: SchemaType | undefined;
  /** The definition that is registered: the text of an Avro, JSON or Protobuf schema. The other types have none. */
  readonly definition?: string | undefined;
  /**
   * Whether the bytes can only be read with the definition that wrote them, as in Avro. If the subject does not have
   * this definition, `createProducer` then fails with `SCHEMA_MISMATCH`, instead of a warning. Default `false`.
   */
  readonly exact?: boolean | undefined;
  /** What consumers with one definition cannot read of messages with another, for warnings. `undefined` where it cannot tell. */
  readonly compare?: ((reader: string, writer: string) => string[] | undefined) | undefined;
  /** Whether a registered definition means the same as this one. Default: it is the same text, or the same JSON. */
  readonly isSame?: ((definition: string) => boolean) | undefined;
  /** See {@link SchemaOptions.version}. */
  readonly version?: SchemaVersion | undefined;
  /** See {@link SchemaOptions.register}. */
  readonly register?: Register | undefined;
  /**
   * Loads what `encode` needs. `createProducer` awaits it before anything else. If it fails with a `DanubeError` or a
   * `TypeError`, `createProducer` rejects with that, and otherwise with `UNSUPPORTED`.
   */
  readonly prepare?: (() => Promise<void>) | undefined;
  /**
   * The type and encoding for brokers before 0.6, which know only Bytes, String, JSON and Int64. Default: String and
   * JSON for those types, and otherwise Bytes, with the bytes of `encode`. Only `int64()` needs something else.
   */
  readonly beforeRegistry?: SchemaBeforeRegistry<T, Decoded> | undefined;
  /** @deprecated Ignored. */
  readonly registry?: unknown;
  /** Internal: returns the schema with a listener for the warnings of `encode` and `decode`. */
  readonly warning?:
    | ((
        schema: Schema<never, unknown>,
        hears: (code: WarningEvent["code"], message: string) => void,
      ) => Schema<never, unknown>)
    | undefined;
}

/** Hears a warning: its code, and its text. */
export type Warn = Parameters<NonNullable<Schema<never, unknown>["warning"]>>[1];

/** The type and encoding of a schema for brokers before 0.6, which have no registry. */
export interface SchemaBeforeRegistry<T, Decoded = T> {
  /** Their type for integers, which are decimal digits as text. */
  readonly type: "Int64";
  /** Encodes a value as their consumers read it. */
  readonly encode: (value: T) => Uint8Array;
  /** Decodes those bytes. */
  readonly decode?: ((bytes: Uint8Array) => Decoded) | undefined;
}

const optionNames = ["version", "register"] as const satisfies (keyof SchemaOptions)[];

/** Checks what all the library's schemas are made with. Throws `TypeError`. */
export function checkSchemaArguments(subject: unknown, options: SchemaOptions): void {
  checkSubject(subject);
  checkOptions("the options of the schema", options, optionNames);
  checkVersion(options.version);
  checkRegister(options.register);
}

/** Brokers keep subjects as parts of a path: at its ends a slash of their own is lost, and topics do not find them. */
export function checkSubject(subject: unknown): asserts subject is string {
  checkNonEmptyString("subject", subject);
  if (/^\/|\/$/.test(subject)) {
    throw optionError("subject", `must neither begin nor end with a slash, not ${describe(subject)}`);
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

/** Versions are unsigned, of 32 bits. */
export const maxVersion = 0xffff_ffff;

function checkRegister(register: unknown): void {
  if (register !== undefined && register !== false && register !== "if-missing" && register !== "evolve") {
    throw optionError("register", `must be "if-missing", "evolve" or false, not ${describe(register)}`);
  }
}

/** Checks the `schema` option of `createProducer`: the library's own, or the user's. Throws `TypeError`. */
export function checkSchema(schema: unknown): asserts schema is Schema<unknown, unknown> {
  const { encode, decode, prepare } = Object(schema) as Partial<Schema<unknown, unknown>>;
  if (typeof encode !== "function" || !("subject" in (schema as object))) {
    throw optionError("schema", `must be one of the library's, or an object with a "subject" and a function "encode"`);
  }
  checkGiven(checkFunction, { "schema.decode": decode, "schema.prepare": prepare });
}

/** Checks the rest of it: what it is in the registry, and to brokers without one. Throws `TypeError`. */
export function checkRegistered(schema: Schema<never, unknown>): void {
  const { subject, type, definition, version, register, exact, beforeRegistry } = schema;
  if (subject !== undefined) {
    checkSubject(subject);
  }
  checkVersion(version);
  checkRegister(register);
  if (type !== undefined) {
    checkOneOf("schema.type", type, schemaTypes);
  }
  if (definition !== undefined) {
    checkNonEmptyString("schema.definition", definition);
  }
  if (exact !== undefined) {
    checkBoolean("schema.exact", exact);
  }
  if (
    beforeRegistry !== undefined &&
    (beforeRegistry?.type !== "Int64" || typeof beforeRegistry.encode !== "function")
  ) {
    throw optionError("schema.beforeRegistry", 'must have the type "Int64" and an "encode" function');
  }
  if (beforeRegistry?.decode !== undefined && typeof beforeRegistry.decode !== "function") {
    throw optionError("schema.beforeRegistry.decode", "must be a function");
  }
}

/** What a subscription needs of a schema. Any object with `decode` will do. */
export type PayloadDecoder<T> = Partial<
  Pick<Schema<never, T>, "subject" | "decode" | "decodeWith" | "definition" | "prepare" | "beforeRegistry" | "warning">
>;
