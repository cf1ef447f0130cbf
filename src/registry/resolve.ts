import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import { DanubeError, type DanubeErrorCode, isDanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { withDetails } from "../lib/error-details.ts";
import { singleFlight } from "../lib/single-flight.ts";
import { sleep } from "../lib/sleep.ts";
import type { Sweeper } from "../lib/sweeper.ts";
import { now } from "../lib/time.ts";
import { sameDefinition } from "../schema/definitions.ts";
import { fingerprintOf } from "../schema/fingerprint.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import { breakage, difference } from "./evolution-warnings.ts";
import type { Registry } from "./registry.ts";
import type { RegisteredSchema, Registration } from "./schemas.ts";

/** What a producer's messages are marked with, and what its broker is told. */
export interface ResolvedSchema {
  readonly schemaId: bigint;
  readonly version: number;
  readonly reference: SchemaReference;
}

/** Finds out what a producer's schema is in the registry, and registers it where that is asked for. */
export interface SchemaResolver {
  /** Once for however many producers ask at the same time. Gives `undefined` for schemas without a subject. */
  resolve(schema: Schema<never, unknown>, signal: AbortSignal): Promise<ResolvedSchema | undefined>;
  /** Starts to read the subject's newest version, for a later `resolve`, which also reports any failure. Registers nothing. */
  prefetch(subject: string, signal: AbortSignal): void;
  /** The subject changed: what is known about its newest version is forgotten. */
  changed(subject: string): void;
}

/** How long the newest version of a subject is believed to be the newest, in milliseconds. */
const trustMs = 1_000;

/** How often a definition is registered that others write over. */
const maxEvolutions = 8;

/** How often a subject is looked for that was just registered. */
const maxLooks = 20;

/** Who registered a version, unless the caller names an author. */
export const defaultCreatedBy = "danube-js";

type Found = Pick<RegisteredSchema, "schemaId" | "version">;
/** A version, as far as lists tell it. */
type ListedVersion = Found & Pick<RegisteredSchema, "fingerprint">;
type Named = Schema<never, unknown> & { readonly subject: string };

export function createSchemaResolver(registry: Registry, events: EventLog, sweeper: Sweeper): SchemaResolver {
  const flights = singleFlight<string, ResolvedSchema>();
  const latestCalls = singleFlight<string, RegisteredSchema>();
  const newest = new Map<string, { schema: RegisteredSchema; at: number }>();
  // What a version is does not change: by the subject, and the newest version at that time. Both are kept until the next sweep.
  const lists = new Map<string, { newest: number; versions: readonly ListedVersion[] }>();
  // Counts what this client did to subjects: what was asked for before is not kept, nor shared, after.
  let changes = 0;

  function changed(subject: string): void {
    changes++;
    newest.delete(subject);
    lists.delete(subject);
  }

  function sweep(): boolean {
    newest.clear();
    lists.clear();
    return true;
  }

  async function latest(subject: string, signal: AbortSignal): Promise<RegisteredSchema> {
    const known = newest.get(subject);
    if (known && now() - known.at < trustMs) {
      return known.schema;
    }
    const before = changes;
    const schema = await latestCalls(
      `${before} ${subject}`,
      (abandoned) => registry.latest(subject, abandoned),
      signal,
    );
    if (before === changes) {
      newest.set(subject, { schema, at: now() });
      sweeper.add(sweep);
    }
    return schema;
  }

  /** The versions of a subject, newest first. Brokers with access control tell them to clients that may see this subject. */
  async function listed(
    { subject, version }: RegisteredSchema,
    signal: AbortSignal,
  ): Promise<readonly ListedVersion[]> {
    const known = lists.get(subject);
    if (known?.newest === version) {
      return known.versions;
    }
    const before = changes;
    const versions = [...(await registry.versions(subject, signal))].reverse();
    if (before === changes) {
      lists.set(subject, { newest: version, versions });
      sweeper.add(sweep);
    }
    return versions;
  }

  async function versionOf(newestOf: RegisteredSchema, version: number, signal: AbortSignal): Promise<ListedVersion> {
    if (version === newestOf.version) {
      return newestOf;
    }
    const found = (await listed(newestOf, signal)).find((one) => one.version === version);
    if (!found) {
      throw notFound(`${newestOf.subject} has no version ${version}; its latest is ${newestOf.version}`);
    }
    return found;
  }

  /** The first of the versions that says what the schema says. */
  async function sameAs(
    schema: Named,
    versions: readonly ListedVersion[],
    signal: AbortSignal,
  ): Promise<ListedVersion | undefined> {
    const { type = "bytes", definition = "" } = schema;
    const fingerprint = await fingerprintOf(type, definition);
    const found = versions.find((one) => one.fingerprint === fingerprint);
    if (found) {
      return found;
    }
    // Texts with other fingerprints may say the same. The definitions are for those who may see the whole cluster's schemas; for
    // others the fingerprints have to do.
    for (const one of versions) {
      try {
        const { definition: registered } = await registry.get(one.schemaId, one.version, signal);
        if (isSame(schema, registered)) {
          return one;
        }
      } catch (error) {
        // One that was deleted says nothing.
        unlessCode("SCHEMA_NOT_FOUND", "PERMISSION_DENIED", "UNSUPPORTED")(error);
        if ((error as DanubeError).code !== "SCHEMA_NOT_FOUND") {
          break;
        }
      }
    }
    return undefined;
  }

  async function register(schema: Named, signal: AbortSignal): Promise<Registration> {
    const { subject, type = "bytes", definition = emptyDefinitions[type] ?? "" } = schema;
    const notes = { description: "", createdBy: defaultCreatedBy, tags: [] };
    const registration = await registry.register(subject, { type, definition }, notes, signal);
    changed(subject);
    return registration;
  }

  /** Registers the definition as a version, and makes sure that it is one: of two that do so at once one is lost. */
  async function evolve(schema: Named, signal: AbortSignal): Promise<Found> {
    for (let attempt = 1; ; attempt++) {
      const registration = await register(schema, signal);
      if (!registration.isNewVersion || schema.definition === undefined || attempt === maxEvolutions) {
        return registration;
      }
      // Brokers know a version a moment later; one that does not know it yet has not lost it.
      const versions = await registry.versions(schema.subject, signal);
      const kept = versions.find(({ version }) => version === registration.version);
      if (!kept || kept.fingerprint === registration.fingerprint) {
        return registration;
      }
      await sleep(Math.random() * 50 * attempt, signal);
    }
  }

  /** The subject's newest version, registered where it has none. */
  async function existing(schema: Named, signal: AbortSignal): Promise<RegisteredSchema> {
    try {
      return await latest(schema.subject, signal);
    } catch (error) {
      // Of a subject that is not there, there is no version but the first to be had.
      const wanted = typeof schema.version === "object" ? schema.version.min : schema.version;
      if (schema.register === false || (typeof wanted === "number" && wanted > 1)) {
        throw error;
      }
      unlessCode("SCHEMA_NOT_FOUND")(error);
    }
    // Another one may have been faster, with a definition that ours does not go with; then the subject exists.
    await register(schema, signal).catch(unlessCode("SCHEMA_INCOMPATIBLE"));
    // Asked again: of two that register at once each gets a number, and one of them stays.
    return latestSoon(schema.subject, signal);
  }

  /** The newest version of a subject that was just registered: brokers before 0.8 know of it a moment later. */
  async function latestSoon(subject: string, signal: AbortSignal): Promise<RegisteredSchema> {
    for (let attempt = 1; attempt < maxLooks; attempt++) {
      const found = await latest(subject, signal).catch(unlessCode("SCHEMA_NOT_FOUND"));
      if (found) {
        return found;
      }
      await sleep(10 * attempt, signal);
    }
    return latest(subject, signal);
  }

  async function find(schema: Named, signal: AbortSignal): Promise<Found> {
    const { subject, version, definition, register: registers } = schema;
    let newestOf = await existing(schema, signal);
    checkType(schema, newestOf);
    if (registers === "evolve" && definition !== undefined) {
      // Brokers would take other words for another version.
      const registered = (schema.isSame && (await findOwn(schema, newestOf, signal))) ?? (await evolve(schema, signal));
      const broken = registered.version > newestOf.version && breakage(schema, newestOf);
      if (broken) {
        events.warn(
          "SCHEMA_BREAKS",
          `the broker took version ${registered.version} of ${subject}, though it is not compatible: ${broken}`,
        );
      }
      if (version === undefined) {
        return registered;
      }
      newestOf = await latest(subject, signal);
    }
    if (version === undefined && definition !== undefined) {
      return ownVersion(schema, newestOf, signal);
    }
    if (typeof version === "object" && newestOf.version < version.min) {
      throw notFound(`${subject} has no version from ${version.min} on; its latest is ${newestOf.version}`);
    }
    const found = typeof version === "number" ? await versionOf(newestOf, version, signal) : newestOf;
    if (schema.exact && definition !== undefined && !(await isOwn(schema, newestOf, found, signal))) {
      throw new DanubeError("SCHEMA_MISMATCH", `version ${found.version} of ${subject} has another definition`);
    }
    return found;
  }

  async function isOwn(
    schema: Named,
    newestOf: RegisteredSchema,
    found: ListedVersion,
    signal: AbortSignal,
  ): Promise<boolean> {
    return found === newestOf
      ? isSame(schema, newestOf.definition)
      : (await sameAs(schema, [found], signal)) !== undefined;
  }

  /** The newest version that says what the schema says. */
  async function findOwn(
    schema: Named,
    newestOf: RegisteredSchema,
    signal: AbortSignal,
  ): Promise<ListedVersion | undefined> {
    if (await isOwn(schema, newestOf, newestOf, signal)) {
      return newestOf;
    }
    const older = (await listed(newestOf, signal)).filter(({ version }) => version < newestOf.version);
    return sameAs(schema, older, signal);
  }

  async function ownVersion(schema: Named, newestOf: RegisteredSchema, signal: AbortSignal): Promise<ListedVersion> {
    const { subject } = schema;
    const own = await findOwn(schema, newestOf, signal);
    if (own) {
      return own;
    }
    const message = `${subject} exists, and no version of it has the definition that is given here; set "register" to evolve to add it. ${difference(schema, newestOf)}`;
    const details = { options: ["register"] };
    if (schema.exact) {
      throw withDetails(new DanubeError("SCHEMA_MISMATCH", message), details);
    }
    events.warn("SCHEMA_DIFFERS", message, details);
    return newestOf;
  }

  async function resolve(schema: Named, signal: AbortSignal): Promise<ResolvedSchema> {
    const { schemaId, version } = await find(schema, signal);
    return { schemaId, version, reference: referenceTo(schema, version) };
  }

  const isNamed = (schema: Schema<never, unknown>): schema is Named => schema.subject !== undefined;

  return {
    async resolve(schema, signal) {
      if (!isNamed(schema)) {
        return undefined;
      }
      const { subject, type, definition, version, register: registers, exact } = schema;
      const key = JSON.stringify([changes, subject, type, definition, version, registers, exact]);
      const resolving = flights(key, (abandoned) => resolve(schema, abandoned), signal);
      // Who gives up is told what was in the way.
      return resolving.catch((reason) => {
        throw (signal.aborted && registry.trouble(subject)) || reason;
      });
    },
    prefetch: (subject, signal) => void latest(subject, signal).catch(() => {}),
    changed,
  };
}

/** What is registered for a subject that does not exist by a schema that brings no definition: one that takes all. */
const emptyDefinitions: Partial<Record<SchemaType, string>> = { json_schema: "{}" };

function isSame(schema: Named, registered: string): boolean {
  return schema.isSame?.(registered) || sameDefinition(registered, schema.definition ?? "");
}

function checkType({ subject, type = "bytes" }: Named, registered: RegisteredSchema): void {
  if (registered.type !== type) {
    throw new DanubeError(
      "SCHEMA_MISMATCH",
      `${subject} is registered as ${registered.type}, and the schema is ${type}`,
    );
  }
}

/** What the broker is told. It takes the subject from it, and shows the rest in its own tools. */
function referenceTo({ subject, version }: Named, found: number): SchemaReference {
  const latest = version === undefined || version === "latest";
  return latest
    ? { subject, useLatest: true }
    : typeof version === "number"
      ? { subject, pinnedVersion: found }
      : { subject, minVersion: version.min };
}

function notFound(message: string): DanubeError {
  return new DanubeError("SCHEMA_NOT_FOUND", message);
}

/** Lets an error with one of these codes be none. */
function unlessCode(...codes: DanubeErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!isDanubeError(error) || !codes.includes(error.code)) {
      throw error;
    }
  };
}
