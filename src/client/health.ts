import type { StallMonitor } from "../cluster/stall-monitor.ts";
import type { Consumers } from "../consumer/consumers.ts";
import type { Finding } from "../consumer/diagnostics/findings.ts";
import type { TrackedSubscription } from "../consumer/open-subscription.ts";
import { checkGiven, checkInteger, checkOptions } from "../lib/check.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { Danube } from "./danube.ts";

/** See `Danube.health`. */
export function createHealth(
  danube: Pick<Danube, "ready" | "status">,
  { open, opening }: Consumers,
  stalls: StallMonitor,
): Danube["health"] {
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
      // Temporary subscriptions come and go with the requests of a service that is ready.
      ...[...opening]
        .filter(({ temporary }) => !temporary)
        .map(({ topic }) => `subscribe() to ${topic} has not resolved`),
      // Producers look for their broker only while messages wait.
      ...producers
        .flatMap(({ queuedMessages, recovering }) => (queuedMessages > 0 ? recovering : []))
        .map(({ topic, error }) => `messages wait for the broker of ${topic}: ${error.message}`),
    ];
    const found = unready.flatMap((text): Finding[] => (text ? [{ level: "unready", text }] : []));
    found.push(...stalls.current().map(({ level, message }) => ({ level, text: message })));
    for (const one of open) {
      for (const { level, text } of findingsOf(one, stuckAfterMs)) {
        const { topic, subscription } = one.status();
        found.push({ level, text: `the subscription ${subscription} of ${topic}: ${text}` });
      }
    }
    return {
      ready: found.every(({ level }) => level === "standby" || level === "degraded"),
      live: found.every(({ level }) => level !== "dead"),
      reasons: found.map(({ text }) => text),
    };
  };
}

function findingsOf(subscription: TrackedSubscription, stuckAfterMs: number): Finding[] {
  const findings = subscription.findings(stuckAfterMs).filter(({ level }) => level !== "note");
  const isGoing = subscription.options.temporary && subscription.isStopped();
  return isGoing ? findings.filter(({ level }) => level === "dead") : findings;
}
