import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import { DanubeError, type DanubeErrorCode, isDanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { withDetails } from "../lib/error-details.ts";
import { singleFlight } from "../lib/single-flight.ts";
import { now } from "../lib/time.ts";
import { type Sweeper, sleep } from "../lib/timers.ts";
import { earlierDefinitions, sameDefinition } from "../schema/definitions.ts";
import { fingerprintOf } from "../schema/fingerprint.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import { breakage, difference } from "./evolution-warnings.ts";
import type { Registry } from "./registry.ts";
import type { RegisteredSchema, Registration } from "./schemas.ts";

/** The schema ID and version for a producer's messages, and the reference to send to its broker. */
export interface ResolvedSchema {
  readonly schemaId: bigint;
  readonly version: number;
  readonly reference: SchemaReference;
}

/** Looks up a producer's schema in the registry, and registers the schema if its `register` option allows that. */
export interface SchemaResolver {
  /**
   * Resolves a schema to its ID and version, or to `undefined` if the schema has no subject. Concurrent calls share one
   * lookup.
   */
  resolve(schema: Schema<never, unknown>, signal: AbortSignal): Promise<ResolvedSchema | undefined>;
  /**
   * Starts fetching the subject's latest version to speed up a later `resolve` call. Ignores errors, and does not
   * register a schema.
   */
  prefetch(subject: string, signal: AbortSignal): void;
  /** Invalidates the cached versions of a subject. */
  changed(subject: string): void;
}

/** How long the latest version of a subject is cached, in milliseconds. */
const trustMs = 1_000;

/** Maximum number of attempts to register a definition, in case concurrent registrations overwrite it. */
const maxEvolutions = 8;

/** Maximum number of attempts to look up a subject that was just registered. */
const maxLooks = 20;

/** The default author of a registered version. */
export const defaultCreatedBy = "danube-js";

type Found = Pick<RegisteredSchema, "schemaId" | "version">;
/** The fields of a version that ListVersions provides. */
type ListedVersion = Found & Pick<RegisteredSchema, "fingerprint">;
type Named = Schema<never, unknown> & { readonly subject: string };

export function createSchemaResolver(registry: Registry, events: EventLog, sweeper: Sweeper): SchemaResolver {
  const flights = singleFlight<string, ResolvedSchema>();
  const latestCalls = singleFlight<string, RegisteredSchema>();
  const newest = new Map<string, { schema: RegisteredSchema; at: number }>();
  // Versions are immutable, so a list is valid while the latest version stays the same. The sweeper clears both caches.
  const lists = new Map<string, { newest: number; versions: readonly ListedVersion[] }>();
  // Counts this client's registry writes. A lookup that started before a write is not cached or shared with later
  // callers.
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

  /**
   * Lists the versions of a subject, newest first. Requires permission on this subject only, not on the whole cluster.
   */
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
      throw notFound(`version ${version} of ${newestOf.subject} not found; the latest is ${newestOf.version}`);
    }
    return found;
  }

  /** Returns the first of `versions` that is equivalent to the schema. */
  async function sameAs(
    schema: Named,
    versions: readonly ListedVersion[],
    signal: AbortSignal,
  ): Promise<ListedVersion | undefined> {
    const { type = "bytes", definition = "" } = schema;
    const earlier = schema.isSame && earlierDefinitions.get(schema.isSame);
    const fingerprints = [await fingerprintOf(type, definition), earlier && (await fingerprintOf(type, earlier))];
    const found = versions.find(({ fingerprint }) => fingerprints.includes(fingerprint));
    if (found) {
      return found;
    }
    // Definitions with different fingerprints may still be equivalent. Fetching the definitions requires a cluster-wide
    // schema permission. Without that permission, only the fingerprints are compared.
    for (const one of versions) {
      try {
        const { definition: registered } = await registry.get(one.schemaId, one.version, signal);
        if (isSame(schema, registered)) {
          return one;
        }
      } catch (error) {
        // Skip deleted versions.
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

  /**
   * Registers the definition as a new version and verifies that it was stored, because brokers lose one of two
   * concurrent registrations.
   */
  async function evolve(schema: Named, signal: AbortSignal): Promise<Found> {
    for (let attempt = 1; ; attempt++) {
      const registration = await register(schema, signal);
      if (!registration.isNewVersion || schema.definition === undefined || attempt === maxEvolutions) {
        return registration;
      }
      // A new version takes a moment to propagate, so a version that is not listed yet is not treated as lost.
      const versions = await registry.versions(schema.subject, signal);
      const kept = versions.find(({ version }) => version === registration.version);
      if (!kept || kept.fingerprint === registration.fingerprint) {
        return registration;
      }
      await sleep(Math.random() * 50 * attempt, signal);
    }
  }

  /** Returns the subject's latest version, registering the schema if the subject does not exist. */
  async function existing(schema: Named, signal: AbortSignal): Promise<RegisteredSchema> {
    try {
      return await latest(schema.subject, signal);
    } catch (error) {
      // Registering a new subject can only produce version 1.
      const wanted = typeof schema.version === "object" ? schema.version.min : schema.version;
      if (schema.register === false || (typeof wanted === "number" && wanted > 1)) {
        throw error;
      }
      unlessCode("SCHEMA_NOT_FOUND")(error);
    }
    // Another client may have just created the subject with an incompatible definition.
    await register(schema, signal).catch(unlessCode("SCHEMA_INCOMPATIBLE"));
    // Look up the subject again. Each concurrent registration receives a schema ID, but the broker keeps only one.
    return latestSoon(schema.subject, signal);
  }

  /**
   * Polls for the latest version of a new subject. Before Danube 0.8, a new subject becomes visible only after a delay.
   */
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
      // Brokers would register an equivalent but differently written definition as a new version.
      const registered = (schema.isSame && (await findOwn(schema, newestOf, signal))) ?? (await evolve(schema, signal));
      const broken = registered.version > newestOf.version && breakage(schema, newestOf);
      if (broken) {
        events.warn(
          "SCHEMA_BREAKS",
          `the broker accepted version ${registered.version} of ${subject} although it is incompatible: ${broken}`,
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
      throw notFound(`version ${version.min} or later of ${subject} not found; the latest is ${newestOf.version}`);
    }
    const found = typeof version === "number" ? await versionOf(newestOf, version, signal) : newestOf;
    if (schema.exact && definition !== undefined && !(await isOwn(schema, newestOf, found, signal))) {
      throw new DanubeError("SCHEMA_MISMATCH", `version ${found.version} of ${subject} has a different definition`);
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

  /** Returns the newest version that is equivalent to the schema. */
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
    const message = `the definition does not match any registered version of ${subject}; to add it as a new version, set "register" to "evolve". ${difference(schema, newestOf)}`;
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
      // On abort, report the error that was being retried.
      return resolving.catch((reason) => {
        throw (signal.aborted && registry.trouble(subject)) || reason;
      });
    },
    prefetch: (subject, signal) => void latest(subject, signal).catch(() => {}),
    changed,
  };
}

/** Definitions that accept any value. They are registered for a new subject if the schema has no definition. */
const emptyDefinitions: Partial<Record<SchemaType, string>> = { json_schema: "{}" };

function isSame(schema: Named, registered: string): boolean {
  return schema.isSame?.(registered) || sameDefinition(registered, schema.definition ?? "");
}

function checkType({ subject, type = "bytes" }: Named, registered: RegisteredSchema): void {
  if (registered.type !== type) {
    throw new DanubeError(
      "SCHEMA_MISMATCH",
      `schema type mismatch for ${subject}: registered as ${registered.type}, received ${type}`,
    );
  }
}

/**
 * Builds the schema reference for CreateProducer. The broker acts only on the subject; the version fields are
 * informational.
 */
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

/** Returns a handler that ignores errors with one of these codes and rethrows all others. */
function unlessCode(...codes: DanubeErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!isDanubeError(error) || !codes.includes(error.code)) {
      throw error;
    }
  };
}
