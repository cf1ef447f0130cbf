import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema } from "../../registry/schemas.ts";
import { maxVersion } from "../../schema/schema.ts";
import { type Command, command, type Listed } from "../command.ts";
import { self } from "../invocation.ts";
import { print, printError, toJson, writeText } from "../output.ts";
import { plain, table } from "../table.ts";
import { wholeNumber } from "../usage.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// Read-only schema commands.

const aboutOutput = `The definition is written unchanged to standard output, and its metadata to standard error. With --json, both are
written to standard output as one object.`;

export const latest: Listed<Command> = {
  summary: "print the latest definition of a subject",
  ...command({
    name: "schema latest",
    arguments: ["SUBJECT"],
    about: `Print the latest version of a subject.\n\n${aboutOutput}`,
    options: registryOptions,
    async run(values, [subject = ""]) {
      show(await withRegistry(values, (schemas) => schemas.latest(subject)), values.json);
      return 0;
    },
  }),
};

export const get: Listed<Command> = {
  summary: "print the definition of a specific version",
  ...command({
    name: "schema get",
    arguments: ["SUBJECT", "VERSION"],
    about: `Print a specific version of a subject.\n\n${aboutOutput}`,
    options: registryOptions,
    async run(values, [subject = "", given]) {
      const version = wholeNumber("VERSION", given, 1, maxVersion);
      const found = await withRegistry(values, async (schemas) => {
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
      show(found, values.json);
      return 0;
    },
  }),
};

export const versions: Listed<Command> = {
  summary: "list the versions of a subject",
  ...command({
    name: "schema versions",
    arguments: ["SUBJECT"],
    about: "List all versions of a subject, oldest first.",
    options: registryOptions,
    async run(values, [subject = ""]) {
      const found = await withRegistry(values, (schemas) => schemas.versions(subject));
      const rows = found.map(({ version, createdAtMs, createdBy, fingerprint, description }) => [
        String(version),
        timeOf(createdAtMs),
        createdBy,
        fingerprint,
        description,
      ]);
      const headings = ["VERSION", "REGISTERED", "BY", "FINGERPRINT", "DESCRIPTION"];
      print(values.json ? toJson(found) : table(headings, rows));
      return 0;
    },
  }),
};

export const subjects: Listed<Command> = {
  summary: "list subjects",
  ...command({
    name: "schema subjects",
    about: "List all subjects in the registry, sorted by name.",
    options: registryOptions,
    async run(values) {
      const found = await withRegistry(values, (schemas) => schemas.subjects());
      const rows = found.map(({ subject, type, latestVersion, compatibility, schemaId, tags }) => [
        subject,
        type,
        String(latestVersion),
        compatibility,
        String(schemaId),
        tags.join(", "),
      ]);
      const headings = ["SUBJECT", "TYPE", "LATEST", "COMPATIBILITY", "SCHEMA ID", "TAGS"];
      print(values.json ? toJson(found) : table(headings, rows));
      return 0;
    },
  }),
};

export const topic: Listed<Command> = {
  summary: "print the schema definition of a topic",
  ...command({
    name: "schema topic",
    arguments: ["TOPIC"],
    about: `Print the schema of a topic: the latest version of its subject or, before Danube 0.6, the schema stored with the topic.
Use \`danube schema policy\` to see how the broker handles messages without that schema.

${aboutOutput}`,
    options: registryOptions,
    async run(values, [name = ""]) {
      const found = await withRegistry(values, (schemas) => schemas.ofTopic(name));
      if (!found) {
        throw new DanubeError("SCHEMA_NOT_FOUND", `${name} has no schema; attach one with ${self} schema attach`);
      }
      if (values.json) {
        print(toJson(found));
        return 0;
      }
      printError(plain(`${found.subject}: ${found.type}`));
      writeText(found.definition);
      return 0;
    },
  }),
};

function show(schema: RegisteredSchema, asJson: boolean | undefined): void {
  if (asJson) {
    print(toJson(schema));
    return;
  }
  const { subject, version, type, schemaId, compatibility, createdAtMs, createdBy, description, tags } = schema;
  const lines = [
    `${subject}: version ${version}, ${type}, schema id ${schemaId}, compatibility ${compatibility}`,
    `registered ${timeOf(createdAtMs)} by ${createdBy}`,
    ...(description ? [description] : []),
    ...(tags.length > 0 ? [`tags: ${tags.join(", ")}`] : []),
  ];
  printError(lines.map(plain).join("\n"));
  writeText(schema.definition);
}

/** Formats a timestamp as ISO 8601 without milliseconds, because brokers store whole seconds. */
function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}
