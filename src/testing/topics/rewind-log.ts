import type { ClusterObserver } from "../state/fault-effects.ts";
import type { TopicRecord } from "../state/metadata.ts";
import type { BrokerFault } from "../types.ts";

/**
 * Makes the log of an unloaded topic continue at the earlier offset `end`. The cursors stay, so a subscription loses its
 * backlog after that offset, and skips new messages up to its cursor.
 */
export function rewindLog(
  record: TopicRecord,
  end: number,
  cause: BrokerFault,
  observer: ClusterObserver | undefined,
): void {
  const { log } = record;
  if (!log || log.messages.length <= end) {
    return;
  }
  const rewound = log.messages.slice(0, end);
  record.log = { ...log, messages: rewound };
  record.storedLength = end;
  for (const [subscription, offset] of log.cursors) {
    const cursor = Math.max(end, Number(offset));
    const messages = () => [...log.messages.slice(cursor), ...rewound.slice(end, cursor)];
    observer?.onLoss({ cause, topic: record.name, subscription, messages });
  }
}

/**
 * Drops the messages that a dead owner has not exported. Only the stored cursors, which `cursor-is-stored-late` uses,
 * stay ahead of the log.
 */
export function dropUnexported(record: TopicRecord, cause: BrokerFault, observer: ClusterObserver | undefined): void {
  const { log, storedLength: end = 0 } = record;
  if (!log) {
    return;
  }
  const cursors = new Map<string, bigint>();
  for (const [subscription, cursor] of log.cursors) {
    cursors.set(subscription, BigInt(Math.min(Number(cursor), end)));
    const lost = log.messages.slice(Math.max(Number(cursor), end));
    if (lost.length > 0) {
      observer?.onLoss({ cause, topic: record.name, subscription, messages: () => lost });
    }
  }
  record.lost = log.messages.length > end ? { length: log.messages.length, at: Date.now() } : record.lost;
  record.log = { ...log, messages: log.messages.slice(0, end), cursors, killedOn: undefined };
}

/** Exports the log of an unloaded topic, as an owner does that hands it over, or that has restored it after a crash. */
export function exportLog(record: TopicRecord): void {
  const length = record.log?.messages.length ?? 0;
  if (length !== (record.storedLength ?? 0)) {
    record.storedLength = length;
    record.storedAt = Date.now();
    record.lost = undefined;
  }
}
