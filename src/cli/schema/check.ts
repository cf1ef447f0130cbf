import { DanubeError, isDanubeError } from "../../errors.ts";
import type { Compatibility, RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import { type Command, command, type Listed } from "../command.ts";
import { print, printError, toJson } from "../output.ts";
import { plain } from "../table.ts";
import { type Given, readDefinition, typeOption } from "./definition.ts";
import { compare } from "./evolution/compare.ts";
import { registryOptions, withRegistry } from "./registry.ts";

export const modes: readonly Compatibility[] = ["none", "backward", "forward", "full"];

export const check: Listed<Command> = {
  summary: "check whether a definition is compatible with a subject",
  ...command({
    name: "schema check",
    arguments: ["SUBJECT", "[FILE|-]"],
    about: `Check whether a subject would accept a definition as its next version. The definition is read from a file or standard input. Exits with
status 0 if the definition is compatible; otherwise prints the reasons and exits with status 1.

Brokers check only against the latest version. They compare only the top level of a JSON Schema and the field names of an Avro schema, and
do not compare Protobuf schemas. This command reports incompatibilities that brokers miss on standard error.

  danube schema check orders-value next.schema.json --type json --strict`,
    options: {
      ...typeOption,
      compatibility: {
        type: "string",
        value: "MODE",
        help: "compatibility mode (default: the subject's mode)",
        choices: modes,
      },
      strict: { type: "boolean", help: "also exit with status 1 for incompatibilities that brokers do not detect" },
      ...registryOptions,
    },
    async run(values, [subject = "", file]) {
      const { compatibility, strict } = values;
      const given = await readDefinition(file, values.type, values.include);
      const { compatible, errors, warnings } = await withRegistry(values, async (schemas) => {
        const { compatible, errors } = await schemas.check(subject, { ...given, compatibility });
        return compatible
          ? { compatible, errors, warnings: await faultsOf(schemas, subject, given, compatibility) }
          : { compatible, errors: await explained(errors, schemas, subject, given, compatibility), warnings: [] };
      });
      const lines = (texts: readonly string[]) => texts.map((text) => `\n  ${plain(text)}`).join("");
      print(
        values.json
          ? toJson({ subject, compatible, errors, ...(warnings.length > 0 && { warnings }) })
          : `${subject}: ${compatible ? "" : "not "}compatible${lines(errors)}`,
      );
      if (warnings.length > 0 && !values.json) {
        printError(`danube: the broker's check does not cover these possible incompatibilities:${lines(warnings)}`);
      }
      return compatible && !(strict && warnings.length > 0) ? 0 : 1;
    },
  }),
};

/** Appends reasons to Avro errors, because brokers do not report which fields are incompatible. */
async function explained(
  errors: readonly string[],
  schemas: Schemas,
  subject: string,
  given: Given,
  mode?: Compatibility,
): Promise<string[]> {
  const reasons = given.type === "avro" ? await faultsOf(schemas, subject, given, mode) : [];
  return reasons.length > 0 ? errors.map((error) => `${error} (${reasons.join("; ")})`) : [...errors];
}

async function faultsOf(schemas: Schemas, subject: string, given: Given, mode?: Compatibility): Promise<string[]> {
  if (given.definition === "") {
    return [];
  }
  const latest = await schemas.latest(subject);
  return compare(given, await versionsOf(schemas, latest), mode ?? latest.compatibility);
}

/** Fetches all versions of a subject, oldest first. Returns only the latest version if lookups by ID are denied. */
async function versionsOf(schemas: Schemas, latest: RegisteredSchema): Promise<RegisteredSchema[]> {
  try {
    const others = (await schemas.versions(latest.subject)).filter(({ version }) => version !== latest.version);
    const found = await Promise.all(others.map(({ version }) => schemas.get(latest.schemaId, version)));
    return [...found, latest];
  } catch (error) {
    if (isDanubeError(error) && error.code === "PERMISSION_DENIED") {
      return [latest];
    }
    throw error;
  }
}

/** Adds the reasons for an Avro incompatibility to a registration error. Returns other errors unchanged. */
export async function explainedError(
  error: unknown,
  schemas: Schemas,
  subject: string,
  given: Given,
): Promise<unknown> {
  if (!isDanubeError(error) || error.code !== "SCHEMA_INCOMPATIBLE") {
    return error;
  }
  const [message = error.message] = await explained([error.message], schemas, subject, given);
  return new DanubeError(error.code, message, { cause: error });
}
