import { inTurn } from "../../lib/hedge.ts";
import { sleep } from "../../lib/timers.ts";
import { type Target, targetKey } from "../connections/connection-pool.ts";
import type { Answer, Inquiry } from "./lookup-context.ts";
import { patienceMs } from "./seed-selector.ts";

/** How long an owner may take to respond before other brokers are queried about its topic. */
export const overdueMs = 2_000;
/** Shorter than the time for which producers hold their messages after a failover. */
const pollMs = 500;
/** Maximum number of brokers to try per poll. A client may know a thousand. */
const maxCandidates = 5;

/**
 * Polls the other brokers while a topic's owner is unresponsive. A call to a hung broker ends only at its timeout, which
 * is too late to notice a failover. Resolves when another broker itself claims the topic, or with `undefined` when
 * `signal` aborts. Never rejects.
 */
export async function untilNewOwner(
  { ask, brokers }: Pick<Inquiry, "ask" | "brokers">,
  owner: Pick<Answer, "target" | "brokerUrl">,
  signal: AbortSignal,
): Promise<Answer | undefined> {
  const isOtherTarget = (target: Target) => targetKey(target) !== targetKey(owner.target);
  // One broker may be reachable at several addresses.
  const isOtherBroker = ({ target, brokerUrl }: Answer) => isOtherTarget(target) && brokerUrl !== owner.brokerUrl;
  const candidates = brokers().filter(isOtherTarget).slice(0, maxCandidates);

  async function poll(): Promise<Answer | undefined> {
    const first = await inTurn(candidates, (target) => ask(target), { patienceMs, isFinal: () => signal.aborted });
    const response = first.type === "redirect" && isOtherBroker(first) ? await ask(first.target) : first;
    return response.type === "connect" && isOtherBroker(response) ? response : undefined;
  }

  while (candidates.length > 0 && !signal.aborted) {
    const response = await poll().catch(() => undefined);
    if (response && !signal.aborted) {
      return response;
    }
    // A redirect may match a similar topic name (see redirects.ts), so the new owner must be queried directly in turn.
    candidates.push(candidates.shift() as Target);
    await sleep(pollMs, signal);
  }
  return undefined;
}
