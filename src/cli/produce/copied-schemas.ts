import { DanubeError, isDanubeError } from "../../errors.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import { fetchVersions } from "../../registry/compare-versions.ts";
import { isSameVersion } from "../../registry/definition-match.ts";
import type { Registration, Schemas } from "../../registry/schemas.ts";
import type { DumpedSchema } from "../consume/dump-schemas.ts";
import { cliName } from "../invocation.ts";

/**
 * Returns this cluster's version number for a schema from `consume --json` output. If the version is missing,
 * registers its earlier versions and then the version itself.
 *
 * A copied subject gets the source cluster's compatibility mode.
 */
export async function copyVersion(
  schemas: Schemas,
  schema: DumpedSchema,
  log: (text: string) => void,
): Promise<number> {
  const { subject, fingerprint, definition, earlier, compatibility } = schema;
  const existing = await schemas.versions(subject).catch((error) => {
    if (definition !== undefined && isDanubeError(error) && error.code === "SCHEMA_NOT_FOUND") {
      return [];
    }
    throw error;
  });
  const versionOf = (target: string) => existing.find((entry) => entry.fingerprint === target)?.version;
  const existingVersion = versionOf(fingerprint);
  if (existingVersion !== undefined) {
    return existingVersion;
  }
  if (definition === undefined) {
    const message = `the schema version of this message was not found in subject ${subject}; include the first line that uses this version, which contains the definition`;
    throw new DanubeError("SCHEMA_NOT_FOUND", message);
  }
  const sameVersion = existing.length > 0 ? await findSameVersion(schemas, subject, definition) : undefined;
  if (sameVersion !== undefined) {
    return sameVersion;
  }

  const history = earlier ?? [];
  const missing = history.slice(history.findLastIndex((entry) => versionOf(entry.fingerprint) !== undefined) + 1);
  const definitions = [...missing.map((entry) => entry.definition), definition];
  let registered = await register(schemas, schema, definitions[0] as string);
  if (existing.length === 0 && compatibility !== undefined && compatibility !== "backward") {
    await schemas.setCompatibility(subject, compatibility).catch(() => {
      const command = shellCommand(`${cliName} schema compatibility`, [subject, compatibility]);
      log(`cannot set the compatibility mode of ${subject}; run ${command}`);
    });
  }
  for (const next of definitions.slice(1)) {
    registered = await register(schemas, schema, next);
  }

  const latest = existing.reduce((last, entry) => (last && last.version > entry.version ? last : entry), existing[0]);
  if (latest && registered.isNewVersion && !history.some((entry) => entry.fingerprint === latest.fingerprint)) {
    const command = shellCommand(`${cliName} schema versions`, [subject]);
    log(
      `version ${registered.version} is now the latest version of ${subject}, but may predate version ${latest.version}; check with ${command}`,
    );
  }
  return registered.version;
}

/** An outline changes the fingerprint, and only one of the two clusters may have it. */
async function findSameVersion(schemas: Schemas, subject: string, definition: string): Promise<number | undefined> {
  const versions = await fetchVersions(schemas, await schemas.latest(subject));
  return versions.findLast((known) => isSameVersion(known.definition, definition))?.version;
}

function register(
  schemas: Schemas,
  { subject, type, compatibility }: DumpedSchema,
  definition: string,
): Promise<Registration> {
  return schemas.register(subject, { type, definition }).catch((cause) => {
    if (!isDanubeError(cause) || cause.code !== "SCHEMA_INCOMPATIBLE") {
      throw cause;
    }
    const source = compatibility ? `the compatibility mode in the source cluster is ${compatibility}; ` : "";
    const command = shellCommand(`${cliName} schema compatibility`, [subject, "none"]);
    const hint = `${source}run \`${command}\` to accept any version`;
    throw new DanubeError(cause.code, `${cause.message}; ${hint}`, { cause });
  });
}
