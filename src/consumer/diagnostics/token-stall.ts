import type { StallReport } from "../../cluster/stall-monitor.ts";
import type { TokenOutage } from "../../cluster/token-renewal.ts";
import { now } from "../../lib/time.ts";

/** Shorter than for other stalls, because neither a slow broker nor a topic move explains a missing token. */
const stalledAfterMs = 10_000;

/** Reports a subscription that has no token. Its streams may stay open, so it can appear to be working. */
export function tokenStall(
  outage: Readonly<TokenOutage> | undefined,
  { topic, subscription }: { topic: string; subscription: string },
): StallReport[] {
  if (!outage || now() - outage.since < stalledAfterMs) {
    return [];
  }
  const seconds = Math.round((now() - outage.since) / 1_000);
  const problem = `subscription ${subscription} on ${topic} cannot acknowledge messages or reconnect: no token for ${seconds} s`;
  const message = `${problem} (${outage.error?.message ?? "the token request has not completed"}); check the token service`;
  return [{ code: "TOKEN_UNAVAILABLE", level: "unready", topic, subscription, message }];
}
