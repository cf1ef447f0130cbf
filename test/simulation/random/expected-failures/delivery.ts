import { maxProbeHoldMs } from "../../../../src/consumer/partition/standby.ts";
import { adminAckTimeoutMs, redeliveryDelayMs } from "../execute.ts";
import type { History, ProcessRecord } from "../history.ts";
import type { ServiceHistory } from "../invariants/analysis.ts";
import { logOf, windowSize } from "../invariants/handling.ts";
import { callSampleMs } from "../monitor.ts";
import { isExclusive, roundTripMs } from "../scenario.ts";
import type { Matcher } from "./matcher.ts";

/** Whether a replica has exited behind a dropped connection, so that a partition still counts it as connected. */
function hasVanished(replica: ProcessRecord, partition: string | undefined, { quietAt }: History): boolean {
  const { linkDroppedAt, stoppedAt = quietAt, events } = replica;
  return (
    linkDroppedAt !== undefined &&
    stoppedAt < quietAt &&
    !events.some((event) => event.type === "attached" && event.topic === partition && event.at > linkDroppedAt)
  );
}

/** Messages that a service handles twice, late or never. */
export const deliveryFailures: Readonly<Record<string, Matcher>> = {
  /**
   * Before 0.17, a replica probes for another reader. If its link is saturated, the active one reclaims the stream too
   * late, so the partition changes hands several times, and each change repeats a window.
   */
  "slow-replicas-trade-a-partition": ({ kind, subscription, send }, analysis) => {
    const { scenario, services } = analysis;
    const service = services.find((entry) => entry.subscription === subscription);
    if (kind !== "duplicate without a fault" || !service || !send || scenario.cluster.generation !== "0.15") {
      return false;
    }
    const log = logOf(analysis, send.id);
    const successes = service.attempts.filter(({ id, result }) => result === "succeeded" && log.includes(id));
    const copies = successes.filter(({ id }) => id === send.id);
    const isOncePerReplica = new Set(copies.map(({ process }) => process)).size === copies.length;
    const isInFirstWindow = copies.slice(1).every((repeat) =>
      successes
        .slice(0, successes.indexOf(repeat))
        .slice(-windowSize)
        .some(({ process }) => process !== repeat.process),
    );
    const partition = analysis.storedById.get(send.id)?.[0]?.topic;
    const attachments = service.processes
      .flatMap(({ events }) => events)
      .filter((event) => event.type === "attached" && event.topic === partition);
    // Replicas that never stop trading the partition would also repeat only first windows.
    const repeats = successes.length - new Set(successes.map(({ id }) => id)).size;
    const isBounded = repeats <= windowSize * attachments.length;
    const hasWaited = copies.some(({ startedAt }) => startedAt - (send.settledAt ?? startedAt) > maxProbeHoldMs);
    const isSaturated = service.spec.link === "mobile" && service.spec.admin && send.spec.bytes >= 8_192 && hasWaited;
    return isExclusive(service.spec) && isSaturated && isOncePerReplica && isInFirstWindow && isBounded;
  },

  /**
   * A shared replica vanishes behind a dropped connection. The broker keeps sending it messages, and each waits for the
   * acknowledgement timeout of ten minutes that `admin` has set.
   */
  "vanished-replica-delays-its-messages": ({ kind, subscription, send }, analysis) => {
    const { scenario, services, history, sendsById, storedById } = analysis;
    const isStillOnBroker = kind === "message lost" && !history.consumedAt.has(`${subscription} ${send?.id}`);
    const partitionOf = (id: string) => storedById.get(id)?.[0]?.topic;
    /** Whether messages that had waited for the timeout were still arriving when the scenario stopped waiting. */
    const wasCatchingUp = ({ attempts, processes }: ServiceHistory, deadline: number) =>
      attempts.some(
        ({ id, startedAt }) =>
          (!send || partitionOf(id) === partitionOf(send.id)) &&
          startedAt - (sendsById.get(id)?.startedAt ?? startedAt) >= adminAckTimeoutMs &&
          startedAt >= deadline - redeliveryDelayMs(scenario) &&
          processes.some((process) => hasVanished(process, partitionOf(id), history)),
      );
    return (
      history.isStillBusy &&
      (kind === "services still busy" || kind === "message stalled" || isStillOnBroker) &&
      scenario.cluster.generation === "0.15" &&
      services
        .filter(({ spec, subscription: name }) => name === (subscription ?? name) && spec.admin && !isExclusive(spec))
        .some((service) => wasCatchingUp(service, isStillOnBroker ? history.endedAt : history.quietAt))
    );
  },

  /**
   * The network drops the connection of a key-shared replica as it exits. The broker keeps assigning keys to it. Once
   * their messages fill the window, the other keys of the partition stall too.
   */
  "vanished-replica-keeps-its-keys": ({ kind, subscription, send }, analysis) => {
    const { services, history, sendsById } = analysis;
    const service = services.find((entry) => entry.subscription === subscription);
    const partition = analysis.storedById.get(send?.id ?? "")?.[0]?.topic;
    const vanishedAt = service?.processes.findLast((process) => hasVanished(process, partition, history))?.stoppedAt;
    if (kind !== "message lost" || service?.spec.type !== "key-shared" || !send || vanishedAt === undefined) {
      return false;
    }
    const log = logOf(analysis, send.id);
    const backlog = log.filter((id) => !history.consumedAt.has(`${subscription} ${id}`));
    const window = backlog.slice(0, windowSize);
    const blockers = window.includes(send.id) ? [send.id] : window;
    // A replica that leaves can pass its keys to the vanished one, so only those that stay to the end count.
    const servedKeys = service.attempts
      .filter(({ id, process: { stoppedAt = 0 } }) => stoppedAt >= history.quietAt && log.includes(id))
      .filter(({ id }) => (sendsById.get(id)?.startedAt ?? 0) > vanishedAt)
      .map(({ id }) => sendsById.get(id)?.key);
    return backlog.includes(send.id) && blockers.every((id) => !servedKeys.includes(sendsById.get(id)?.key));
  },

  /**
   * An idle key-shared consumer resubscribes until it knows the dispatch, and the broker drops a non-reliable message
   * meanwhile. See "Non-reliable topics" in docs/known-issues.md.
   */
  "renewal-before-the-dispatch-is-known": ({ kind, subscription, send }, analysis) => {
    const { scenario, services, history } = analysis;
    const service = services.find((entry) => entry.subscription === subscription);
    if (kind !== "message lost" || service?.spec.type !== "key-shared" || !send) {
      return false;
    }
    const { startedAt, settledAt = 0 } = send;
    // A second message shows the dispatch.
    const isUnaware = (process: ProcessRecord) =>
      process.startedAt < startedAt &&
      startedAt < (process.stoppedAt ?? 0) &&
      service.attempts.filter((attempt) => attempt.process === process && attempt.startedAt < startedAt).length < 2;
    // The message arrived less than a round trip before its send settled. A Subscribe call disconnects its consumer for
    // one round trip, and is recorded up to one sample late.
    const from = settledAt - roundTripMs(send.spec.link) - roundTripMs(service.spec.link);
    const wasDisconnected = history.subscribeCalls.some((at) => from <= at && at <= settledAt + callSampleMs);
    // The broker records nothing for a message that finds no consumer.
    const foundNoConsumer = (id: string) =>
      !history.consumedAt.has(`${subscription} ${id}`) &&
      !history.losses.some((loss) => loss.subscription === subscription && loss.ids.has(id));
    return (
      scenario.topic.dispatch === "non-reliable" &&
      scenario.cluster.generation !== "0.15" &&
      wasDisconnected &&
      foundNoConsumer(send.id) &&
      !logOf(analysis, send.id).every(foundNoConsumer) &&
      service.processes.some(isUnaware)
    );
  },

  /**
   * A replica that was replaced finishes a job after the broker has restarted with an empty log. Its acknowledgement
   * applies to the new message with the same offset.
   */
  "late-acknowledgement-hits-new-log": ({ kind, subscription, send }, analysis) => {
    const { services, history, storedById } = analysis;
    const consumedAt = history.consumedAt.get(`${subscription} ${send?.id}`);
    if (kind !== "message lost" || !send || consumedAt === undefined) {
      return false;
    }
    const partition = storedById.get(send.id)?.[0]?.topic;
    const attempts = services.find((service) => service.subscription === subscription)?.attempts ?? [];
    const logLosses = history.losses.filter(
      ({ cause, topic }) => cause === "killed-broker-loses-log" && topic === partition,
    );
    return attempts.some(
      ({ id, startedAt, endedAt = 0 }) =>
        storedById.get(id)?.[0]?.topic === partition &&
        Math.abs(consumedAt - endedAt) < 1_000 &&
        logLosses.some(({ at }) => startedAt < at && at < endedAt),
    );
  },
};
