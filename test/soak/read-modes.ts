import type { Message, RunOptions, SubscribeOptions, Subscription } from "@danube-messaging/client";
import type { Random } from "../unit/support/random.ts";
import type { Strand } from "./handled.ts";

/** Handles messages and resolves to whether it succeeded. If not, the messages must be redelivered. */
type Work = (messages: readonly Message[], signal?: AbortSignal) => Promise<boolean>;

/** A subscription type and a way to consume it. */
export interface Way {
  readonly name: string;
  readonly options: Pick<SubscribeOptions, "type" | "ack">;
  /** Number of concurrent consumers. */
  readonly consumers: number;
  /** The ordering guarantee that must hold across consumer changes. */
  readonly strand: Strand;
  /** Resolves when the subscription is stopped. */
  read(subscription: Subscription, work: Work, random: Random): Promise<void>;
}

/** Consumes with a loop that occasionally exits and restarts. */
async function loop(subscription: Subscription, work: Work, random: Random): Promise<void> {
  for (let isLeft = true; isLeft; ) {
    isLeft = false;
    for await (const message of subscription) {
      if (await work([message])) {
        if (random.below(20) === 0) {
          message.ack();
          isLeft = true;
          break;
        }
      } else if (random.below(2) === 0) {
        message.nack({ delayMs: 0 });
      } else {
        isLeft = true;
        break;
      }
    }
  }
}

async function batches(subscription: Subscription, work: Work, random: Random): Promise<void> {
  for (let isLeft = true; isLeft; ) {
    isLeft = false;
    for await (const batch of subscription.batches({ limit: 1 + random.below(12), forMs: 50 })) {
      if (!(await work(batch))) {
        isLeft = true;
        break;
      }
    }
  }
}

/** Acknowledges each message asynchronously, after the loop has moved on. */
async function late(subscription: Subscription, work: Work): Promise<void> {
  const open = new Set<Promise<void>>();
  for await (const message of subscription) {
    const handling = work([message]).then((isHandled) => (isHandled ? message.ack() : message.nack()));
    open.add(handling);
    void handling.then(() => open.delete(handling));
  }
  await Promise.all(open);
}

function handlers(options: RunOptions): Way["read"] {
  return async (subscription, work, random) => {
    await subscription.run(
      async (message, { signal }) => {
        if (!(await work([message], signal))) {
          throw new Error("simulated handler failure");
        }
      },
      { ...options, retries: () => random.below(50) },
    );
  };
}

export const ways: readonly Way[] = [
  { name: "exclusive-loop", options: { type: "exclusive" }, consumers: 1, strand: "partition", read: loop },
  {
    name: "exclusive-keys",
    options: { type: "exclusive" },
    consumers: 1,
    strand: "key",
    read: handlers({ concurrency: 8 }),
  },
  {
    name: "failover-partitions",
    options: { type: "failover" },
    consumers: 1,
    strand: "partition",
    read: handlers({ concurrency: 4, order: "partition" }),
  },
  { name: "exclusive-batches", options: { type: "exclusive" }, consumers: 1, strand: "partition", read: batches },
  { name: "shared-loop", options: { type: "shared" }, consumers: 1, strand: undefined, read: loop },
  {
    name: "shared-handlers",
    options: { type: "shared" },
    consumers: 2,
    strand: undefined,
    read: handlers({ concurrency: 4, order: "none" }),
  },
  { name: "shared-late", options: { type: "shared", ack: "manual" }, consumers: 1, strand: undefined, read: late },
  {
    name: "key-shared",
    options: { type: "key-shared" },
    consumers: 2,
    strand: undefined,
    read: handlers({ concurrency: 4 }),
  },
];

/** Picks a handler duration: usually zero, occasionally up to a second. */
export function workMs(random: Random): number {
  const one = random.below(1_000);
  return one < 3 ? 1_000 : one < 50 ? random.below(100) : one < 300 ? random.below(10) : 0;
}
