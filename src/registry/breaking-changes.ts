// The check of a strict registration. It refuses what breaks, and reports what it cannot decide.

import { DanubeError } from "../errors.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import { type Comparator, isSameDefinition } from "../schema/definitions.ts";
import { fingerprintOf } from "../schema/fingerprint.ts";
import { internalsOf } from "../schema/internals.ts";
import type { Schema } from "../schema/schema.ts";
import { compareVersions, fetchVersions } from "./compare-versions.ts";
import { isSameVersion, matchesDefinition } from "./definition-match.ts";
import { describeOverride, ignoreCodes } from "./errors.ts";
import type { Definition } from "./registry.ts";
import type { RegisteredSchema, Schemas } from "./schemas.ts";

type History = Pick<Schemas, "latest" | "versions" | "get">;

/** A definition that is about to be registered. */
export interface Candidate extends Definition, Pick<Schema<never, unknown>, "isSame"> {
  /** Whether producers need their exact definition to be registered. `undefined` if that is unknown. */
  readonly exact?: boolean | undefined;
  /** The option that skips this check, if the caller has one. */
  readonly override?: string | undefined;
  /** Called only if there is something to compare, because it may need an optional package. */
  loadComparator(): Comparator | Promise<Comparator>;
}

/**
 * Rejects with `SCHEMA_INCOMPATIBLE` if a definition would break the compatibility mode of its subject, and with
 * `SCHEMA_MISMATCH` if its producers could not start. Resolves with a warning if it cannot tell. Writes nothing.
 */
export async function rejectBreakingChanges(
  schemas: History,
  subject: string,
  next: Candidate,
): Promise<string | undefined> {
  const latest = await findLatest(schemas, subject);
  if (!latest) {
    return undefined;
  }
  const doubts = latest.compatibility === "none" ? [] : await compareWithHistory(schemas, latest, next);
  if (next.exact !== false && (await isIgnoredEdit(next, latest))) {
    const problem = `brokers add no version for how the definition differs from version ${latest.version} of ${subject}, so its "datum" producers cannot start`;
    const fix = `to add a version, also change the "doc" of the record`;
    if (next.exact) {
      throw new DanubeError("SCHEMA_MISMATCH", `${problem}; ${fix}`);
    }
    return `${problem}; ${fix}`;
  }
  const fix = "test the new schema on stored messages before you deploy its consumers, or add a field instead";
  return doubts.length > 0
    ? `strict registration cannot tell whether this change of ${subject} is safe (${doubts.join("; ")}); ${fix}`
    : undefined;
}

/** Rejects if a change is breaking, and lists those that may be. */
async function compareWithHistory(schemas: History, latest: RegisteredSchema, next: Candidate): Promise<string[]> {
  const { subject, compatibility: mode } = latest;
  const versions = await fetchVersions(schemas, latest);
  // A rollback deploys a registered definition.
  if (versions.some(({ type, definition }) => type === next.type && isSameVersion(definition, next.definition))) {
    return [];
  }
  const comparator = await next.loadComparator();
  const fingerprint = await fingerprintOf(next.type, next.definition);
  const match = (await schemas.versions(subject)).find((summary) => summary.fingerprint === fingerprint);
  // Brokers add no version for a known fingerprint, although it ignores some changes, such as an Avro decimal's scale.
  const relevant = versions.filter(isDescriptive).filter(({ version }) => !match || version === match.version);
  // A version that the latest one has already broken with must not block every later change.
  const isBinding = (version: RegisteredSchema) =>
    match || version === latest || compareVersions(latest, [version], mode, comparator).breaks.length === 0;
  const { breaks, unchecked } = compareVersions(next, relevant.filter(isBinding), mode, comparator);
  if (breaks.length > 0) {
    const problem = `the definition was not registered, because it is not ${mode === "full" ? "fully" : mode} compatible with ${subject}`;
    const fix = describeOverride(subject, next.override);
    throw new DanubeError("SCHEMA_INCOMPATIBLE", `${problem} (${breaks.join("; ")}); ${fix}`);
  }
  // A break with any other version is a doubt too, unless the latest one already has it.
  const cautious = comparator.cautious ?? comparator;
  const comparable = relevant.filter(({ type }) => type === next.type);
  return [
    ...(isDescriptive(latest) ? [] : [`version ${latest.version} does not describe its messages`]),
    ...unchecked,
    ...compareVersions(next, comparable, mode, cautious, isDescriptive(latest) ? latest : undefined).breaks,
  ];
}

/** Uses the schema's own comparison, so that this module imports no optional package. */
export function comparatorOf(schema: Pick<Schema<never, unknown>, "compare">): Comparator {
  const compare: Comparator = (reader, writer) => {
    const reasons = syncResult(schema.compare?.(reader, writer));
    if (!Array.isArray(reasons)) {
      throw new Error("this schema cannot compare the definitions, so use `danube-js schema register`");
    }
    return reasons;
  };
  return Object.assign(compare, { cautious: internalsOf(schema, "compare")?.cautious });
}

/** Whether brokers take an Avro definition for the latest version, although producers do not. */
async function isIgnoredEdit(next: Candidate, latest: RegisteredSchema): Promise<boolean> {
  return (
    next.type === "avro" &&
    (await fingerprintOf("avro", next.definition)) === latest.fingerprint &&
    !(await matchesDefinition(next, latest))
  );
}

/** Resolves with `undefined` if the subject does not exist, or is deleted. */
export function findLatest(schemas: History, subject: string): Promise<RegisteredSchema | undefined> {
  return schemas.latest(subject).catch(ignoreCodes("SCHEMA_NOT_FOUND"));
}

/** A schema without a definition, as from Zod 3, is registered as `{}`, which says nothing about its messages. */
function isDescriptive({ type, definition }: Definition): boolean {
  return type !== "json_schema" || !isSameDefinition(definition, "{}");
}
