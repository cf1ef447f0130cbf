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
