import { unlessAborted } from "../lib/single-flight.ts";
import type { TopicProducer } from "./topic-producer.ts";

/** Runs `check` once, when the first message is sent, and holds messages back until it has finished. */
export function withFirstSendCheck(
  topicProducer: TopicProducer,
  check: (() => Promise<void>) | undefined,
): TopicProducer {
  if (!check) {
    return topicProducer;
  }
  let checking: Promise<unknown> | undefined;
  let isChecked = false;
  return {
    topic: topicProducer.topic,
    state: topicProducer.state,
    lost: (producer, because) => topicProducer.lost(producer, because),
    alive: (producer, signal) => topicProducer.alive(producer, signal),
    latest: () => topicProducer.latest(),
    trouble: () => topicProducer.trouble(),
    troubledSince: () => topicProducer.troubledSince(),
    failover: () => topicProducer.failover(),
    dispatch: () => topicProducer.dispatch(),
    leave: topicProducer.leave,
    current: () => (isChecked ? topicProducer.current() : undefined),
    async get(signal) {
      // The check outlives a message that times out, so that short timeouts cannot restart it forever.
      checking ??= check().then(() => (isChecked = true));
      await unlessAborted(checking, signal);
      return topicProducer.get(signal);
    },
  };
}
