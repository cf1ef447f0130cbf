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
    ...topicProducer,
    current: () => (isChecked ? topicProducer.current() : undefined),
    async get(signal) {
      // The check outlives a message that times out, so that short timeouts cannot restart it forever.
      checking ??= check().then(() => (isChecked = true));
      await unlessAborted(checking, signal);
      return topicProducer.get(signal);
    },
  };
}
