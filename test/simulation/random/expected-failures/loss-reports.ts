import type { History, LossRecord } from "../history.ts";
import { seconds, type Violation } from "../invariants/analysis.ts";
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
   * A partition fails over before any replica has found an added partition. They report only the partitions that they were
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
   * A crash loses the whole log of a partition before any of its messages has been delivered. The empty
   * log looks like one that never had a message. See "Loss reports" in docs/known-issues.md.
   */
  "first-messages-are-lost-unreported": (violation, { services, history, storedById }) => {
    const loss = unreportedFailoverLoss(violation, history);
    const attempts = services.find(({ subscription }) => subscription === violation.subscription)?.attempts ?? [];
    return (
      loss?.cause === "killed-broker-loses-log" &&
      !attempts.some(({ id, startedAt }) => startedAt <= loss.at && storedById.get(id)?.[0]?.topic === loss.topic)
    );
  },
};
