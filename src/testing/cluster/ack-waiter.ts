import { DanubeError } from "../../errors.ts";
import { toPrintable } from "../../lib/safe-text.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { LogEntry } from "../consumers/stored-message.ts";
import type { ClusterTopics } from "./cluster-topics.ts";

const previewLimits = { messages: 5, characters: 40 };

/** Implements `EmbeddedBroker.acknowledged()`. */
export function createAckWaiter(
  topics: ClusterTopics,
): (topic: string, subscription: string, timeoutMs?: number) => Promise<void> {
  return async (topic, subscription, timeoutMs = 10_000) => {
    const startedAt = now();
    for (;;) {
      const problems: string[] = [];
      for (const name of topics.names(topic)) {
        const served = await topics.waitUntilServed(name, startedAt + timeoutMs - now());
        if (!served.topic.record.reliable) {
          throw new RangeError(`cannot wait for acknowledgements: topic ${name} is non-reliable`);
        }
        const unacked = served.topic.unackedMessages(subscription);
        if (!unacked) {
          const existingNames = [...served.topic.subscriptions.keys()].join(", ") || "none";
          problems.push(`subscription ${subscription} not found on ${name} (existing subscriptions: ${existingNames})`);
        } else if (unacked.length > 0) {
          problems.push(
            `subscription ${subscription} has ${unacked.length} unacknowledged message(s) on ${name}: ${formatMessages(unacked)}`,
          );
        }
      }
      if (problems.length === 0) {
        return;
      }
      if (now() - startedAt >= timeoutMs) {
        throw new DanubeError("TIMEOUT", `acknowledged() timed out after ${timeoutMs} ms: ${problems.join("; ")}`);
      }
      await sleep(5);
    }
  };
}

const decoder = new TextDecoder();

function formatMessages(messages: readonly LogEntry[]): string {
  const previews = messages.slice(0, previewLimits.messages).map(({ offset, message }) => {
    return `${offset} "${toPrintable(decoder.decode(message.payload), previewLimits.characters)}"`;
  });
  return previews.join(", ") + (messages.length > previewLimits.messages ? ", …" : "");
}
