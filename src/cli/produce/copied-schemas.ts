import { DanubeError, isDanubeError } from "../../errors.ts";
import type { Registration, Schemas } from "../../registry/schemas.ts";
import type { SchemaOfLine } from "../consume/line-schemas.ts";
import { self } from "../invocation.ts";

/**
 * Returns this cluster's version number for a schema from `consume --json` output. If the version is missing,
 * registers its earlier versions and then the version itself.
 */
export async function copyVersion(
  schemas: Schemas,
  schema: SchemaOfLine,
  say: (text: string) => void,
): Promise<number> {
  const { subject, fingerprint, definition, earlier, compatibility } = schema;
  const existing = await schemas.versions(subject).catch((error) => {
    if (definition !== undefined && isDanubeError(error) && error.code === "SCHEMA_NOT_FOUND") {
      return [];
    }
    throw error;
  });
  const versionOf = (wanted: string) => existing.find((one) => one.fingerprint === wanted)?.version;
  const known = versionOf(fingerprint);
  if (known !== undefined) {
    return known;
  }
  if (definition === undefined) {
    const message = `the schema version of this message was not found in subject ${subject}; include the first line that uses this version, which contains the definition`;
    throw new DanubeError("SCHEMA_NOT_FOUND", message);
  }

  const history = earlier ?? [];
  const missing = history.slice(history.findLastIndex((one) => versionOf(one.fingerprint) !== undefined) + 1);
  const definitions = [...missing.map((one) => one.definition), definition];
  let registered = await register(schemas, schema, definitions[0] as string);
  if (existing.length === 0 && compatibility !== undefined && compatibility !== "backward") {
    await schemas.setCompatibility(subject, compatibility).catch(() => {
      say(
        `cannot set the compatibility mode of ${subject}; run ${self} schema compatibility ${subject} ${compatibility}`,
      );
    });
  }
  for (const next of definitions.slice(1)) {
    registered = await register(schemas, schema, next);
  }

  const latest = existing.reduce((last, one) => (last && last.version > one.version ? last : one), existing[0]);
  if (latest && registered.isNewVersion && !history.some((one) => one.fingerprint === latest.fingerprint)) {
    say(
      `version ${registered.version} is now the latest version of ${subject}, but may predate version ${latest.version}; check with ${self} schema versions ${subject}`,
    );
  }
  return registered.version;
}

function register(
  schemas: Schemas,
  { subject, type, compatibility }: SchemaOfLine,
  definition: string,
): Promise<Registration> {
  return schemas.register(subject, { type, definition }).catch((cause) => {
    if (!isDanubeError(cause) || cause.code !== "SCHEMA_INCOMPATIBLE") {
      throw cause;
    }
    const source = compatibility ? `the compatibility mode in the source cluster is ${compatibility}; ` : "";
    const fix = `${source}run \`${self} schema compatibility ${subject} none\` to accept any version`;
    throw new DanubeError(cause.code, `${cause.message}; ${fix}`, { cause });
  });
}
