// Brokers consider only the latest version, compare only the outline of a generated JSON Schema, and do not know how
// consumers decode. These functions find the incompatibilities that they miss.

import type { Comparator } from "../schema/definitions.ts";
import { ignoreCodes } from "./errors.ts";
import type { Definition } from "./registry.ts";
import type { Compatibility, RegisteredSchema, Schemas } from "./schemas.ts";

type Version = Definition & { readonly version: number };

/** The result of comparing a definition with earlier versions. */
export interface Comparison {
  readonly breaks: string[];
  /** Why some versions could not be compared. */
  readonly unchecked: string[];
}

/** An incompatibility and the versions that it affects. */
interface Incompatibility {
  readonly label: string;
  readonly reason: string;
  readonly versions: number[];
}

/** Fetches the versions of a subject that are not deleted, oldest first. */
export async function fetchVersions(
  schemas: Pick<Schemas, "versions" | "get">,
  latest: RegisteredSchema,
): Promise<RegisteredSchema[]> {
  const others = (await schemas.versions(latest.subject)).filter(({ version }) => version !== latest.version);
  // A listed version may have been deleted since, or not have reached the broker that responds next.
  const get = (version: number) => schemas.get(latest.schemaId, version).catch(ignoreCodes("SCHEMA_NOT_FOUND"));
  const earlier = await Promise.all(others.map(({ version }) => get(version)));
  return [...earlier.filter((schema) => schema !== undefined), latest];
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
): Comparison {
  if (mode === "none") {
    return { breaks: [], unchecked: [] };
  }
  /** `compareWith` compares a definition with one version, in one direction. */
  function findNew(compareWith: (definition: string) => string[]): string[] {
    const reasons = compareWith(next.definition);
    const known = reasons.length > 0 && baseline?.type === next.type ? compareWith(baseline.definition) : [];
    return reasons.filter((reason) => !known.some((other) => placeOf(other) === placeOf(reason)));
  }
  const breaks: Incompatibility[] = [];
  const unchecked: Incompatibility[] = [];
  const add = (version: number, label: string, reasons: readonly string[], incompatibilities = breaks) => {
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
      add(version, "not compared with", [(error as Error).message], unchecked);
    }
  }
  return { breaks: breaks.map(describe), unchecked: unchecked.map(describe) };
}

function describe({ label, reason, versions }: Incompatibility): string {
  return `${label} version${versions.length > 1 ? "s" : ""} ${versions.join(", ")}: ${reason}`;
}
