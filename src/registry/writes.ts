import { deleteSchemaVersion, setCompatibilityMode } from "../../gen/danube_schema/schema_registry_wire.ts";
import { isDanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { Definition, RegistrationMetadata, Registry } from "./registry.ts";
import type { Compatibility, Registration } from "./schemas.ts";

// Writes go to the cluster leader, but each broker serves reads from its own replica, which can lag behind (by up to
// 130 ms in measurements). For read-your-writes consistency, each write resolves only after a read returns the change.

export interface RegistryWrites {
  register(
    subject: string,
    schema: Definition,
    metadata: RegistrationMetadata,
    signal: AbortSignal,
  ): Promise<Registration>;
  setCompatibility(subject: string, compatibility: Compatibility, signal: AbortSignal): Promise<void>;
  delete(subject: string, version: number, signal: AbortSignal): Promise<void>;
}

const pollMs = 20;
/** Maximum time to wait for a write to become visible. A write that another client overwrites may never be visible. */
const visibilityTimeoutMs = 2_000;

export function createRegistryWrites(registry: Registry): RegistryWrites {
  return {
    async register(subject, schema, metadata, signal) {
      const registration = await registry.register(subject, schema, metadata, signal);
      const { schemaId, version, isNewVersion } = registration;
      if (isNewVersion) {
        // The lookup by schema ID is the last read to reflect a write. Clients that lack the permission for that lookup
        // list the versions instead.
        const isListed = async () =>
          (await registry.versions(subject, signal)).some((summary) => summary.version === version);
        await waitUntilVisible(() => exists(registry.get(schemaId, version, signal)).catch(isListed), signal);
      }
      return registration;
    },
    async setCompatibility(subject, compatibilityMode, signal) {
      await registry.call(setCompatibilityMode, { subject, compatibilityMode }, subject, signal);
      const isSet = async () => (await registry.latest(subject, signal)).compatibility === compatibilityMode;
      await waitUntilVisible(isSet, signal);
    },
    async delete(subject, version, signal) {
      await registry.call(deleteSchemaVersion, { subject, version }, subject, signal);
      const isDeleted = async () => {
        return (await registry.versions(subject, signal)).every((summary) => summary.version !== version);
      };
      // Deleting a version of a nonexistent subject also succeeds. Listing the versions then fails, which ends the
      // wait.
      await waitUntilVisible(isDeleted, signal);
    },
  };
}

/** Polls until `isVisible` returns true. Read errors end the wait without failing, since the write has succeeded. */
async function waitUntilVisible(isVisible: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  const deadline = now() + visibilityTimeoutMs;
  const isDone = () => isVisible().catch(() => true);
  while (!signal.aborted && !(await isDone()) && now() < deadline) {
    await sleep(pollMs, signal);
  }
}

function exists(lookup: Promise<unknown>): Promise<boolean> {
  return lookup.then(
    () => true,
    (error: unknown) => {
      if (!isDanubeError(error) || error.code !== "SCHEMA_NOT_FOUND") {
        throw error;
      }
      return false;
    },
  );
}
