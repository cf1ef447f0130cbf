import { deleteSchemaVersion, setCompatibilityMode } from "../../gen/danube_schema/schema_registry_wire.ts";
import { isDanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { Definition, RegistrationNotes, Registry } from "./registry.ts";
import type { Compatibility, Registration } from "./schemas.ts";

// Writes go to the cluster leader, but each broker serves reads from its own replica, which can lag behind (by up to
// 130 ms in measurements). For read-your-writes consistency, each write resolves only after a read returns the change.

export interface RegistryWrites {
  register(subject: string, what: Definition, notes: RegistrationNotes, signal: AbortSignal): Promise<Registration>;
  setCompatibility(subject: string, compatibility: Compatibility, signal: AbortSignal): Promise<void>;
  delete(subject: string, version: number, signal: AbortSignal): Promise<void>;
}

const pollMs = 20;
/** Maximum time to wait for a write to become visible. A write that another client overwrites may never be visible. */
const patienceMs = 2_000;

export function createRegistryWrites(registry: Registry): RegistryWrites {
  return {
    async register(subject, what, notes, signal) {
      const registration = await registry.register(subject, what, notes, signal);
      const { schemaId, version, isNewVersion } = registration;
      if (isNewVersion) {
        // The lookup by schema ID is the last read to reflect a write. Clients that lack the permission for that lookup
        // list the versions instead.
        const isListed = async () => (await registry.versions(subject, signal)).some((one) => one.version === version);
        await untilSeen(() => exists(registry.get(schemaId, version, signal)).catch(isListed), signal);
      }
      return registration;
    },
    async setCompatibility(subject, compatibilityMode, signal) {
      await registry.call(setCompatibilityMode, { subject, compatibilityMode }, subject, signal);
      const isSet = async () => (await registry.latest(subject, signal)).compatibility === compatibilityMode;
      await untilSeen(isSet, signal);
    },
    async delete(subject, version, signal) {
      await registry.call(deleteSchemaVersion, { subject, version }, subject, signal);
      const isGone = async () => {
        return (await registry.versions(subject, signal)).every((one) => one.version !== version);
      };
      // Deleting a version of a nonexistent subject also succeeds. Listing the versions then fails, which ends the
      // wait.
      await untilSeen(isGone, signal);
    },
  };
}

/** Polls until `seen` returns true. Read errors end the wait without failing, since the write has succeeded. */
async function untilSeen(seen: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  const until = now() + patienceMs;
  const enough = () => seen().catch(() => true);
  while (!signal.aborted && !(await enough()) && now() < until) {
    await sleep(pollMs, signal);
  }
}

function exists(found: Promise<unknown>): Promise<boolean> {
  return found.then(
    () => true,
    (error: unknown) => {
      if (!isDanubeError(error) || error.code !== "SCHEMA_NOT_FOUND") {
        throw error;
      }
      return false;
    },
  );
}
