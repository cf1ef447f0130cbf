import type { ScriptRun } from "../history.ts";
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
};
