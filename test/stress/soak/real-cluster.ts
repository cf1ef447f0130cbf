import process from "node:process";
import type { DanubeError } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { openReader, type Reader } from "@danube-messaging/client/testing";
import { sleep } from "../../../src/lib/timers.ts";
import type { BugTrigger } from "./bug-windows.ts";
import { type Fixture, relaysTo, type TopicWatcher } from "./fixture.ts";
import type { ReceivedMessage } from "./ledger.ts";

export interface RealOptions {
  /** Every broker of the cluster, at the address that it advertises. */
  urls: readonly string[];
  /** Required to unload topics and repair subscriptions. */
  adminUrl: string | undefined;
  /** Broker process IDs, in the order of `urls`. Each is occasionally suspended with SIGSTOP. */
  pids?: readonly number[] | undefined;
}

/** Matches the errors for a topic that is blocked, or that its broker never finishes unloading. */
const blocked =
  /no broker (currently )?serves|the call timed out on the broker|did not respond in time|no response from the broker|queued behind earlier messages|is draining or closed/;

const isBlockedTopic = ({ code, message }: DanubeError) => code === "TIMEOUT" && blocked.test(message);

/** A cluster of real brokers on this machine, behind relays. The verifying readers bypass the relays. */
export async function createRealFixture({ urls, adminUrl, pids }: RealOptions): Promise<Fixture> {
  const relayed = await relaysTo(urls);
  const admin = adminUrl === undefined ? undefined : connectAdmin({ url: adminUrl });
  const triggers: BugTrigger[] = [];
  const stopped = new Map<number, number>();
  const stopping = pids && {
    stop(i: number) {
      stopped.set(i, Number.POSITIVE_INFINITY);
      triggers.push({ bug: "stopped-broker-skips-messages", topic: undefined, at: Date.now() });
      process.kill(pids[i] as number, "SIGSTOP");
    },
    resume(i: number) {
      stopped.set(i, Date.now() + 3_000);
      process.kill(pids[i] as number, "SIGCONT");
    },
  };
  // If a consumer reconnects while its broker is suspended, the broker skips the messages sent in the meantime.
  const awake = () => [...stopped.values()].every((until) => until < Date.now());
  // Topics that have moved, and whose consumers have received nothing since.
  const movedAt = new Map<string, number>();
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
    // A new subscription reads from a 256-message buffer, and the broker drops the overflow. A resumed process
    // accepts all pending attempts of a message in one burst.
    maxAhead: 50,
    repair: admin && { admin, sharedStorage: true },
    // The broker's dispatcher sleeps until the next publish.
    stalls: true,
    unloadsAlone: true,
    // Even without faults, a Subscribe can deadlock its topic, which then ignores Subscribe and SendMessage.
    isBrokerBug: isBlockedTopic,
    async unload(topic) {
      // A subscription loses its cursor if the topic moves while it has no consumer.
      if (movedAt.has(topic)) {
        throw new Error("the consumer has not reconnected since the last move");
      }
      movedAt.set(topic, Date.now());
      if (admin) {
        triggers.push({ bug: "resumed-subscription-stops", topic, at: Date.now() });
        await admin.topics.unload(topic);
      }
      // Wait for the consumers to reconnect.
      await sleep(2_000);
    },
    async watch(topics) {
      const watchers = await Promise.all(
        topics.map((topic) =>
          watchTopic(urls, topic, {
            awake,
            onReconnect: (openedAt) => (movedAt.get(topic) ?? 0) < openedAt && movedAt.delete(topic),
          }),
        ),
      );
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

/** Resubscribe only after a long silence, because any Subscribe can deadlock the topic. */
const silenceMs = 10_000;

/** Reads a reliable topic across moves. The subscription resumes after its last acknowledged message. */
async function watchTopic(
  urls: readonly string[],
  topic: string,
  { awake, onReconnect }: { awake(): boolean; onReconnect(openedAt: number): void },
): Promise<TopicWatcher> {
  const received: ReceivedMessage[] = [];
  // Skips redeliveries. A message that was published twice has two offsets, so it still counts twice.
  const offsets = new Set<bigint>();
  let closed = false;
  const open = () =>
    openReader({ brokers: urls, onEvent: () => {} }, topic, { subscription: "soak", consumer: "soak" });
  let openedAt = Date.now();
  let reader: Reader | undefined = await open();

  const readLoop = (async () => {
    while (!closed) {
      try {
        if (!reader) {
          openedAt = Date.now();
          reader = await open();
        }
        // After a move, the old stream may stay open without delivering messages.
        for (const { text, offset } of await reader.take(1, silenceMs)) {
          onReconnect(openedAt);
          if (!offsets.has(offset)) {
            offsets.add(offset);
            received.push({ topic, text });
          }
        }
      } catch {
        if (awake()) {
          reader?.close();
          reader = undefined;
        }
        await sleep(200);
      }
    }
    reader?.close();
  })();
  return {
    received: () => received,
    async close() {
      closed = true;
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
