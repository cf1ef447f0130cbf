import type { ScriptRun } from "./history.ts";
import type { Analysis, Violation } from "./invariants/analysis.ts";
import { warningsOf } from "./invariants/health.ts";
import { isExclusive, links } from "./scenario.ts";

type Matcher = (violation: Violation, analysis: Analysis) => boolean;

/**
 * Known bugs and limits of the client, by name. Each predicate recognizes the violations that one of them causes, and
 * `scenarios/NAME.json` reproduces it. Remove the entry when you fix the bug, and keep the scenario.
 */
export const expectedFailures: Readonly<Record<string, Matcher>> = {
  /**
   * A replica finds the topic missing, and its request to create it reaches the broker to which another replica's
   * request has just assigned it. That broker accepts the producer, and opens a second log.
   */
  "creation-reaches-loading-owner": ({ kind, id = "" }, { scenario, history }) => {
    const losses = history.losses.filter(({ cause }) => cause === "early-producer-opens-second-log");
    const affected = kind === "early-producer-opens-second-log" ? losses : losses.filter(({ ids }) => ids.has(id));
    const windowMs = 2 * (links[scenario.script?.link ?? "lan"].rttMs ?? 1);
    const timesOf = (run: ScriptRun, topic: string, pattern: RegExp) =>
      run.process.events
        .filter((event) => "topic" in event && event.topic === topic)
        .filter((event) => pattern.test(event.type === "retrying" ? event.error.message : event.type))
        .map(({ at }) => at);
    const wasAcceptedAsCreation = (topic: string) =>
      history.scriptRuns.some((run) => {
        const [acceptedAt = Number.NaN] = timesOf(run, topic, /^owner-found$|is being created/);
        return history.scriptRuns
          .flatMap((other) => (other === run ? [] : timesOf(other, topic, /metadata was created/)))
          .some((createdAt) => Math.abs(acceptedAt - createdAt) <= windowMs);
      });
    return affected.length > 0 && affected.every(({ topic }) => wasAcceptedAsCreation(topic));
  },

  /**
   * Two creations overlap, and one of the two owners is down when the clients look for it. They do not warn, and a
   * later consumer can reach that owner.
   */
  "outage-hides-second-owner": ({ kind, id }, { history }) => {
    const partition = history.scriptStored.find((stored) => stored.id === id)?.topic;
    const creators = history.scriptRuns.filter(({ process }) =>
      process.events.some(
        (event) =>
          event.type === "retrying" && event.topic === partition && /metadata was created/.test(event.error.message),
      ),
    );
    const lostBrokerFirst = ({ process: { events } }: ScriptRun) => {
      // The owner on which the topic has settled is the last one before the subscriptions are created.
      const ofPartition = events.filter((event) => "topic" in event && event.topic === partition);
      const attachedAt = ofPartition.find(({ type }) => type === "attached")?.at ?? 0;
      const foundAt = ofPartition.findLast(({ type, at }) => type === "owner-found" && at <= attachedAt)?.at ?? 0;
      return events
        .filter(({ at }) => at <= foundAt)
        .some((event) =>
          event.type === "retrying" ? /cannot reach broker/.test(event.error.message) : event.type === "disconnected",
        );
    };
    return kind === "listed subscription missed a message" && creators.length > 1 && creators.some(lostBrokerFirst);
  },

  /**
   * A canceled lookup makes a client prefer its next seed, so that short timeouts get past a hung one. If a topic has two
   * owners, that seed can name the other owner. The client warns.
   */
  "abort-changes-the-seed": ({ kind, id }, { scenario, history }) => {
    const partition = history.scriptStored.find((stored) => stored.id === id)?.topic;
    const run = history.scriptRuns.find(({ sends }) => sends.some((send) => send.id === id));
    const warnings = run ? warningsOf(run.process) : [];
    const { disruption, abortAfterMs } = scenario.script ?? {};
    return (
      kind === "listed subscription missed a message" &&
      (disruption?.kind === "abort" || Boolean(abortAfterMs)) &&
      warnings.some(({ code, message }) => code === "AMBIGUOUS_OWNER" && message.startsWith(`${partition} `))
    );
  },

  /**
   * Before 0.17, a replica probes for another reader. If its link is saturated, the active one reclaims the stream too
   * late, so the partition changes hands several times, and each change repeats a window.
   */
  "slow-replicas-trade-a-partition": ({ kind, subscription, send }, { scenario, services }) => {
    const service = services.find((entry) => entry.subscription === subscription);
    if (kind !== "duplicate without a fault" || !service || !send || scenario.cluster.generation !== "0.15") {
      return false;
    }
    const handlers = new Set(service.attemptsById.get(send.id)?.map(({ process }) => process));
    const isSaturated = service.spec.link === "mobile" && service.spec.admin && send.spec.bytes >= 8_192;
    return isExclusive(service.spec) && isSaturated && handlers.size > 1;
  },

  /**
   * On Danube 0.17, the end of a long backlog has only the keys of another replica. The idle replica takes those
   * messages for undelivered.
   */
  "idle-key-shared-replica-suspects-lag": ({ kind, message, subscription }, { scenario, services }) =>
    kind === "healthy application warned SUBSCRIPTION_SUSPECT" &&
    message.includes("more than 256 messages behind") &&
    scenario.cluster.generation === "0.17" &&
    services.some(
      ({ spec, subscription: name }) => name === subscription && spec.type === "key-shared" && spec.replicas > 1,
    ),

  /**
   * After a takeover, the broker gives the new replica a newer message before the unacknowledged ones. Resubscribing at
   * the first message would restore the order, but loses messages on a real broker.
   */
  "takeover-starts-with-a-newer-message": ({ kind, subscription, send, overtaken }, { services }) => {
    const service = services.find((entry) => entry.subscription === subscription);
    if (kind !== "handling order" || !service || !isExclusive(service.spec) || service.processes.length < 2) {
      return false;
    }
    const [from, to] = [overtaken?.startedAt ?? 0, service.attemptsById.get(send?.id ?? "")?.[0]?.startedAt ?? 0];
    return service.processes.some(({ events }) =>
      events.some(({ type, at }) => ["attached", "recovered", "connected"].includes(type) && from <= at && at <= to),
    );
  },

  /**
   * A shared replica vanishes behind a dropped connection. The broker keeps sending it messages, and each waits for the
   * acknowledgement timeout of ten minutes that `admin` has set.
   */
  "vanished-replica-delays-its-messages": ({ kind, subscription }, { scenario, services, history }) =>
    history.isStillBusy &&
    ["services still busy", "message stalled", "message lost"].includes(kind) &&
    scenario.cluster.generation === "0.15" &&
    scenario.events.some((event) => event.kind === "drop-link") &&
    services.some(
      ({ spec, subscription: name }) => name === (subscription ?? name) && spec.admin && !isExclusive(spec),
    ),

  /** The network drops the connection of a key-shared replica as it exits. The broker keeps assigning keys to it. */
  "vanished-replica-keeps-its-keys": ({ kind, subscription, send }, { services, history }) => {
    const service = services.find((entry) => entry.subscription === subscription);
    return (
      kind === "message lost" &&
      service?.spec.type === "key-shared" &&
      !history.consumedAt.has(`${subscription} ${send?.id}`) &&
      service.processes.some(
        ({ wasLinkDropped, stoppedAt = history.quietAt }) => wasLinkDropped && stoppedAt < history.quietAt,
      )
    );
  },

  /**
   * Danube 0.17 stops a subscription 256 messages into its backlog. An exclusive consumer checks for that only if it has
   * received most of them itself, which a replica that took over halfway has not.
   */
  "successor-misses-lag-stall": ({ kind, message, subscription }, { services }) =>
    kind === "bug stall not reported" &&
    message.startsWith("lag-stops-subscription") &&
    services.some(
      (entry) => entry.subscription === subscription && isExclusive(entry.spec) && entry.processes.length > 1,
    ),

  /**
   * A replica that was replaced finishes a job after the broker has restarted with an empty log. Its acknowledgement
   * applies to the new message with the same offset.
   */
  "late-acknowledgement-hits-new-log": ({ kind, subscription, send }, { services, history }) => {
    const consumedAt = history.consumedAt.get(`${subscription} ${send?.id}`);
    const attempts = services.find((service) => service.subscription === subscription)?.attempts ?? [];
    const logLosses = history.losses.filter(({ cause }) => cause === "killed-broker-loses-log");
    return (
      kind === "message lost" &&
      consumedAt !== undefined &&
      attempts.some(
        ({ startedAt, endedAt = 0 }) =>
          Math.abs(consumedAt - endedAt) < 1_000 && logLosses.some(({ at }) => startedAt < at && at < endedAt),
      )
    );
  },
};
