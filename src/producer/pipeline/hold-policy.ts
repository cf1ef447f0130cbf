// Decides how long a partition's messages are held after a change of owner.

import type { Cluster } from "../../cluster/cluster.ts";
import type { Arrival, Failover } from "../../cluster/routing/failovers.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { hasLostLog } from "../setup/cursor-repair.ts";
import { maxLoadMs, type PreparedOwner, prepareOwner } from "../setup/new-owner.ts";
import { FailoverHold, type HeldSender } from "./failover-hold.ts";

export type HoldOptions = Pick<ResolvedProducerOptions, "failoverHoldMs" | "subscriptions" | "admin">;

/** The least time that consumers get to follow a move. The producer may have seen only its end. */
const minConsumerWaitMs = 750;
/**
 * The messages that may overtake the loading if nothing shows that the owner is new. It is a part of a broker's cache of
 * 1,024 messages, which leaves room for other producers.
 */
const allowance = 256;

/** A non-reliable topic keeps nothing for an absent consumer, whose backoff may last as long as the outage. */
export function holdForConsumers(failover: Failover, sender: HeldSender, options: HoldOptions): FailoverHold {
  return new FailoverHold(failover, sender, failover.recoveredAt + Math.min(failover.outageMs, options.failoverHoldMs));
}

/**
 * Loads the subscriptions of a reliable topic, and holds its messages meanwhile. If some cannot be loaded, the hold gives
 * their consumers the time to do it.
 *
 * Only the result is shared, because a request of a Worker cannot wait for another.
 *
 * @param afterNextAck Registers a callback for the next acknowledgement, which returns the hold from then on.
 */
export function holdForSubscriptions(
  cluster: Cluster,
  arrival: Arrival,
  sender: HeldSender,
  options: HoldOptions,
  afterNextAck: (callback: () => FailoverHold) => void,
): FailoverHold {
  const { kind, outageMs, recoveredAt } = arrival;
  const waitMs = kind === "move" ? Math.min(Math.max(outageMs, minConsumerWaitMs), options.failoverHoldMs) : 0;
  const endsAt = () => recoveredAt + (arrival.loaded === "all" ? 0 : waitMs);
  if (arrival.loaded) {
    return new FailoverHold(arrival, sender, endsAt());
  }
  const remainingMs = Math.max(0, recoveredAt + waitMs - now());
  const holdsAll = waitMs > 0 || (arrival.suspects !== undefined && options.failoverHoldMs > 0);
  // The first message would hide that the same broker has come back without its log.
  const checksLog = kind !== "move" && arrival.acknowledged !== undefined && options.failoverHoldMs > 0;
  const holdEndsAt = now() + remainingMs + maxLoadMs;
  const hold = new FailoverHold(arrival, sender, holdEndsAt, holdsAll || checksLog ? 0 : allowance);
  const { signal, end } = timeLimit(remainingMs + maxLoadMs, cluster.closed);

  async function prepare(): Promise<PreparedOwner> {
    const isLogLost = checksLog && (await hasLostLog(cluster, arrival, options, signal));
    if (checksLog && !isLogLost) {
      hold.allow(allowance);
    }
    return prepareOwner(cluster, arrival, options, { consumerWaitMs: remainingMs, isLogLost }, signal);
  }

  const loading = prepare().then(({ areAllLoaded, finish }) => {
    end();
    if (finish) {
      afterNextAck(() => {
        // A cursor can be located only in a log that does not grow meanwhile, and further messages would overtake it.
        const nextHold = new FailoverHold(arrival, sender, now() + options.failoverHoldMs);
        cluster.brokers.keepOpenUntil(finishInTime(cluster, finish).then(() => nextHold.endAt(endsAt())));
        return nextHold;
      });
    }
    if (!cluster.closed.aborted) {
      arrival.loaded ??= areAllLoaded ? "all" : "some";
    }
    hold.endAt(cluster.closed.aborted ? now() : endsAt());
  });
  // Otherwise, processes that each send one message would never load anything.
  cluster.brokers.keepOpenUntil(loading);
  return hold;
}

function finishInTime({ closed }: Cluster, finish: (signal: AbortSignal) => Promise<unknown>): Promise<unknown> {
  const { signal, end } = timeLimit(maxLoadMs, closed);
  return finish(signal).finally(end);
}
