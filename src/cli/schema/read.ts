import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema } from "../../registry/schemas.ts";
import { maxVersion } from "../../schema/schema.ts";
import { self } from "../called.ts";
import { type Command, command, type Listed } from "../command.ts";
import { print, printError, toJson, writeText } from "../output.ts";
import { plain, table } from "../table.ts";
import { wholeNumber } from "../usage.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// The commands that only look.

const aboutOutput = `The definition goes to standard output, as it was registered, and what else is known to standard error; with --json all
of it to standard output, as one object.`;

export const latest: Listed<Command> = {
  summary: "the newest version of a subject: its definition",
  ...command({
    name: "schema latest",
    arguments: ["SUBJECT"],
    about: `The newest version of a subject.\n\n${aboutOutput}`,
    options: registryOptions,
    async run(values, [subject = ""]) {
      show(await withRegistry(values, (schemas) => schemas.latest(subject)), values.json);
      return 0;
    },
  }),
};

export const get: Listed<Command> = {
  summary: "a version of a subject: its definition",
  ...command({
    name: "schema get",
    arguments: ["SUBJECT", "VERSION"],
    about: `A version of a subject, by its number.\n\n${aboutOutput}`,
    options: registryOptions,
    async run(values, [subject = "", given]) {
      const version = wholeNumber("VERSION", given, 1, maxVersion);
      const found = await withRegistry(values, async (schemas) => {
        // Versions are asked for by the number of their subject, which its newest version tells.
        const newest = await schemas.latest(subject);
        return schemas.get(newest.schemaId, version).catch((cause: unknown) => {
          throw isDanubeError(cause) && cause.code === "SCHEMA_NOT_FOUND"
            ? new DanubeError(cause.code, `${subject} has no version ${version}; its latest is ${newest.version}`, {
                cause,
              })
            : cause;
        });
      });
      show(found, values.json);
      return 0;
    },
  }),
};

export const versions: Listed<Command> = {
  summary: "all versions of a subject",
  ...command({
    name: "schema versions",
    arguments: ["SUBJECT"],
    about: "All versions of a subject, oldest first.",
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
  summary: "all subjects",
  ...command({
    name: "schema subjects",
    about: "All subjects of the registry, by name.",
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
  summary: "the schema of a topic: its definition",
  ...command({
    name: "schema topic",
    arguments: ["TOPIC"],
    about: `The schema of a topic: that of its subject in the registry, or the one that a broker before 0.6 keeps with it.
\`danube schema policy\` tells what the broker does with messages that do not have it.

${aboutOutput}`,
    options: registryOptions,
    async run(values, [name = ""]) {
      const found = await withRegistry(values, (schemas) => schemas.ofTopic(name));
      if (!found) {
        throw new DanubeError("SCHEMA_NOT_FOUND", `${name} has no schema; ${self} schema attach gives it one`);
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

/** To the second, which is what brokers keep. */
function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}
