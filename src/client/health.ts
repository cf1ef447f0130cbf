import type { Consumers } from "../consumer/consumers.ts";
import type { Finding } from "../consumer/diagnostics/findings.ts";
import { checkGiven, checkInteger, checkOptions } from "../lib/check.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { Danube } from "./danube.ts";

/** See `Danube.health`. */
export function createHealth(danube: Pick<Danube, "ready" | "status">, { open, opening }: Consumers): Danube["health"] {
  let isAsking = false;
  /** Of the latest question to the brokers. A service that is not ready gets no requests, so no other call would show that they are back. */
  let answer: { failure?: string } | undefined;

  async function ask(): Promise<void> {
    isAsking = true;
    answer = await danube.ready().then(
      () => ({}),
      (error) => ({ failure: errorText(error) }),
    );
    isAsking = false;
  }

  return (options = {}) => {
    checkOptions("the options of health()", options, ["stuckAfterMs"]);
    checkGiven(checkInteger, { ...options });
    const { stuckAfterMs = Number.POSITIVE_INFINITY } = options;
    const { state, connections, counters, producers } = danube.status();
    if (state !== "open") {
      const live = state !== "closed";
      return { ready: false, live, reasons: [`the client is ${live ? "closing" : "closed"}`] };
    }
    if (!isAsking) {
      void ask();
    }
    const isHeard = answer || counters.ownersFound > 0 || connections.some(({ answered }) => answered);
    const unready = [
      isHeard ? answer?.failure : "no broker has answered yet",
      ...[...opening].map(({ topic }) => `subscribe() to ${topic} has not resolved`),
      // Producers look for their broker only while messages wait.
      ...producers
        .flatMap(({ queuedMessages, recovering }) => (queuedMessages > 0 ? recovering : []))
        .map(({ topic, error }) => `messages wait for the broker of ${topic}: ${error.message}`),
    ];
    const found = unready.flatMap((text): Finding[] => (text ? [{ level: "unready", text }] : []));
    for (const one of open) {
      for (const { level, text } of one.findings(stuckAfterMs).filter(({ level }) => level !== "note")) {
        const { topic, subscription } = one.status();
        found.push({ level, text: `the subscription ${subscription} of ${topic}: ${text}` });
      }
    }
    return {
      ready: found.every(({ level }) => level === "standby"),
      live: found.every(({ level }) => level !== "dead"),
      reasons: found.map(({ text }) => text),
    };
  };
}
