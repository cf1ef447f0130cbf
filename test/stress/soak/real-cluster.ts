import process from "node:process";
import { connectAdmin } from "@danube-messaging/client/admin";
import { openReader } from "@danube-messaging/client/testing";
import { sleep } from "../../../src/lib/timers.ts";
import type { BugTrigger } from "./bug-windows.ts";
import { type Fixture, relaysTo, type TopicWatcher } from "./fixture.ts";
import type { ReceivedMessage } from "./ledger.ts";

export interface RealOptions {
  /** Every broker of the cluster, at the address that it advertises. */
  urls: readonly string[];
  /** Required to unload topics. */
  adminUrl: string | undefined;
  /** Broker process IDs, in the order of `urls`. Each is occasionally suspended with SIGSTOP. */
  pids?: readonly number[] | undefined;
}

/** A cluster of real brokers on this machine, behind relays. The verifying readers bypass the relays. */
export async function createRealFixture({ urls, adminUrl, pids }: RealOptions): Promise<Fixture> {
  const relayed = await relaysTo(urls);
  const admin = adminUrl === undefined ? undefined : connectAdmin({ url: adminUrl });
  const triggers: BugTrigger[] = [];
  const stopping = pids && {
    stop(i: number) {
      // A suspended leader can make any broker fail over.
      triggers.push({ bug: "killed-broker-loses-log", topic: undefined, at: Date.now() });
      process.kill(pids[i] as number, "SIGSTOP");
    },
    resume(i: number) {
      process.kill(pids[i] as number, "SIGCONT");
    },
  };
  // Never leave a broker suspended when this process exits.
  process.on("exit", () => {
    for (const i of pids?.keys() ?? []) {
      stopping?.resume(i);
    }
  });
  return {
    ...relayed,
    ...stopping,
    triggers,
    // Concurrent sends stall a reader that is beyond the broker's cache of 1,024 messages.
    maxAhead: 500,
    async unload(topic) {
      if (admin) {
        triggers.push({ bug: "a subscription that loads late after a move skips messages", topic, at: Date.now() });
        await admin.topics.unload(topic);
      }
    },
    async watch(topics) {
      const watchers = await Promise.all(topics.map((topic) => watchTopic(urls, topic)));
      return {
        received: () => watchers.flatMap((watcher) => watcher.received()),
        logged: (publish) => countLogged(urls, topics, publish),
        close: async () => void (await Promise.all(watchers.map((watcher) => watcher.close()))),
      };
    },
    async close() {
      await admin?.close();
      await Promise.all(relayed.relays.map((relay) => relay.close()));
    },
  };
}

/** Reads a reliable topic across moves. */
async function watchTopic(urls: readonly string[], topic: string): Promise<TopicWatcher> {
  // By offset, to skip redeliveries. A message that was published twice has two offsets, so it still counts twice.
  const received = new Map<bigint, ReceivedMessage>();
  const reader = await openReader({ brokers: urls, onEvent: () => {} }, topic, { subscription: "soak" });
  let isClosed = false;
  const readLoop = (async () => {
    while (!isClosed) {
      for (const { text, offset } of await reader.take(1, 500).catch(() => [])) {
        received.set(offset, { topic, text });
      }
    }
    reader.close();
  })();
  return {
    received: () => [...received.values()],
    async close() {
      isClosed = true;
      await readLoop;
    },
  };
}

/** Counts logged messages from the offset of the next message, read through a new subscription per topic. */
async function countLogged(urls: readonly string[], topics: readonly string[], publish: () => void): Promise<number> {
  const subscription = `count-${Date.now()}`;
  const readers = await Promise.all(
    topics.map((topic) => openReader({ brokers: urls, onEvent: () => {} }, topic, { subscription, consumer: "count" })),
  );
  try {
    let waiting = true;
    const first = Promise.all(readers.map((reader) => reader.take(1, 20_000))).finally(() => {
      waiting = false;
    });
    // Keys are random, so keep publishing until every partition has received a message.
    const publishing = (async () => {
      for (; waiting; await sleep(200)) {
        publish();
      }
    })();
    await Promise.allSettled([first, publishing]);
    return (await first).flat().reduce((sum, { offset }) => sum + Number(offset), 0);
  } finally {
    for (const reader of readers) {
      reader.close();
    }
  }
}
