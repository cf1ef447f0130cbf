import type { History, ScriptRun } from "../history.ts";
import { pausedMs } from "../invariants/analysis.ts";
import { roundTripMs } from "../scenario.ts";
import type { Matcher } from "./matcher.ts";

/** The runs of the script whose request has created a topic or partition. */
function creatorsOf(partition: string | undefined, { scriptRuns }: History): ScriptRun[] {
  return scriptRuns.filter(({ process }) =>
    process.events.some(
      (event) =>
        event.type === "retrying" && event.topic === partition && /metadata was created/.test(event.error.message),
    ),
  );
}

/** Failures in creating a topic or finding its owner. */
export const ownershipFailures: Readonly<Record<string, Matcher>> = {
  /**
   * A replica finds the topic missing, and its request to create it reaches the broker to which another replica's
   * request has just assigned it. That broker accepts the producer, and opens a second log.
   */
  "creation-reaches-loading-owner": ({ kind, id = "" }, { scenario, history }) => {
    const losses = history.losses.filter(({ cause }) => cause === "early-producer-opens-second-log");
    const affected = kind === "early-producer-opens-second-log" ? losses : losses.filter(({ ids }) => ids.has(id));
    const windowMs = 2 * roundTripMs(scenario.script?.link ?? "lan");
    const timesOf = (run: ScriptRun, topic: string, pattern: RegExp) =>
      run.process.events
        .filter((event) => "topic" in event && event.topic === topic)
        .filter((event) => pattern.test(event.type === "retrying" ? event.error.message : event.type))
        .map(({ at }) => at);
    const wasAcceptedAsCreation = (topic: string) =>
      history.scriptRuns.some((run) => {
        // A creator finds the owner just as early, but with a lookup.
        const isCreator = timesOf(run, topic, /metadata was created/).length > 0;
        const acceptance = isCreator ? /is being created/ : /^owner-found$|is being created/;
        const [acceptedAt = Number.NaN] = timesOf(run, topic, acceptance);
        return history.scriptRuns
          .flatMap((other) => (other === run ? [] : timesOf(other, topic, /metadata was created/)))
          .some((createdAt) => Math.abs(acceptedAt - createdAt) <= windowMs);
      });
    return affected.length > 0 && affected.every(({ topic }) => wasAcceptedAsCreation(topic));
  },

  /**
   * A replica freezes while it creates a partitioned topic. Another one sees the count stand still, and takes it for
   * final. See "Topics and producers" in docs/known-issues.md.
   */
  "frozen-creator-leaves-too-few-partitions": ({ kind, message, process }, { history }) => {
    const [, topic, found] = /mismatch for (\S+): requested \d+, found (\d+)/.exec(message) ?? [];
    const sends = history.scriptRuns.find((run) => run.process === process)?.sends;
    const failedAt = sends?.find(({ error }) => error?.code === "TOPIC_CONFLICT")?.settledAt ?? 0;
    return (
      kind === "script send failed with TOPIC_CONFLICT" &&
      creatorsOf(`${topic}-part-${Number(found) - 1}`, history).some(
        (creator) => creator.process !== process && pausedMs(creator.process, failedAt - 1_000, failedAt) > 0,
      )
    );
  },
};
