import type { Schemas } from "../../registry/schemas.ts";
import type { JsonOrigin } from "../../schema/avro/values.ts";
import { checkSubject, maxVersion, type Register, type Schema, type SchemaVersion } from "../../schema/schema.ts";
import { readDefinitionText } from "../input.ts";
import type { Values } from "../options.ts";
import { bundleIncludes, includeOption } from "../schema/includes.ts";
import { resolveLineKind } from "../schema-names.ts";
import { findSimilar } from "../suggestions.ts";
import { parseChoice, parseInteger, UsageError, unreadableFileError } from "../usage.ts";
import { lineSchemaFactories } from "./line-schema-factories.ts";
import { findRegisteredSchema } from "./registered-schema.ts";

/** The options that select the schema of the input lines. */
export const schemaOptions = {
  schema: {
    type: "string",
    value: "KIND:SUBJECT",
    help: "schema to validate and encode each line with, and its registry subject. KIND is one of:",
    forms: {
      "json:": "JSON, sent unchanged",
      "avro:": "Avro JSON or plain JSON, encoded as an Avro datum",
      "text:": "UTF-8 text",
      "bytes:": "arbitrary bytes",
      "int64:": "64-bit integer, sent as decimal text",
      "double:": "finite floating-point number, sent as decimal text",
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
    help: "encoding of Avro payloads; only datum, the default, can be sent",
  },
  "avro-decimals": {
    type: "string",
    value: "FORM",
    help: 'how to read a JSON string for an Avro decimal: as an amount such as "12.30", or as bytes, as in Avro JSON (default: string, or either in a dump)',
    choices: ["string", "bytes"],
  },
  strict: { type: "boolean", help: "reject lines with fields that are not in the Avro schema (default)" },
  "no-strict": { type: "boolean", help: "drop fields that are not in the Avro schema" },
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

/** The dependencies of {@link createLineSchema}. */
export interface SchemaContext {
  schemas: Pick<Schemas, "latest" | "get" | "subjects">;
  /** Prints a notice for the user. */
  log(text: string): void;
  /** Whether the lines were written by `danube-js consume --json`. */
  isDump?: boolean;
}

/** Creates the schema that encodes input lines. Returns `undefined` if `--schema` is not set. */
export async function createLineSchema(
  values: SchemaValues,
  { schemas, log, isDump = false }: SchemaContext,
): Promise<Schema<Uint8Array> | undefined> {
  const { schema: spec, "schema-file": file, "schema-version": version } = values;
  const { kind, subject } = spec === undefined ? { kind: "", subject: "" } : parseSchemaSpec(spec);
  checkOptionsApply(values, kind);
  if (values.strict && values["no-strict"]) {
    throw new UsageError("--strict and --no-strict are mutually exclusive");
  }
  const { "avro-encoding": encoding = "datum" } = values;
  if (encoding !== "datum") {
    throw new UsageError(
      "--avro-encoding must be datum, because Danube's tools read nothing else; upgrade the consumers first, which then read datums too, and then remove the option",
    );
  }
  const options = { version: parseVersion(version), register: parseRegister(values.register) };
  const definition =
    file === undefined ? undefined : bundleIncludes(kind, await readSchemaFile(file), file, values.include);
  if (spec === undefined) {
    return undefined;
  }
  const existing = await findRegisteredSchema(schemas, subject, options);
  const registered = existing === "new" ? undefined : existing;
  try {
    const schema = await lineSchemaFactories[kind]?.({
      subject,
      options,
      definition,
      strict: !values["no-strict"],
      origin: originOf(values["avro-decimals"], isDump),
      isDump,
      registered,
      log,
    });
    if (existing === "new") {
      const suggestion = findSimilar(subject, await listSubjects(schemas));
      const hint = suggestion === undefined ? "" : `; did you mean ${suggestion}?`;
      log(`subject ${subject} not found; registering it (pass --register none to prevent this)${hint}`);
    }
    return schema;
  } catch (error) {
    // Everything else has been validated, so a TypeError means that the definition is invalid.
    throw error instanceof TypeError
      ? new Error(`${file ?? `the definition of ${subject}`}: ${error.message}`, { cause: error })
      : error;
  }
}

/** A dump can have decimals in both forms, even if it was written with `--avro-decimals bytes`. */
function originOf(decimals: SchemaValues["avro-decimals"], isDump: boolean): JsonOrigin {
  if (isDump && decimals !== "string") {
    return "dump";
  }
  return decimals === "bytes" ? "avro" : "any";
}

/** Returns the names of all subjects, or an empty array if they cannot be listed. */
async function listSubjects(schemas: Pick<Schemas, "subjects">): Promise<string[]> {
  const summaries = await schemas.subjects().catch(() => []);
  return summaries.map(({ subject }) => subject);
}

function parseSchemaSpec(spec: string): { kind: string; subject: string } {
  const colonIndex = spec.indexOf(":");
  const kind = resolveLineKind(spec.slice(0, Math.max(0, colonIndex)));
  const subject = spec.slice(colonIndex + 1);
  if (!Object.hasOwn(lineSchemaFactories, kind)) {
    const choices = Object.keys(lineSchemaFactories).map((name) => `${name}:SUBJECT`);
    throw new UsageError(`--schema must be one of ${choices.join(", ")}`);
  }
  try {
    checkSubject(subject);
  } catch (error) {
    throw new UsageError(`--schema ${kind}: ${(error as Error).message}`);
  }
  return { kind, subject };
}

/** The schema kinds that each kind-specific option applies to. */
const kindsByOption: Readonly<Record<string, readonly string[]>> = {
  "schema-file": ["json", "avro"],
  "avro-encoding": ["avro"],
  "avro-decimals": ["avro"],
  strict: ["avro"],
  "no-strict": ["avro"],
};

/** Rejects options that do not apply to the schema kind, instead of silently ignoring them. */
function checkOptionsApply(values: SchemaValues, kind: string): void {
  for (const option of Object.keys(schemaOptions) as (keyof SchemaValues)[]) {
    const kinds = kindsByOption[option] ?? Object.keys(lineSchemaFactories);
    if (option !== "schema" && values[option] !== undefined && !kinds.includes(kind)) {
      throw new UsageError(`--${option} requires --schema ${kinds.map((name) => `${name}:SUBJECT`).join(" or ")}`);
    }
  }
}

function parseVersion(text: string | undefined): SchemaVersion | undefined {
  if (text === undefined || text === "latest") {
    return text;
  }
  const [, min, version] = /^(min:)?(.*)$/su.exec(text) ?? [];
  const number = parseInteger("schema-version", version, 1, maxVersion) as number;
  return min === undefined ? number : { min: number };
}

function parseRegister(text: string | undefined): Register | undefined {
  const mode = parseChoice("register", text, ["if-missing", "evolve", "none"]);
  return mode === "none" ? false : mode;
}

async function readSchemaFile(file: string): Promise<string> {
  if (file === "-") {
    throw new UsageError("--schema-file must be a file: standard input is reserved for messages");
  }
  try {
    return await readDefinitionText(file);
  } catch (error) {
    throw unreadableFileError("--schema-file", file, error, "schema file");
  }
}
