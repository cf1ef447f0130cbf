import { DanubeError, isDanubeError } from "../errors.ts";
import { isSameDefinition } from "../schema/definitions.ts";
import { fingerprintOf } from "../schema/fingerprint.ts";
import { ignoringGeneratorQuirks } from "../schema/json/generator-quirks.ts";
import { type Comparator, compareVersions, fetchVersions } from "./compare-versions.ts";
import { describeOverride } from "./errors.ts";
import type { Definition } from "./registry.ts";
import type { RegisteredSchema, Schemas } from "./schemas.ts";

/**
 * Rejects with `SCHEMA_INCOMPATIBLE` if a definition would break the compatibility mode of its subject. Writes nothing.
 *
 * @param loadComparator Called only if there is something to compare, because it may need an optional package.
 */
export async function rejectBreakingChanges(
  schemas: Schemas,
  subject: string,
  next: Definition,
  loadComparator: () => Comparator | Promise<Comparator>,
): Promise<void> {
  const latest = await findLatest(schemas, subject);
  if (!latest || latest.compatibility === "none") {
    return;
  }
  const mode = latest.compatibility;
  const versions = await fetchVersions(schemas, latest);
  // A rollback deploys a registered definition.
  if (versions.some(({ type, definition }) => type === next.type && isSameDefinition(definition, next.definition))) {
    return;
  }
  const exact = await loadComparator();
  const comparator = next.type === "json_schema" ? ignoringGeneratorQuirks(exact) : exact;
  const fingerprint = await fingerprintOf(next.type, next.definition);
  const match = (await schemas.versions(subject)).find((summary) => summary.fingerprint === fingerprint);
  // Brokers add no version for a known fingerprint, although it ignores some changes, such as an Avro decimal's scale.
  // Otherwise, a version that the latest one has already broken with must not block every later change.
  const isRelevant = (version: RegisteredSchema) =>
    match
      ? version.version === match.version
      : version === latest || compareVersions(latest, [version], mode, comparator).length === 0;
  const reasons = compareVersions(next, versions.filter(isDescriptive).filter(isRelevant), mode, comparator);
  if (reasons.length > 0) {
    const problem = `the definition was not registered, because it is not ${mode === "full" ? "fully" : mode} compatible with ${subject}`;
    throw new DanubeError("SCHEMA_INCOMPATIBLE", `${problem} (${reasons.join("; ")}); ${describeOverride(subject)}`);
  }
}

/** Resolves with `undefined` if the subject does not exist. */
export function findLatest(schemas: Schemas, subject: string): Promise<RegisteredSchema | undefined> {
  return schemas.latest(subject).catch((error) => {
    if (!isDanubeError(error) || error.code !== "SCHEMA_NOT_FOUND") {
      throw error;
    }
    return undefined;
  });
}

/** A schema without a definition, as from Zod 3, is registered as `{}`, which says nothing about its messages. */
function isDescriptive({ type, definition }: Definition): boolean {
  return type !== "json_schema" || !isSameDefinition(definition, "{}");
}
