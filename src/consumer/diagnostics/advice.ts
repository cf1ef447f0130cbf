// Warnings of things that work as they are meant to, and surprise newcomers: a subscription that is slow, stands still, or loses messages.

import type { Cluster } from "../../cluster/cluster.ts";
import type { EventLog } from "../../events.ts";
import { isNonReliable } from "../../protocol/is-non-reliable.ts";
import type { Dispatcher } from "../dispatcher.ts";
import type { OnTaken } from "../run.ts";
import type { RunOptions } from "../subscription.ts";

/** So many messages without a key that wait while a handler is idle are no coincidence. */
const fewWaiting = 4;
const askMs = 5_000;

/** Another program may have created the topic, as non-reliable, which is the default of `createProducer`. */
export async function checkDispatch(cluster: Cluster, topic: string, topicName: string): Promise<void> {
  const { assigned, target } = await cluster.ownership.owner(topicName);
  if (assigned && (await isNonReliable(cluster.brokers, target, topicName, { timeoutMs: askMs }))) {
    const words = `${topic} exists and is not reliable, though "create" asks for that: what comes while nobody reads is lost`;
    const how = `delete it (danube topics delete ${topic}), and have its producers use dispatch: "reliable", too`;
    cluster.events.warn("TOPIC_NOT_RELIABLE", `${words}; ${how}`, { options: ["create"] });
  }
}

/** A program that asks for eight handlers, and sends no keys, gets one: `order` is "key" by default. */
export function watchKeys(events: EventLog, partitions: number, options: RunOptions | undefined): OnTaken {
  const concurrency = options?.concurrency ?? 1;
  let isOver = options?.order !== undefined || concurrency <= partitions;
  return (running, waiting) => {
    let count = 0;
    for (const { delivery } of isOver || running >= concurrency ? [] : waiting) {
      if (delivery.message.routingKey) {
        return;
      }
      if (++count === fewWaiting) {
        isOver = true;
        const words = `messages of ${delivery.source.topic} have no key, and run() keeps their order: it handles ${partitions} at once, not ${concurrency}`;
        const how = `run(handler, { concurrency: ${concurrency}, order: "none" }) handles ${concurrency}, in any order`;
        return events.warn("CONCURRENCY_UNUSED", `${words}; ${how}`);
      }
    }
  };
}

export function warnOfClose<T>({ inFlight, host }: Dispatcher<T>, subscription: string, timeoutMs: number): void {
  const isManual = [...inFlight].some(({ throughAt }) => throughAt !== undefined);
  const what = isManual ? "ack() or nack() of" : "the handling of";
  const apiHint = isManual ? "" : "; a loop is left by break or stop()";
  const words = `closing the subscription ${subscription} waits for ${what} ${inFlight.size} messages`;
  host.events.warn("CLOSE_WAITS", `${words}, ${timeoutMs / 1_000} s at most${apiHint}`, { apiHint });
}
