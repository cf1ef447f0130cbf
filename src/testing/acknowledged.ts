import { DanubeError } from "../errors.ts";
import { printable } from "../lib/safe-text.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import type { ClusterTopics } from "./cluster-topics.ts";
import type { Stored } from "./consumers/stored.ts";

const shown = { messages: 5, characters: 40 };

/** `acknowledged()` of the embedded broker. */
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
          throw new RangeError(`${name} is not reliable: its messages are not acknowledged`);
        }
        const missing = served.topic.missing(subscription);
        if (!missing) {
          const others = [...served.topic.subscriptions.keys()].join(", ") || "none";
          trouble.push(`${name} has no subscription ${subscription}; there is ${others}`);
        } else if (missing.length > 0) {
          trouble.push(
            `${missing.length} messages of ${name} are not acknowledged by ${subscription}: ${list(missing)}`,
          );
        }
      }
      if (trouble.length === 0) {
        return;
      }
      if (now() - startedAt >= timeoutMs) {
        throw new DanubeError("TIMEOUT", `after ${timeoutMs} ms ${trouble.join("; ")}`);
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
