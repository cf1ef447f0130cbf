import { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { ClusterMetadata, TopicRecord } from "../state/metadata.ts";
import type { Topic } from "../topics/topic.ts";

/** A topic and the broker that serves it. */
export interface ServedTopic {
  readonly topic: Topic;
  /** The broker's index. */
  readonly broker: number;
}

/** Topic lookup for the methods of `EmbeddedBroker`. */
export interface ClusterTopics {
  /** Returns the names of a topic's partitions, or the topic's name if it is not partitioned. */
  names(topic: string): string[];
  /** Waits until a broker serves the topic. `timeoutMs` can only extend the default limit. */
  waitUntilServed(name: string, timeoutMs?: number): Promise<ServedTopic>;
}

/**
 * Default time to wait for a broker to serve a topic. This is long enough for a failover with the default `failoverMs`.
 */
const defaultWaitMs = 10_000;

export function createClusterTopics(
  metadata: ClusterMetadata,
  find: (record: TopicRecord) => ServedTopic | undefined,
): ClusterTopics {
  return {
    names(topic) {
      const names = metadata.topics.has(topic)
        ? [topic]
        : metadata.namesWithPrefix(`${topic}-part-`).filter((name) => /^\d+$/.test(name.slice(topic.length + 6)));
      if (names.length === 0) {
        throw new RangeError(`topic ${topic} not found; create it with createTopic()`);
      }
      return names.sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
    },
    async waitUntilServed(name, timeoutMs = 0) {
      const record = metadata.topics.get(name) as TopicRecord;
      for (const startedAt = now(); ;) {
        const served = find(record);
        if (served) {
          return served;
        }
        if (now() - startedAt > Math.max(defaultWaitMs, timeoutMs)) {
          throw new DanubeError("UNAVAILABLE", `no broker is serving topic ${name}`);
        }
        await sleep(5);
      }
    },
  };
}
