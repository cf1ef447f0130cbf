import type { Target } from "../connections/connection-pool.ts";
import type { LookupContext } from "./lookup-context.ts";

/**
 * Warns if more than one of the known brokers serves a topic. Never rejects.
 *
 * It misses an owner that is down, or is behind a proxy and has not appeared in a lookup yet.
 */
export async function warnOfSecondOwner({ topic, brokers, query, warn }: LookupContext): Promise<void> {
  /** Keyed by advertised name, because one broker may have several addresses. */
  async function findOwners(targets: readonly Target[]): Promise<Map<string, Target>> {
    const responses = await Promise.all(targets.map((target) => query(target).catch(() => undefined)));
    return new Map(responses.flatMap((found) => (found?.type === "connect" ? [[found.brokerUrl, found.target]] : [])));
  }

  const candidates = await findOwners(brokers());
  // The topic may have moved between two responses.
  const owners = candidates.size > 1 ? await findOwners([...candidates.values()]) : candidates;
  if (owners.size > 1) {
    const problem = `${topic} is served by ${[...owners.keys()].join(" and ")}, because several clients created it concurrently`;
    const effect = "clients that reach different owners do not exchange messages";
    const fix = 'to repair the topic, see "Merge two owners" in docs/recovery.md, and create topics at deployment';
    warn("AMBIGUOUS_OWNER", `${problem}; ${effect}; ${fix}`);
  }
}
