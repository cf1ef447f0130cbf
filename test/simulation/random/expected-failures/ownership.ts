import type { ProcessRecord, ScriptRun } from "../history.ts";
import { pausedMs } from "../invariants/analysis.ts";
import { roundTripMs } from "../scenario.ts";
import type { Matcher } from "./matcher.ts";

/** Failures in creating a topic or finding its owner. */
export const ownershipFailures: Readonly<Record<string, Matcher>> = {
  /**
   * A replica finds the topic missing, and its request to create it reaches the broker to which another replica's
   * request has just assigned it. That broker accepts the producer, and opens a second log.
   */
  "creation-reaches-loading-owner": ({ kind, id = "" }, { scenario, history }) => {
    const losses = history.losses.filter(({ cause }) => cause === "early-producer-opens-second-log");
    const affected = kind === "early-producer-opens-second-log" ? losses : losses.filter(({ ids }) => ids.has(id));
    // The creator finds the owner once that has loaded the topic.
    const windowMs = 200 + 4 * roundTripMs(scenario.script?.link ?? "lan");
    const haveOverlapped = (topic: string) => {
      const foundAt = ({ process }: ScriptRun) =>
        process.events.find((event) => event.type === "owner-found" && event.topic === topic)?.at ?? [];
      const [first = 0, second = Number.POSITIVE_INFINITY] = history.scriptRuns.flatMap(foundAt).sort((a, b) => a - b);
      return second - first <= windowMs;
    };
    return (
      scenario.script?.replicaAfterMs !== undefined &&
      affected.length > 0 &&
      affected.every(({ topic }) => haveOverlapped(topic))
    );
  },

  /**
   * A replica freezes, or loses a request, while it creates a partitioned topic. Another one sees the count stand still,
   * and takes it for final. See "Topics and producers" in docs/known-issues.md.
   */
  "frozen-creator-leaves-too-few-partitions": ({ kind, message, process }, { history }) => {
    const sends = history.scriptRuns.find((run) => run.process === process)?.sends;
    const failedAt = sends?.find(({ error }) => error?.code === "TOPIC_CONFLICT")?.settledAt ?? 0;
    const wasStuck = (other: ProcessRecord) =>
      other.startedAt < failedAt &&
      (pausedMs(other, failedAt - 1_000, failedAt) > 0 ||
        other.events.some(
          (event) => event.type === "retrying" && /^CreateProducer .* did not respond/.test(event.error.message),
        ));
    return (
      kind === "script send failed with TOPIC_CONFLICT" &&
      message.includes("partition count mismatch") &&
      history.scriptRuns.some((run) => run.process !== process && wasStuck(run.process))
    );
  },
};
