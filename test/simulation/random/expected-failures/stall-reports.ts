import { maxLag } from "../../../../src/testing/consumers/log-reader.ts";
import { type Analysis, seconds, type Violation } from "../invariants/analysis.ts";
import { sampleMs } from "../monitor.ts";
import { isExclusive } from "../scenario.ts";
import type { Matcher } from "./matcher.ts";

/** The IDs of the messages that a needless warning of Danube 0.17's lag limit takes for undelivered. */
function suspectedBacklog({ kind, message, at = 0 }: Violation, { scenario, history, sendsById }: Analysis): string[] {
  if (kind !== "healthy application warned SUBSCRIPTION_SUSPECT" || scenario.cluster.generation !== "0.17") {
    return [];
  }
  const [, partition, lag] = /although (\S+) has (\d+) newer message/.exec(message) ?? [];
  return history.stored
    .filter(({ id, topic }) => topic === partition && (sendsById.get(id)?.startedAt ?? at) < at)
    .slice(-Number(lag))
    .map(({ id }) => id);
}

/** Stalls that are reported needlessly, wrongly or not at all. */
export const stallReportFailures: Readonly<Record<string, Matcher>> = {
  /**
   * On Danube 0.17, the end of a long backlog has only the keys of another replica, or has expired. The idle replica
   * takes those messages for undelivered.
   */
  "idle-key-shared-replica-suspects-lag": (violation, analysis) => {
    const { subscription, process } = violation;
    const service = analysis.services.find((entry) => entry.subscription === subscription);
    const backlog = suspectedBacklog(violation, analysis);
    const wasConsumedElsewhere = (id: string) =>
      analysis.history.consumedAt.has(`${subscription} ${id}`) &&
      !service?.attemptsById.get(id)?.some((attempt) => attempt.process === process);
    return (
      service?.spec.type === "key-shared" &&
      service.spec.replicas > 1 &&
      backlog.length > 0 &&
      backlog.every(wasConsumedElsewhere)
    );
  },

  /**
   * Danube 0.17 skips the expired messages at the end of a log, but still reports them as backlog, because it stores
   * the cursor late. The consumer takes them for undelivered. See "Stall detection" in docs/reliability.md.
   */
  "expired-tail-looks-like-lag": (violation, analysis) => {
    const { subscription, at = 0 } = violation;
    const { history, sendsById } = analysis;
    const consumedAt = (id: string) => history.consumedAt.get(`${subscription} ${id}`) ?? Number.NaN;
    const backlog = suspectedBacklog(violation, analysis);
    return (
      backlog.length > 0 &&
      backlog.every((id) => (sendsById.get(id)?.expiresAt ?? at) <= consumedAt(id) && consumedAt(id) < at)
    );
  },

  /**
   * A replica starts while its subscription is blocked until the next publish. `subscribe` should resolve and warn, but
   * times out instead, because its Subscribe call waits for the topic lock of the emulated Danube 0.17
   * (testing/services/subscribe.ts).
   */
  "blocked-subscription-fails-subscribe": ({ kind, message, subscription, at = Number.NaN }, { history }) =>
    kind === "subscribe failed with TIMEOUT" &&
    history.bugStalls.some(
      (stall) =>
        stall.bug === "redelivery-waits-for-publish" &&
        stall.subscription === subscription &&
        message.includes(`Subscribe for ${stall.topic}: `) &&
        stall.from <= at &&
        at <= stall.to + sampleMs,
    ),

  /**
   * Danube 0.17 stops a subscription 256 messages into its backlog. An exclusive consumer checks for that only if it has
   * received most of them itself, which a replica that took over halfway has not.
   */
  "successor-misses-lag-stall": ({ kind, message, subscription }, { services, history, storedById }) => {
    const service = services.find((entry) => entry.subscription === subscription);
    const stall = history.bugStalls.find(
      ({ topic, from }) =>
        message === `lag-stops-subscription has stalled ${subscription} on ${topic} since ${seconds(from)}`,
    );
    if (kind !== "bug stall not reported" || !service || !isExclusive(service.spec) || !stall) {
      return false;
    }
    const handlers = service.attempts
      .filter(({ id, startedAt }) => startedAt <= stall.to && storedById.get(id)?.[0]?.topic === stall.topic)
      .slice(-maxLag)
      .map(({ process }) => process);
    return new Set(handlers).size > 1;
  },
};
