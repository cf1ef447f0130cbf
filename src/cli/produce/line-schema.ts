import type { Schemas } from "../../registry/schemas.ts";
import { checkSubject, maxVersion, type Register, type Schema, type SchemaVersion } from "../../schema/schema.ts";
import { readDefinitionText } from "../input.ts";
import type { Values } from "../options.ts";
import { includeOption, withOtherFiles } from "../schema/several-files.ts";
import { lineKindNamed, protobufMessageOption } from "../schema-names.ts";
import { similar } from "../similar.ts";
import { oneOf, UsageError, wholeNumber } from "../usage.ts";
import { lineKinds } from "./line-kinds.ts";
import { registered } from "./registered.ts";

/** The options that say what the lines are. */
export const schemaOptions = {
  schema: {
    type: "string",
    value: "KIND:SUBJECT",
    help: "what the lines are, and the subject in the registry that the messages are marked with; a line that is something else fails. KIND is one of",
    forms: {
      "json:": "JSON, sent as it is written",
      "avro:": "JSON, Avro's own or any other, sent as Avro",
      "protobuf:": "JSON, sent as Protobuf",
      "text:": "UTF-8",
      "bytes:": "anything",
      "int64:": "a whole number, sent as 8 bytes, the highest first (before 0.6: digits)",
      "double:": "a number, sent in the same way",
    },
    heading: "Schemas",
  },
  "schema-file": {
    type: "string",
    value: "FILE",
    help: "the definition by which lines are validated and encoded (default: what the registry has)",
  },
  include: includeOption as typeof includeOption,
  "avro-encoding": {
    type: "string",
    value: "ENCODING",
    help: "what avro is sent as",
    forms: {
      container: "with its schema, so that everybody can read it, and brokers can validate it (default)",
      datum: "smaller; readers need the same schema",
      json: "Avro's own JSON",
      "plain-json": "JSON without union wrappers",
    },
  },
  strict: {
    type: "boolean",
    help: "refuse a line with a field that the Avro schema has not (default: leave the field out)",
  },
  "protobuf-message": protobufMessageOption as typeof protobufMessageOption,
  "schema-version": {
    type: "string",
    value: "V",
    help: "latest, a number, or min:N for the latest, which must be N or newer (default: the newest with the definition of --schema-file, or the latest)",
  },
  register: {
    type: "string",
    value: "WHEN",
    help: "what may be registered",
    forms: {
      "if-missing": "a subject that is new (default)",
      evolve: "also a new version of one",
      none: "nothing",
    },
  },
} as const;

type SchemaValues = Values<typeof schemaOptions>;

/** What the schema of lines needs to know of the world. */
export interface SchemaContext {
  schemas: Pick<Schemas, "latest" | "get" | "subjects">;
  /** Tells people something. */
  say(text: string): void;
  /** Whether the lines were written by `danube consume --json`. */
  isDump?: boolean;
}

/** Of lines, as the options want it; `undefined` where they want none. */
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
      const doubt = meant === undefined ? "" : `; is ${meant} meant?`;
      say(`the registry has no subject ${subject} yet, so it is registered (--register none refuses new ones)${doubt}`);
    }
    return schema;
  } catch (error) {
    // Everything but the definition is checked by now.
    throw error instanceof TypeError
      ? new Error(`${file ?? `the definition of ${subject}`}: ${error.message}`, { cause: error })
      : error;
  }
}

/** The names that there are, as far as they may be seen. */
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
    throw new UsageError(`--schema must be one of ${known.join(", ")}, not ${JSON.stringify(spec)}`);
  }
  try {
    checkSubject(subject);
  } catch (error) {
    throw new UsageError(`--schema ${kind}: ${(error as Error).message}`);
  }
  return { kind, subject };
}

/** What only some schemas have. */
const fitting: Readonly<Record<string, readonly string[]>> = {
  "schema-file": ["json", "avro", "protobuf"],
  "avro-encoding": ["avro"],
  strict: ["avro"],
  "protobuf-message": ["protobuf"],
};

/** An option that has nothing to do with the rest would be left out in silence. */
function checkTogether(given: SchemaValues, kind: string): void {
  for (const option of Object.keys(schemaOptions) as (keyof SchemaValues)[]) {
    const known = fitting[option] ?? Object.keys(lineKinds);
    if (option !== "schema" && given[option] !== undefined && !known.includes(kind)) {
      throw new UsageError(`--${option} needs --schema ${known.map((name) => `${name}:SUBJECT`).join(" or ")}`);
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
    throw new UsageError("--schema-file must be a file: standard input has the lines");
  }
  try {
    return await readDefinitionText(file);
  } catch (error) {
    throw new UsageError(`--schema-file: ${(error as Error).message}`);
  }
}
