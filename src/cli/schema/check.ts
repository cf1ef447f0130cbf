import { DanubeError, isDanubeError } from "../../errors.ts";
import { fetchVersions } from "../../registry/compare-versions.ts";
import type { Compatibility, Schemas } from "../../registry/schemas.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { print, printError, toJson } from "../output.ts";
import { toSingleLine } from "../table.ts";
import { readDefinition, type SchemaInput, typeOption } from "./definition.ts";
import { compare } from "./evolution/compare.ts";
import { registryOptions, withRegistry } from "./registry.ts";

export const modes: readonly Compatibility[] = ["none", "backward", "forward", "full"];

export const check: WithSummary<Command> = {
  summary: "check whether a definition is compatible with a subject",
  ...defineCommand({
    name: "schema check",
    arguments: ["SUBJECT", "[FILE|-]"],
    description: `Check whether a subject would accept a definition as its next version. The definition is read from a file or standard input. Exits with
status 0 if the definition is compatible; otherwise prints the reasons and exits with status 1.

Brokers check only against the latest version. They compare only the top level of a JSON Schema and the field names of an Avro schema, and
do not compare Protobuf schemas. This command reports incompatibilities that brokers miss on standard error.

  danube schema check basket-value next.schema.json --type json --strict`,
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
      const candidate = await readDefinition(file, values.type, values.include);
      const { compatible, errors, warnings } = await withRegistry(values, async (schemas) => {
        const { type, definition } = candidate;
        const { compatible, errors } = await schemas.check(subject, { type, definition, compatibility });
        return compatible
          ? { compatible, errors, warnings: await findIncompatibilities(schemas, subject, candidate, compatibility) }
          : {
              compatible,
              errors: await explainErrors(errors, schemas, subject, candidate, compatibility),
              warnings: [],
            };
      });
      const formatList = (texts: readonly string[]) => texts.map((text) => `\n  ${toSingleLine(text)}`).join("");
      print(
        values.json
          ? toJson({ subject, compatible, errors, ...(warnings.length > 0 && { warnings }) })
          : `${subject}: ${compatible ? "" : "not "}compatible${formatList(errors)}`,
      );
      if (warnings.length > 0 && !values.json) {
        printError(
          `danube: the broker's check does not cover these possible incompatibilities:${formatList(warnings)}`,
        );
      }
      return compatible && !(strict && warnings.length > 0) ? 0 : 1;
    },
  }),
};

/** Appends reasons to Avro errors, because brokers do not report which fields are incompatible. */
async function explainErrors(
  errors: readonly string[],
  schemas: Schemas,
  subject: string,
  candidate: SchemaInput,
  mode?: Compatibility,
): Promise<string[]> {
  const reasons = candidate.type === "avro" ? await findIncompatibilities(schemas, subject, candidate, mode) : [];
  return reasons.length > 0 ? errors.map((error) => `${error} (${reasons.join("; ")})`) : [...errors];
}

async function findIncompatibilities(
  schemas: Schemas,
  subject: string,
  candidate: SchemaInput,
  mode?: Compatibility,
): Promise<string[]> {
  if (candidate.definition === "") {
    return [];
  }
  const latest = await schemas.latest(subject);
  const { type, definition, comparable = definition } = candidate;
  // Brokers accept every Protobuf change, so an old break of one field would fail each later check.
  const baseline = type === "protobuf" ? latest : undefined;
  return compare(
    { type, definition: comparable },
    await fetchVersions(schemas, latest),
    mode ?? latest.compatibility,
    baseline,
  );
}

/** Adds the reasons for an Avro incompatibility to a registration error. Returns other errors unchanged. */
export async function explainRegistrationError(
  error: unknown,
  schemas: Schemas,
  subject: string,
  candidate: SchemaInput,
): Promise<unknown> {
  if (!isDanubeError(error) || error.code !== "SCHEMA_INCOMPATIBLE") {
    return error;
  }
  const [message = error.message] = await explainErrors([error.message], schemas, subject, candidate);
  return new DanubeError(error.code, message, { cause: error });
}
