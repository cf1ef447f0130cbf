// Brokers compare only the top level of JSON Schemas and the field names of Avro schemas, do not compare Protobuf, and
// consider only the latest version. These functions find the incompatibilities that they miss.

import { isDanubeError } from "../errors.ts";
import type { Comparator } from "../schema/definitions.ts";
import type { Definition } from "./registry.ts";
import type { Compatibility, RegisteredSchema, Schemas } from "./schemas.ts";

type Version = Definition & { readonly version: number };

/** An incompatibility and the versions that it affects. */
interface Incompatibility {
  readonly label: string;
  readonly reason: string;
  readonly versions: number[];
}

/** Fetches all versions of a subject, oldest first. Returns only the latest version if lookups by ID are denied. */
export async function fetchVersions(
  schemas: Pick<Schemas, "versions" | "get">,
  latest: RegisteredSchema,
): Promise<RegisteredSchema[]> {
  try {
    const others = (await schemas.versions(latest.subject)).filter(({ version }) => version !== latest.version);
    const earlier = await Promise.all(others.map(({ version }) => schemas.get(latest.schemaId, version)));
    return [...earlier, latest];
  } catch (error) {
    if (isDanubeError(error) && error.code === "PERMISSION_DENIED") {
      return [latest];
    }
    throw error;
  }
}

/** A reason starts with its path or field, unless it concerns the whole message. */
const placeOf = (reason: string) => reason.split(": ")[0];

/**
 * Lists the incompatibilities between `next` and the earlier `versions`. In backward mode, `next` must be able to read
 * messages written with each earlier version. In forward mode, each earlier version must be able to read messages
 * written with `next`. Full mode requires both. The places where `baseline` is already incompatible are left out.
 */
export function compareVersions(
  next: Definition,
  versions: readonly Version[],
  mode: Compatibility,
  compare: Comparator,
  baseline?: Definition,
): string[] {
  if (mode === "none") {
    return [];
  }
  /** `compareWith` compares a definition with one version, in one direction. */
  function findNew(compareWith: (definition: string) => string[]): string[] {
    const reasons = compareWith(next.definition);
    const known = reasons.length > 0 && baseline?.type === next.type ? compareWith(baseline.definition) : [];
    return reasons.filter((reason) => !known.some((other) => placeOf(other) === placeOf(reason)));
  }
  const incompatibilities: Incompatibility[] = [];
  const add = (version: number, label: string, reasons: readonly string[]) => {
    for (const reason of reasons) {
      const existing = incompatibilities.find((entry) => entry.label === label && entry.reason === reason);
      if (existing) {
        existing.versions.push(version);
      } else {
        incompatibilities.push({ label, reason, versions: [version] });
      }
    }
  };
  for (const { version, type, definition } of versions) {
    if (type !== next.type) {
      add(version, "messages of", [`written as ${type}, read as ${next.type}`]);
      continue;
    }
    try {
      add(version, "messages of", mode === "forward" ? [] : findNew((text) => compare(text, definition)));
      add(version, "consumers with", mode === "backward" ? [] : findNew((text) => compare(definition, text)));
    } catch (error) {
      add(version, "not compared with", [(error as Error).message]);
    }
  }
  return incompatibilities.map(
    ({ label, reason, versions }) =>
      `${label} version${versions.length > 1 ? "s" : ""} ${versions.join(", ")}: ${reason}`,
  );
}
