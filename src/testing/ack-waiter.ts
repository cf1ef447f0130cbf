import { DanubeError } from "../errors.ts";
import { printable } from "../lib/safe-text.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { ClusterTopics } from "./cluster-topics.ts";
import type { Stored } from "./consumers/stored-message.ts";

const shown = { messages: 5, characters: 40 };

/** Implements `EmbeddedBroker.acknowledged()`. */
export function createAcknowledged(
  topics: ClusterTopics,
): (topic: string, subscription: string, timeoutMs?: number) => Promise<void> {
  return async (topic, subscription, timeoutMs = 10_000) => {
    const startedAt = now();
    for (;;) {
      const trouble: string[] = [];
      for (const name of topics.names(topic)) {
        const served = await topics.served(name);
        if (!served.topic.record.reliable) {
          throw new RangeError(`cannot wait for acknowledgements: topic ${name} is non-reliable`);
        }
        const missing = served.topic.missing(subscription);
        if (!missing) {
          const others = [...served.topic.subscriptions.keys()].join(", ") || "none";
          trouble.push(`subscription ${subscription} not found on ${name} (existing subscriptions: ${others})`);
        } else if (missing.length > 0) {
          trouble.push(
            `subscription ${subscription} has ${missing.length} unacknowledged message(s) on ${name}: ${list(missing)}`,
          );
        }
      }
      if (trouble.length === 0) {
        return;
      }
      if (now() - startedAt >= timeoutMs) {
        throw new DanubeError("TIMEOUT", `acknowledged() timed out after ${timeoutMs} ms: ${trouble.join("; ")}`);
      }
      await sleep(5);
    }
  };
}

const decoder = new TextDecoder();

function list(messages: readonly Stored[]): string {
  const texts = messages.slice(0, shown.messages).map(({ offset, message }) => {
    return `${offset} "${printable(decoder.decode(message.payload), shown.characters)}"`;
  });
  return texts.join(", ") + (messages.length > shown.messages ? ", …" : "");
}
