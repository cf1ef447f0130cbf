import { DanubeError } from "../../errors.ts";
import type { Schemas } from "../../registry/schemas.ts";
import { maxVersion } from "../../schema/schema.ts";
import { type Command, command, type Listed } from "../command.ts";
import { confirmOptions, isConfirmed } from "../confirm.ts";
import { print, printError, toJson } from "../output.ts";
import { oneOf, wholeNumber } from "../usage.ts";
import { explainedError, modes } from "./check.ts";
import { readDefinition, typeOption } from "./definition.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// The commands that change a subject.

export const register: Listed<Command> = {
  summary: "register a definition: a new subject, or a new version of one",
  ...command({
    name: "schema register",
    arguments: ["SUBJECT", "[FILE|-]"],
    about: `Registers the definition in a file, or on standard input: as version 1 of a new subject, as the next version of one that does not have
it yet, or not at all. \`danube schema check\` tells before what speaks against it.

  danube schema register orders-value order.schema.json --type json
  danube schema register payments-value payment.avsc`,
    options: {
      ...typeOption,
      description: { type: "string", value: "TEXT", help: "for people" },
      "created-by": { type: "string", value: "NAME", help: "who registers it (default: danube-js)" },
      tag: { type: "string", multiple: true, value: "TAG", help: "for people; may be repeated" },
      ...registryOptions,
    },
    async run(values, [subject = "", file]) {
      const given = await readDefinition(file, values.type, values.include);
      const options = {
        ...given,
        description: values.description,
        createdBy: values["created-by"],
        tags: values.tag,
      };
      const { schemaId, version, isNewVersion, fingerprint, isDeleted } = await withRegistry(
        values,
        async (schemas) => {
          try {
            const registration = await schemas.register(subject, options);
            return { ...registration, isDeleted: !(await hasVersion(schemas, subject, registration.version)) };
          } catch (error) {
            throw await explainedError(error, schemas, subject, given);
          }
        },
      );
      print(
        values.json
          ? toJson({ subject, schemaId, version, isNewVersion, fingerprint })
          : `${subject}: version ${version} (${isNewVersion ? "new" : "had it already"}), schema id ${schemaId}`,
      );
      if (isDeleted) {
        printError(
          `danube: version ${version} was deleted, and brokers do not bring it back. With any change, as of a description in it, the definition is a new version.`,
        );
      }
      return 0;
    },
  }),
};

export const compatibility: Listed<Command> = {
  summary: "which new versions a subject takes; sets it, too",
  ...command({
    name: "schema compatibility",
    arguments: ["SUBJECT", "[MODE]"],
    about: `Says which new versions a subject takes, or sets it. MODE is one of

  backward   it reads what the one before it wrote (default of new subjects)
  forward    the version before reads what a new one writes
  full       both
  none       any`,
    options: registryOptions,
    async run(values, [subject = "", given]) {
      const mode = oneOf("MODE", given, modes);
      const is = await withRegistry(values, async (schemas) => {
        if (mode === undefined) {
          return (await schemas.latest(subject)).compatibility;
        }
        await schemas.setCompatibility(subject, mode);
        return mode;
      });
      print(values.json ? toJson({ subject, compatibility: is }) : `${subject}: ${is}`);
      return 0;
    },
  }),
};

export const remove: Listed<Command> = {
  summary: "delete a version of a subject",
  ...command({
    name: "schema delete",
    arguments: ["SUBJECT", "VERSION"],
    about: `Deletes a version of a subject, for good. Messages that carry it stay; consumers that need its definition to read them, as those of Avro
without a container, fail then.

Brokers up to 0.15.1 still give a deleted version as the latest, and do not register the same definition again.`,
    options: { ...confirmOptions, ...registryOptions },
    async run(values, [subject = "", given]) {
      const version = wholeNumber("VERSION", given, 1, maxVersion) as number;
      const isDone = await withRegistry(values, async (schemas) => {
        const versions = (await schemas.versions(subject)).map((one) => one.version);
        if (!versions.includes(version)) {
          const has = versions.length > 0 ? versions.join(", ") : "none";
          throw new DanubeError("SCHEMA_NOT_FOUND", `${subject} has no version ${version}; it has ${has}`);
        }
        if (!(await isConfirmed(`This deletes version ${version} of ${subject}, for good`, values))) {
          return false;
        }
        await schemas.delete(subject, version);
        return true;
      });
      if (isDone) {
        print(values.json ? toJson({ subject, version, deleted: true }) : `${subject}: version ${version} deleted`);
      }
      return isDone ? 0 : 1;
    },
  }),
};

/** What cannot be asked for is taken to be there. */
async function hasVersion(schemas: Schemas, subject: string, version: number): Promise<boolean> {
  const versions = await schemas.versions(subject).catch(() => undefined);
  return versions?.some((one) => one.version === version) ?? true;
}
