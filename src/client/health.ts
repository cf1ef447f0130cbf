import type { Cluster } from "../cluster/cluster.ts";
import type { Condition } from "../cluster/health/stall-monitor.ts";
import { checkIfDefined, checkInteger, checkOptions } from "../lib/check.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { Danube, DanubeStatus, Health, HealthOptions } from "./danube.ts";

/**
 * Implements `Danube.health`, and returns it with the `ready` method that belongs to it.
 *
 * @param isPerRequest Whether the client serves one request of a Worker. The request ends before a background check
 * does, so `health` also reports the result of the application's own call to `ready`.
 */
export function createHealth(
  client: Pick<Danube, "ready"> & { state(): DanubeStatus["state"] },
  { brokers, events, stalls }: Cluster,
  isPerRequest = false,
): Pick<Danube, "ready" | "health"> {
  let isChecking = false;
  // Result of the latest broker check. The check is needed because a service that is not ready receives no traffic, and
  // therefore makes no other calls that would detect that the brokers have recovered.
  let lastCheck: { failure?: string } | undefined;
  const noResponseMessage = `no broker has responded yet${isPerRequest ? "; in a Worker, await ready() before health()" : ""}`;

  async function checkBrokers(): Promise<void> {
    try {
      await client.ready();
      lastCheck = {};
    } catch (error) {
      lastCheck = { failure: errorText(error) };
      throw error;
    }
  }

  async function checkInBackground(): Promise<void> {
    isChecking = true;
    await checkBrokers().catch(() => {});
    isChecking = false;
  }

  function health(options: HealthOptions = {}): Health {
    checkOptions("the options of health()", options, ["stuckAfterMs"]);
    checkIfDefined(checkInteger, { ...options });
    const state = client.state();
    if (state !== "open") {
      return healthAfterClose(state);
    }
    if (!isChecking) {
      void checkInBackground();
    }
    const hasResult = lastCheck || events.count("owner-found") > 0 || brokers.status().some(({ answered }) => answered);
    const outage = hasResult ? lastCheck?.failure : noResponseMessage;
    const conditions = stalls.conditions(options.stuckAfterMs).filter(({ level }) => level !== "info");
    return {
      ready: !outage && conditions.every(({ level }) => level === "degraded"),
      live: conditions.every(({ level }) => level !== "dead"),
      reasons: [...(outage ? [outage] : []), ...conditions.map(reasonOf)],
    };
  }

  return { ready: isPerRequest ? checkBrokers : client.ready, health };
}

export function healthAfterClose(state: "closing" | "closed"): Health {
  return { ready: false, live: state === "closing", reasons: [`the client is ${state}`] };
}

/** The message of a stall is also a warning, and therefore already says what it is about. */
function reasonOf({ code, topic, subscription, message }: Condition): string {
  return code || !subscription ? message : `subscription ${subscription} on ${topic}: ${message}`;
}
