import type { BrokerClient } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { now } from "../lib/time.ts";
import type { Limits } from "./dialect.ts";
import { knowsExtendVisibility } from "./knows-extend-visibility.ts";

/**
 * Whether the broker rejects a non-reliable producer on a reliable topic, as Danube 0.16 and earlier do. On such a
 * broker, creating a producer reveals the topic's dispatch mode without another call.
 */
export type IsStrict = (target: Target, limits: Limits) => Promise<boolean>;

/**
 * How long a probe result is cached. The result expires because the broker may be upgraded or a proxy may route to a
 * different broker.
 */
const trustMs = 60_000;

/** Creates an {@link IsStrict} check that probes each broker at most once a minute. */
export function createStrictness(brokers: BrokerClient): IsStrict {
  const known = new WeakMap<Target, { readonly until: number; readonly answer: Promise<boolean> }>();
  return (target, limits) => {
    let last = known.get(target);
    if (!last || last.until < now()) {
      const isLater = knowsExtendVisibility(brokers, target, limits).catch(() => true);
      last = { until: now() + trustMs, answer: isLater.then((yes) => !yes) };
      known.set(target, last);
    }
    return last.answer;
  };
}
