import type { History, ProcessRecord } from "../history.ts";
import { logOf, windowSize } from "../invariants/handling.ts";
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

  /** The same happens to an active failover replica. The broker promotes no other one while that connection lasts. */
  "vanished-replica-stays-active": ({ kind, subscription, send }, { services, history, storedById }) => {
    const service = services.find((entry) => entry.subscription === subscription);
    const partition = storedById.get(send?.id ?? "")?.[0]?.topic;
    return (
      kind === "message lost" &&
      service?.spec.type === "failover" &&
      !history.consumedAt.has(`${subscription} ${send?.id}`) &&
      service.processes.some((process) => hasVanished(process, partition, history))
    );
  },
};
