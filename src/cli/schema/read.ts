import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema } from "../../registry/schemas.ts";
import { maxVersion } from "../../schema/schema.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { cliName } from "../invocation.ts";
import { print, printError, toJson, writeText } from "../output.ts";
import { formatTable, toSingleLine } from "../table.ts";
import { parseInteger } from "../usage.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// Read-only schema commands.

const outputHelp = `The definition is written unchanged to standard output, and its metadata to standard error. With --json, both are
written to standard output as one object.`;

export const latest: WithSummary<Command> = {
  summary: "print the latest definition of a subject",
  ...defineCommand({
    name: "schema latest",
    arguments: ["SUBJECT"],
    description: `Print the latest version of a subject.\n\n${outputHelp}`,
    options: registryOptions,
    async run(values, [subject = ""]) {
      printSchema(await withRegistry(values, (schemas) => schemas.latest(subject)), values.json);
      return 0;
    },
  }),
};

export const get: WithSummary<Command> = {
  summary: "print the definition of a specific version",
  ...defineCommand({
    name: "schema get",
    arguments: ["SUBJECT", "VERSION"],
    description: `Print a specific version of a subject.\n\n${outputHelp}`,
    options: registryOptions,
    async run(values, [subject = "", versionArg]) {
      const version = parseInteger("VERSION", versionArg, 1, maxVersion);
      const schema = await withRegistry(values, async (schemas) => {
        // Versions are fetched by schema ID, which the latest version provides.
        const newest = await schemas.latest(subject);
        return schemas.get(newest.schemaId, version).catch((cause: unknown) => {
          throw isDanubeError(cause) && cause.code === "SCHEMA_NOT_FOUND"
            ? new DanubeError(
                cause.code,
                `version ${version} of ${subject} not found; the latest is ${newest.version}`,
                {
                  cause,
                },
              )
            : cause;
        });
      });
      printSchema(schema, values.json);
      return 0;
    },
  }),
};

export const versions: WithSummary<Command> = {
  summary: "list the versions of a subject",
  ...defineCommand({
    name: "schema versions",
    arguments: ["SUBJECT"],
    description: "List all versions of a subject, oldest first.",
    options: registryOptions,
    async run(values, [subject = ""]) {
      const summaries = await withRegistry(values, (schemas) => schemas.versions(subject));
      const rows = summaries.map(({ version, createdAtMs, createdBy, fingerprint, description }) => [
        String(version),
        formatTime(createdAtMs),
        createdBy,
        fingerprint,
        description,
      ]);
      const headings = ["VERSION", "REGISTERED", "BY", "FINGERPRINT", "DESCRIPTION"];
      print(values.json ? toJson(summaries) : formatTable(headings, rows));
      return 0;
    },
  }),
};

export const subjects: WithSummary<Command> = {
  summary: "list subjects",
  ...defineCommand({
    name: "schema subjects",
    description: "List all subjects in the registry, sorted by name.",
    options: registryOptions,
    async run(values) {
      const summaries = await withRegistry(values, (schemas) => schemas.subjects());
      const rows = summaries.map(({ subject, type, latestVersion, compatibility, schemaId, tags }) => [
        subject,
        type,
        String(latestVersion),
        compatibility,
        String(schemaId),
        tags.join(", "),
      ]);
      const headings = ["SUBJECT", "TYPE", "LATEST", "COMPATIBILITY", "SCHEMA ID", "TAGS"];
      print(values.json ? toJson(summaries) : formatTable(headings, rows));
      return 0;
    },
  }),
};

export const topic: WithSummary<Command> = {
  summary: "print the schema definition of a topic",
  ...defineCommand({
    name: "schema topic",
    arguments: ["TOPIC"],
    description: `Print the schema of a topic: the latest version of its subject.
Use \`danube-js schema policy\` to see how the broker handles messages without that schema.

${outputHelp}`,
    options: registryOptions,
    async run(values, [name = ""]) {
      const schema = await withRegistry(values, (schemas) => schemas.ofTopic(name));
      if (!schema) {
        throw new DanubeError("SCHEMA_NOT_FOUND", `${name} has no schema; attach one with ${cliName} schema attach`);
      }
      if (values.json) {
        print(toJson(schema));
        return 0;
      }
      printError(toSingleLine(`${schema.subject}: ${schema.type}`));
      writeText(schema.definition);
      return 0;
    },
  }),
};

function printSchema(schema: RegisteredSchema, asJson: boolean | undefined): void {
  if (asJson) {
    print(toJson(schema));
    return;
  }
  const { subject, version, type, schemaId, compatibility, createdAtMs, createdBy, description, tags } = schema;
  const lines = [
    `${subject}: version ${version}, ${type}, schema id ${schemaId}, compatibility ${compatibility}`,
    `registered ${formatTime(createdAtMs)} by ${createdBy}`,
    ...(description ? [description] : []),
    ...(tags.length > 0 ? [`tags: ${tags.join(", ")}`] : []),
  ];
  printError(lines.map(toSingleLine).join("\n"));
  writeText(schema.definition);
}

/** Formats a timestamp as ISO 8601 without milliseconds, because brokers store whole seconds. */
function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}
