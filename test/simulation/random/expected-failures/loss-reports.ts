import type { History, LossRecord, ProcessRecord } from "../history.ts";
import { pausedMs, seconds, type Violation } from "../invariants/analysis.ts";
import { sampleMs } from "../monitor.ts";
import type { Matcher } from "./matcher.ts";

/** The loss in a failover that, according to a violation, no replica has reported. */
function unreportedFailoverLoss({ kind, message }: Violation, { losses }: History): LossRecord | undefined {
  return losses.find(
    ({ cause, topic, at }) =>
      kind === "loss not reported" &&
      (cause === "cursor-is-stored-late" || cause === "killed-broker-loses-log") &&
      message.endsWith(`${topic} to ${cause} at ${seconds(at)}`),
  );
}

/** Losses of the brokers that are reported incompletely or not at all. */
export const lossReportFailures: Readonly<Record<string, Matcher>> = {
  /**
   * A broker restarts before any replica has found an added partition. They report only the partitions that they were
   * reading. See "Loss reports" in docs/known-issues.md.
   */
  "added-partition-loss-is-unreported": (violation, { services, history }) => {
    const loss = unreportedFailoverLoss(violation, history);
    const replicas = services.find(({ subscription }) => subscription === violation.subscription)?.processes ?? [];
    const attachments = replicas.flatMap(({ events }) => events.filter((event) => event.type === "attached"));
    const earlier = attachments.filter(({ at }) => loss && at < loss.at);
    const wasAdded = history.growths.some(({ partition }) => partition === loss?.topic);
    return wasAdded && earlier.length > 0 && !earlier.some(({ topic }) => topic === loss?.topic);
  },

  /**
   * A key-shared consumer recognizes a restart of its broker by the missing subscription. On Danube 0.17 and later, a
   * producer that lists the subscription can create it again first. See "Who reports a loss" in
   * docs/contributing/broker-faults.md.
   */
  "producer-hides-key-shared-restart": (violation, { scenario, services, history }) => {
    const loss = unreportedFailoverLoss(violation, history);
    const service = services.find(({ subscription }) => subscription === violation.subscription);
    if (!loss || service?.spec.type !== "key-shared" || scenario.cluster.generation === "0.15") {
      return false;
    }
    const firstAttachedAt = (processes: readonly ProcessRecord[]) =>
      Math.min(
        ...processes
          .flatMap(({ events }) => events.filter((event) => event.type === "attached"))
          .filter(({ topic, subscription }) => topic === loss.topic && subscription === service.subscription)
          .map(({ at }) => at)
          .filter((at) => at >= loss.at),
      );
    const returnedAt = firstAttachedAt(service.processes);
    return Number.isFinite(returnedAt) && firstAttachedAt(history.processes) < returnedAt;
  },

  /**
   * A crash loses the whole log of a partition before any of its messages has been delivered. On Danube 0.17 and later,
   * the empty log looks like one that never had a message. See "Loss reports" in docs/known-issues.md.
   */
  "first-messages-are-lost-unreported": (violation, { scenario, services, history, storedById }) => {
    const loss = unreportedFailoverLoss(violation, history);
    const attempts = services.find(({ subscription }) => subscription === violation.subscription)?.attempts ?? [];
    return (
      loss?.cause === "killed-broker-loses-log" &&
      scenario.cluster.generation !== "0.15" &&
      !attempts.some(({ id, startedAt }) => startedAt <= loss.at && storedById.get(id)?.[0]?.topic === loss.topic)
    );
  },

  /**
   * A consumer is frozen throughout a failover, which it cannot tell from a planned move afterwards. See "Consuming" in
   * docs/edge-cases.md.
   */
  "frozen-consumer-misses-a-failover": (violation, { services, history }) => {
    const loss = unreportedFailoverLoss(violation, history);
    const replicas = services.find(({ subscription }) => subscription === violation.subscription)?.processes ?? [];
    // A broker skips messages only once the consumer has resumed and subscribed again.
    return loss !== undefined && replicas.every((process) => pausedMs(process, loss.at - sampleMs, loss.at) > 0);
  },

  /**
   * A broker crashes again while a subscription is skipping its new log. It then redelivers that log, whose reused offsets
   * close the reported range before the skipping ends. The manual therefore says to republish until now.
   */
  "second-crash-closes-the-range-early": ({ kind, subscription, message }, { services, history }) => {
    const skips = history.losses.filter(
      (loss) => loss.cause === "cursor-is-stored-late" && loss.subscription === subscription,
    );
    const latest = skips.find(({ topic, cause, at }) => message.includes(`${topic} to ${cause} at ${seconds(at)};`));
    const attempts = services.find((service) => service.subscription === subscription)?.attempts ?? [];
    if (kind !== "loss outside the reported range" || !latest) {
      return false;
    }
    return skips
      .filter(({ topic, at }) => topic === latest.topic && at < latest.at)
      .some(({ ids }) => attempts.some(({ id, startedAt }) => ids.has(id) && startedAt >= latest.at));
  },
};
