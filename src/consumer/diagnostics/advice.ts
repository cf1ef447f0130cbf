// Warnings of things that work as they are meant to, and surprise newcomers: a subscription that is slow, stands still, or loses messages.

import type { Cluster } from "../../cluster/cluster.ts";
import type { EventLog } from "../../events.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { isNonReliable } from "../../protocol/is-non-reliable.ts";
import type { Dispatcher } from "../dispatcher.ts";
import type { OnTaken } from "../run.ts";
import type { RunOptions } from "../subscription.ts";

/** So many messages without a key that wait while a handler is idle are no coincidence. */
const fewWaiting = 4;
/** Work in the background may take its time. */
const leftOpenMs = 20_000;
const lookEveryMs = 2_000;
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

/** A program with `ack: "manual"` may forget it in one branch. */
export async function watchAcks<T>(dispatcher: Dispatcher<T>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await sleep(lookEveryMs, signal);
    const { inFlight, host } = dispatcher;
    const left = [...inFlight].filter(({ outcome, throughAt = now() }) => !outcome && now() - throughAt >= leftOpenMs);
    for (const source of new Set(left.map(({ delivery }) => delivery.source))) {
      const count = left.filter(({ delivery }) => delivery.source === source).length;
      // The newest message may be acknowledged already, which brokers are told last.
      if (count >= source.window() - 1 && source.isReliable()) {
        const words = `${count} messages of ${source.topic} wait for message.ack(), and the broker sends few more, or none, until then`;
        return host.events.warn("ACK_MISSING", `${words}; call ack() or nack() for each, also for those that you skip`);
      }
    }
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
