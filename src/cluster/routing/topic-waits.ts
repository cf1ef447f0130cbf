import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { withoutPartition } from "../names/topic-name.ts";

/**
 * The waits that keep a new topic or subscription from losing messages. They say nothing about a broker's health, so
 * the timeouts of `createProducer` and `subscribe` exclude them. The partitions of a topic count as that topic.
 */
export interface TopicWaits {
  /**
   * Waits until `time`, on the monotonic clock. Rejects if `signal` aborts. `callsMs` is the expected duration of the
   * calls that the wait adds, which counts as part of it.
   */
  until(topic: string, time: number, signal: AbortSignal, callsMs?: number): Promise<void>;
  /**
   * Reports the duration of the topic's current and future waits, in advance. Overlapping waits count once. Returns a
   * function that stops reporting.
   */
  watch(topic: string, onWait: (ms: number) => void): () => void;
}

interface WatchedTopic {
  waitsUntil: number;
  readonly listeners: Set<(ms: number) => void>;
}

export function createTopicWaits(): TopicWaits {
  const topics = new Map<string, WatchedTopic>();

  function watch(name: string, onWait: (ms: number) => void): () => void {
    const topic = withoutPartition(name);
    const entry: WatchedTopic = topics.get(topic) ?? { waitsUntil: 0, listeners: new Set() };
    topics.set(topic, entry);
    entry.listeners.add(onWait);
    if (entry.waitsUntil > now()) {
      onWait(entry.waitsUntil - now());
    }
    return () => {
      if (entry.listeners.delete(onWait) && entry.listeners.size === 0) {
        topics.delete(topic);
      }
    };
  }

  async function until(name: string, time: number, signal: AbortSignal, callsMs = 0): Promise<void> {
    // Keeps the entry for an operation that starts during the wait.
    const stopWatching = watch(name, () => {});
    const entry = topics.get(withoutPartition(name)) as WatchedTopic;
    const addedMs = time + callsMs - Math.max(now(), entry.waitsUntil);
    if (addedMs > 0) {
      entry.waitsUntil = time + callsMs;
      for (const onWait of entry.listeners) {
        onWait(addedMs);
      }
    }
    // A timer may fire slightly early.
    while (now() < time && !signal.aborted) {
      await sleep(Math.ceil(time - now()), signal);
    }
    stopWatching();
    signal.throwIfAborted();
  }

  return { until, watch };
}
