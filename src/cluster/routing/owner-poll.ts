import { hedge } from "../../lib/hedge.ts";
import { sleep } from "../../lib/timers.ts";
import { type Target, targetKey } from "../connections/connection-pool.ts";
import type { LookupContext, LookupResponse } from "./lookup-context.ts";
import { hedgeDelayMs } from "./seed-selector.ts";

/** How long an owner may take to respond before other brokers are queried about its topic. */
export const ownerPollDelayMs = 2_000;
/** Shorter than the time for which producers hold their messages after a failover. */
const pollMs = 500;
/** Maximum number of brokers to try per poll. A client may know a thousand. */
const maxCandidates = 5;

/**
 * Polls the other brokers while a topic's owner is unresponsive. A call to a hung broker ends only at its timeout,
 * which is too late to notice a failover. Resolves when another broker itself claims the topic, or with `undefined`
 * when `signal` aborts. Never rejects.
 */
export async function waitForNewOwner(
  { query, brokers }: Pick<LookupContext, "query" | "brokers">,
  owner: Pick<LookupResponse, "target" | "brokerUrl">,
  signal: AbortSignal,
): Promise<LookupResponse | undefined> {
  const isOtherTarget = (target: Target) => targetKey(target) !== targetKey(owner.target);
  // One broker may be reachable at several addresses.
  const isOtherBroker = ({ target, brokerUrl }: LookupResponse) =>
    isOtherTarget(target) && brokerUrl !== owner.brokerUrl;
  const candidates = brokers().filter(isOtherTarget).slice(0, maxCandidates);

  async function poll(): Promise<LookupResponse | undefined> {
    const first = await hedge(candidates, (target) => query(target), { hedgeDelayMs, isFinal: () => signal.aborted });
    const response = first.type === "redirect" && isOtherBroker(first) ? await query(first.target) : first;
    return response.type === "connect" && isOtherBroker(response) ? response : undefined;
  }

  while (candidates.length > 0 && !signal.aborted) {
    const response = await poll().catch(() => undefined);
    if (response && !signal.aborted) {
      return response;
    }
    // A broker that is cut off from the leader keeps naming the former owner.
    candidates.push(candidates.shift() as Target);
    await sleep(pollMs, signal);
  }
  return undefined;
}
