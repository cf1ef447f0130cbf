import type { Schemas } from "../../registry/schemas.ts";
import { checkSubject, maxVersion, type Register, type Schema, type SchemaVersion } from "../../schema/schema.ts";
import { readDefinitionText } from "../input.ts";
import type { Values } from "../options.ts";
import { includeOption, withOtherFiles } from "../schema/includes.ts";
import { lineKindNamed, protobufMessageOption } from "../schema-names.ts";
import { similar } from "../suggestions.ts";
import { oneOf, UsageError, unreadableFile, wholeNumber } from "../usage.ts";
import { lineKinds } from "./line-kinds.ts";
import { registered } from "./registered-schema.ts";

/** The options that select the schema of the input lines. */
export const schemaOptions = {
  schema: {
    type: "string",
    value: "KIND:SUBJECT",
    help: "schema to validate and encode each line with, and its registry subject. KIND is one of:",
    forms: {
      "json:": "JSON, sent unchanged",
      "avro:": "Avro JSON or plain JSON, encoded as Avro",
      "protobuf:": "JSON, encoded as Protobuf",
      "text:": "UTF-8 text",
      "bytes:": "arbitrary bytes",
      "int64:": "integer, encoded as 8 big-endian bytes (or as decimal text before Danube 0.6)",
      "double:": "floating-point number, encoded as 8 big-endian bytes",
    },
    heading: "Schemas",
  },
  "schema-file": {
    type: "string",
    value: "FILE",
    help: "schema definition used to validate and encode lines (default: the registered definition)",
  },
  include: includeOption as typeof includeOption,
  "avro-encoding": {
    type: "string",
    value: "ENCODING",
    help: "encoding of Avro payloads",
    forms: {
      container:
        "container file with an embedded schema, which any consumer can decode and brokers can validate (default)",
      datum: "compact binary encoding; consumers need the writer's schema to decode it",
      json: "Avro JSON encoding",
      "plain-json": "JSON without union wrappers",
    },
  },
  strict: {
    type: "boolean",
    help: "reject lines with fields that are not in the Avro schema (default: drop those fields)",
  },
  "protobuf-message": protobufMessageOption as typeof protobufMessageOption,
  "schema-version": {
    type: "string",
    value: "V",
    help: "schema version to use: a version number, latest, or min:N, which selects the latest version and requires it to be at least N (default: the newest version that matches --schema-file, otherwise latest)",
  },
  register: {
    type: "string",
    value: "WHEN",
    help: "when to register the schema",
    forms: {
      "if-missing": "register new subjects only (default)",
      evolve: "register new subjects and new versions",
      none: "never register a schema",
    },
  },
} as const;

type SchemaValues = Values<typeof schemaOptions>;

/** The dependencies of {@link lineSchema}. */
export interface SchemaContext {
  schemas: Pick<Schemas, "latest" | "get" | "subjects">;
  /** Prints a notice for the user. */
  say(text: string): void;
  /** Whether the lines were written by `danube consume --json`. */
  isDump?: boolean;
}

/** Creates the schema that encodes input lines. Returns `undefined` if `--schema` is not set. */
export async function lineSchema(
  given: SchemaValues,
  { schemas, say, isDump = false }: SchemaContext,
): Promise<Schema<Uint8Array> | undefined> {
  const { schema: spec, "schema-file": file, "schema-version": version, strict } = given;
  const { kind, subject } = spec === undefined ? { kind: "", subject: "" } : kindOf(spec);
  checkTogether(given, kind);
  const encoding = oneOf("avro-encoding", given["avro-encoding"], ["container", "datum", "json", "plain-json"]);
  const options = { version: versionOf(version), register: registerOf(given.register) };
  const definition = file === undefined ? undefined : await withOtherFiles(kind, await read(file), file, given.include);
  if (spec === undefined) {
    return undefined;
  }
  const existing = await registered(schemas, subject, options);
  const found = existing === "new" ? undefined : existing;
  try {
    const schema = await lineKinds[kind]?.({
      subject,
      options,
      definition,
      encoding,
      strict,
      isDump,
      message: given["protobuf-message"],
      found,
      say,
    });
    if (existing === "new") {
      const meant = similar(subject, await subjectsOf(schemas));
      const doubt = meant === undefined ? "" : `; did you mean ${meant}?`;
      say(`subject ${subject} not found; registering it (pass --register none to prevent this)${doubt}`);
    }
    return schema;
  } catch (error) {
    // Everything else has been validated, so a TypeError means that the definition is invalid.
    throw error instanceof TypeError
      ? new Error(`${file ?? `the definition of ${subject}`}: ${error.message}`, { cause: error })
      : error;
  }
}

/** Returns the names of all subjects, or an empty array if they cannot be listed. */
async function subjectsOf(schemas: Pick<Schemas, "subjects">): Promise<string[]> {
  const all = await schemas.subjects().catch(() => []);
  return all.map(({ subject }) => subject);
}

function kindOf(spec: string): { kind: string; subject: string } {
  const at = spec.indexOf(":");
  const kind = lineKindNamed(spec.slice(0, Math.max(0, at)));
  const subject = spec.slice(at + 1);
  if (!Object.hasOwn(lineKinds, kind)) {
    const known = Object.keys(lineKinds).map((name) => `${name}:SUBJECT`);
    throw new UsageError(`--schema must be one of ${known.join(", ")}`);
  }
  try {
    checkSubject(subject);
  } catch (error) {
    throw new UsageError(`--schema ${kind}: ${(error as Error).message}`);
  }
  return { kind, subject };
}

/** The schema kinds that each kind-specific option applies to. */
const fitting: Readonly<Record<string, readonly string[]>> = {
  "schema-file": ["json", "avro", "protobuf"],
  "avro-encoding": ["avro"],
  strict: ["avro"],
  "protobuf-message": ["protobuf"],
};

/** Rejects options that do not apply to the schema kind, instead of silently ignoring them. */
function checkTogether(given: SchemaValues, kind: string): void {
  for (const option of Object.keys(schemaOptions) as (keyof SchemaValues)[]) {
    const known = fitting[option] ?? Object.keys(lineKinds);
    if (option !== "schema" && given[option] !== undefined && !known.includes(kind)) {
      throw new UsageError(`--${option} requires --schema ${known.map((name) => `${name}:SUBJECT`).join(" or ")}`);
    }
  }
}

function versionOf(given: string | undefined): SchemaVersion | undefined {
  if (given === undefined || given === "latest") {
    return given;
  }
  const [, min, version] = /^(min:)?(.*)$/su.exec(given) ?? [];
  const number = wholeNumber("schema-version", version, 1, maxVersion) as number;
  return min === undefined ? number : { min: number };
}

function registerOf(given: string | undefined): Register | undefined {
  const when = oneOf("register", given, ["if-missing", "evolve", "none"]);
  return when === "none" ? false : when;
}

async function read(file: string): Promise<string> {
  if (file === "-") {
    throw new UsageError("--schema-file must be a file: standard input is reserved for messages");
  }
  try {
    return await readDefinitionText(file);
  } catch (error) {
    throw unreadableFile("--schema-file", file, error, "schema file");
  }
}
