import { settleMs } from "../../../../src/cluster/routing/new-topics.ts";
import type { History, ScriptRun } from "../history.ts";
import { pausedMs, type Violation } from "../invariants/analysis.ts";
import { hasWarnedOfTwoOwners } from "../invariants/health.ts";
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

/** The partition of a message that a listed subscription has missed, if it had two owners and neither delivered it. */
function splitPartitionOf({ kind, subscription, id }: Violation, history: History): string | undefined {
  const partition = history.scriptStored.find((stored) => stored.id === id)?.topic ?? "";
  const isUndelivered =
    kind === "listed subscription missed a message" && !history.consumedAt.has(`${subscription} ${id}`);
  return isUndelivered && history.splitPartitions.has(partition) ? partition : undefined;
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
        (creator) => creator.process !== process && pausedMs(creator.process, failedAt - settleMs, failedAt) > 0,
      )
    );
  },

  /**
   * Two creations overlap, and one of the two owners is down when the clients look for it. They do not warn, and a
   * later consumer can reach that owner.
   */
  "outage-hides-second-owner": (violation, { scenario, history }) => {
    const partition = splitPartitionOf(violation, history);
    const creators = creatorsOf(partition, history);
    const lostBrokerFirst = ({ process: { events } }: ScriptRun) => {
      // The owner on which the topic has settled is the last one before the subscriptions are created.
      const ofPartition = events.filter((event) => "topic" in event && event.topic === partition);
      const attachedAt = ofPartition.find(({ type }) => type === "attached")?.at ?? 0;
      const found = ofPartition.filter(({ type, at }) => type === "owner-found" && at <= attachedAt);
      // The lookup that settles the topic emits no event if it confirms the first owner.
      const lookupMs = 2 * roundTripMs(scenario.script?.link ?? "lan");
      const settledAt = Math.max(...found.map(({ at }, index) => (index === 0 ? at + settleMs + lookupMs : at)));
      // The creator that notices the outage need not be the one that creates the subscriptions.
      return creators
        .flatMap(({ process }) => process.events)
        .filter(({ at }) => at <= Math.min(settledAt, attachedAt))
        .some((event) =>
          event.type === "retrying" ? /cannot reach broker/.test(event.error.message) : event.type === "disconnected",
        );
    };
    return partition !== undefined && creators.length > 1 && creators.some(lostBrokerFirst);
  },

  /**
   * Two creations overlap behind a proxy that spreads lookups over the brokers. A producer then publishes to the owner
   * on which no subscription was created. See "Two owners" in docs/known-issues.md.
   */
  "proxy-reaches-both-owners": (violation, { scenario, history }) => {
    const partition = splitPartitionOf(violation, history);
    const ownerAt = ({ process }: ScriptRun, time: number) =>
      process.events
        .filter((event) => event.type === "owner-found")
        .findLast(({ topic, at }) => topic === partition && at <= time)?.brokerUrl;
    const subscribedOwners = history.scriptRuns.flatMap((run) =>
      run.process.events
        .filter((event) => event.type === "attached" && event.topic === partition)
        .map(({ at }) => ownerAt(run, at)),
    );
    const wasSentElsewhere = (run: ScriptRun) =>
      run.sends.some(
        (send) => send.id === violation.id && !subscribedOwners.includes(ownerAt(run, send.settledAt ?? 0)),
      );
    return (
      partition !== undefined &&
      scenario.cluster.proxy === true &&
      creatorsOf(partition, history).length > 1 &&
      subscribedOwners.length > 0 &&
      history.scriptRuns.some(wasSentElsewhere)
    );
  },

  /**
   * Two creations overlap behind a proxy that spreads lookups, and none names the second owner before the topic has
   * settled. A producer then switches to that owner without a warning. See "Two owners" in docs/known-issues.md.
   */
  "proxy-hides-second-owner": (violation, { scenario, history }) => {
    const partition = splitPartitionOf(violation, history);
    const wasSentToUnknownOwner = ({ process, sends }: ScriptRun) => {
      const settledAt = sends.find((send) => send.id === violation.id)?.settledAt ?? 0;
      const events = process.events.filter(({ at }) => at <= settledAt);
      const attachment = events.find((event) => event.type === "attached" && event.topic === partition);
      const found = events.filter((event) => event.type === "owner-found");
      const owner = found.findLast(({ topic }) => topic === partition)?.brokerUrl;
      const discovery = found.find(({ brokerUrl }) => brokerUrl === owner);
      return attachment !== undefined && discovery !== undefined && discovery.at > attachment.at;
    };
    return (
      partition !== undefined &&
      scenario.cluster.proxy === true &&
      creatorsOf(partition, history).length > 1 &&
      history.scriptRuns.some(wasSentToUnknownOwner)
    );
  },

  /**
   * Two creations overlap behind a proxy that spreads lookups, and the lookups of each creator name only one of the two
   * owners. Each creates the subscriptions on its own, and neither can warn. See "Two owners" in docs/known-issues.md.
   */
  "proxy-shows-each-creator-one-owner": (violation, { scenario, history }) => {
    const partition = splitPartitionOf(violation, history);
    /** The only owner that a run has found, provided that it has subscribed there. */
    const soleOwnerOf = ({ process: { events } }: ScriptRun) => {
      const found = events.filter((event) => event.type === "owner-found").filter(({ topic }) => topic === partition);
      const hasSubscribed = events.some(
        (event) =>
          event.type === "attached" && event.topic === partition && event.subscription === violation.subscription,
      );
      return hasSubscribed && new Set(found.map(({ brokerUrl }) => brokerUrl)).size === 1 ? [found[0]?.brokerUrl] : [];
    };
    return (
      partition !== undefined &&
      scenario.cluster.proxy === true &&
      new Set(creatorsOf(partition, history).flatMap(soleOwnerOf)).size > 1
    );
  },

  /**
   * A proxy that rejects `*` and spreads lookups at random can miss the owner of a similar name in every poll of a slow
   * client. The client warns, and finds the owner in its next attempt, which can be too late for a short timeout. See
   * "Other gateways" in docs/proxies.md.
   */
  "proxy-misses-the-owner": (
    { kind, message, send, process = send?.process, at = send?.startedAt ?? 0 },
    { scenario },
  ) => {
    const [, partition] = /ambiguous owner of (\S+): /.exec(message) ?? [];
    return (
      (kind === "healthy application warned AMBIGUOUS_OWNER" || kind === "healthy send failed") &&
      scenario.cluster.proxy === true &&
      scenario.topic.hasSimilarNames === true &&
      process?.events.some((event) => event.type === "owner-found" && event.topic === partition && event.at >= at) ===
        true
    );
  },

  /**
   * A lookup that the application aborts makes a client prefer its next seed, so that short timeouts get past a hung
   * one. If a topic has two owners, that seed can name the other owner. The client warns.
   */
  "abort-changes-the-seed": (violation, { history }) => {
    const partition = splitPartitionOf(violation, history);
    const run = history.scriptRuns.find(({ sends }) => sends.some((send) => send.id === violation.id));
    const foundOwnerAfterAbort = ({ process, canceledAt = Number.POSITIVE_INFINITY }: ScriptRun) =>
      process.events.some(
        (event) => event.type === "owner-found" && event.topic === partition && event.at >= canceledAt,
      );
    return (
      partition !== undefined &&
      history.scriptRuns.some(foundOwnerAfterAbort) &&
      run !== undefined &&
      hasWarnedOfTwoOwners(run.process, partition)
    );
  },

  /**
   * Like `abort-changes-the-seed`, but `createTimeoutMs` aborts the lookup, after the subscription was created on the
   * first owner. The repeated creation reaches the other one.
   */
  "timeout-changes-the-seed": (violation, { scenario, history }) => {
    const partition = splitPartitionOf(violation, history);
    const timeoutMs = scenario.script?.createTimeoutMs ?? Number.POSITIVE_INFINITY;
    const changedOwnerAfterTimeout = ({ process }: ScriptRun) => {
      const events = process.events.filter((event) => "topic" in event && event.topic === partition);
      const first = events.find((event) => event.type === "attached");
      const changedAfter = Math.max(first?.at ?? Number.POSITIVE_INFINITY, process.startedAt + timeoutMs);
      return (
        hasWarnedOfTwoOwners(process, partition) &&
        events.some((event) => event.type === "owner-found" && event.at > changedAfter && event.url !== first?.url)
      );
    };
    return partition !== undefined && history.scriptRuns.some(changedOwnerAfterTimeout);
  },
};
