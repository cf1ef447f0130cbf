// Asks broker after broker for a topic, because a redirect may have matched another name; see redirects.ts.
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { type Target, targetKey } from "../connections/connection-pool.ts";
import type { LookupContext, LookupResponse } from "./lookup-context.ts";

/** How long to wait for a broker to load a topic whose name is ambiguous. */
const settleTimeoutMs = 3_000;
/** Minimum number of polls in that wait. On a slow connection, `settleTimeoutMs` alone would allow only one or two. */
const minPolls = 10;
export const pollMs = 100;
/** How long to wait for brokers that may be down. */
const probeTimeoutMs = 1_000;
/** Maximum number of other topics to look up at a time. */
export const maxProbes = 64;
const pollsPerDiscovery = 8;
/** Clients share a proxy's rotation, so single calls can keep missing the owner. Three cover a typical cluster. */
const wildcardsPerPoll = 3;

export interface OwnerSearch {
  /** The response of a broker that has loaded the topic. */
  owner?: LookupResponse;
  /** A broker that has not responded to one of the polls. */
  unresponsive?: Target | undefined;
}

/** Polls all known brokers, and discovers more, until one has loaded the topic or the wait expires. */
export async function searchForOwner(
  context: LookupContext,
  redirect: LookupResponse,
  similarTopics: readonly string[],
): Promise<OwnerSearch> {
  const search: OwnerSearch = {};
  const deadline = now() + settleTimeoutMs;
  // A proxy may pass calls for a seed to a hung broker, which would interrupt the polls.
  const liveBroker = redirect.target.behindProxy === undefined ? redirect.queriedBroker : redirect.target;
  for (let round = 0; !search.owner && !context.signal.aborted; round++) {
    const pending = new Set(possibleOwners(context, redirect));
    const query = async (target: Target) => {
      const response = await context.query(target);
      pending.delete(target);
      // A slow owner responds during a later poll.
      if (response.type === "connect") {
        search.owner ??= response;
      }
      return response;
    };
    await findOwner({ query }, [...pending]);
    search.unresponsive ??= [...pending][0];
    if (search.owner || (round >= minPolls && now() >= deadline)) {
      break;
    }
    if (round % pollsPerDiscovery === 0) {
      await discoverBrokers(context, liveBroker, similarTopics);
    }
    await sleep(pollMs, context.signal);
  }
  return search;
}

/** The brokers to ask for a topic whose name is ambiguous. */
export function possibleOwners(context: LookupContext, { target }: LookupResponse): Target[] {
  return [...context.brokers(), ...wildcardsFor(target)];
}

/**
 * The targets that reach unknown brokers, if a broker is behind a proxy. examples/edge/envoy.yaml sends all calls for a
 * seed to one broker, which may never name the owner, and those for `*` to each broker in turn. Other proxies reject or
 * ignore `*`.
 */
export function wildcardsFor({ url, behindProxy }: Target): Target[] {
  return behindProxy === undefined ? [] : Array.from({ length: wildcardsPerPoll }, () => ({ url, behindProxy: "*" }));
}

/**
 * Finds a broker in `brokers` that has loaded the topic, skipping those in `excludedTargets`. Waits at most
 * `probeTimeoutMs`.
 */
export async function findOwner(
  context: Pick<LookupContext, "query">,
  brokers: readonly Target[],
  excludedTargets: readonly Target[] = [],
): Promise<LookupResponse | undefined> {
  const excluded = new Set(excludedTargets.map(targetKey));
  const others = brokers.filter((target) => !excluded.has(targetKey(target)));
  const controller = new AbortController();
  // Calls that are still in flight after this delay are canceled when the inquiry's signal aborts.
  const timeout = sleep(probeTimeoutMs, controller.signal).then(() => undefined);
  try {
    return await Promise.race([raceForOwner(context, others), timeout]);
  } finally {
    controller.abort();
  }
}

/** Resolves to the first Connect response, or to `undefined` once every broker has responded otherwise or failed. */
function raceForOwner(
  context: Pick<LookupContext, "query">,
  brokers: readonly Target[],
): Promise<LookupResponse | undefined> {
  const connects = brokers.map(async (target) => {
    const response = await context.query(target);
    if (response.type !== "connect") {
      // Exclude this broker from `Promise.any`. The error never reaches a caller.
      throw new Error();
    }
    return response;
  });
  return Promise.any(connects).catch(() => undefined);
}

/**
 * Discovers broker addresses by looking up topics with a similar name, and a random sample of the other topics in the
 * namespace.
 */
export async function discoverBrokers(
  { topic, query, listTopics }: LookupContext,
  queriedBroker: Target,
  similarTopics: readonly string[],
): Promise<void> {
  const listByPrefix = (length: number) => listTopics(queriedBroker, topic.slice(0, topic.indexOf("/", 1) + length));
  // List the whole namespace. Danube 0.17 or later requires at least one character after the namespace.
  const namespaceTopics = (await listByPrefix(1)) ?? (await listByPrefix(2)) ?? [];
  const sample = new Set(similarTopics.slice(0, maxProbes / 2));
  // If most topics are on one broker, a sample may miss the other brokers, so callers repeat the discovery.
  for (let tries = 0; tries < 2 * maxProbes && sample.size < maxProbes && namespaceTopics.length > 0; tries++) {
    sample.add(namespaceTopics[Math.floor(Math.random() * namespaceTopics.length)] as string);
  }
  sample.delete(topic);
  await Promise.all([...sample].map((name) => query(queriedBroker, name).catch(() => undefined)));
}
