import type { Message, RunOptions, SubscribeOptions, Subscription } from "@danube-messaging/client";
import type { Random } from "../../support/random.ts";
import type { OrderScope } from "./handled-ledger.ts";

/** Handles messages and resolves to whether it succeeded. If not, the messages must be redelivered. */
type BatchHandler = (messages: readonly Message[], signal?: AbortSignal) => Promise<boolean>;

/** A subscription type and a way to consume it. */
export interface ReadMode {
  readonly name: string;
  readonly options: Pick<SubscribeOptions, "type" | "ack">;
  /** Number of concurrent consumers. */
  readonly consumers: number;
  /** The ordering guarantee that must hold across consumer changes. */
  readonly orderScope: OrderScope;
  /** Resolves when the subscription is stopped. */
  read(subscription: Subscription, handler: BatchHandler, random: Random): Promise<void>;
}

/** Consumes with a loop that occasionally exits and restarts. */
async function loop(subscription: Subscription, handler: BatchHandler, random: Random): Promise<void> {
  for (let hasExitedLoop = true; hasExitedLoop;) {
    hasExitedLoop = false;
    for await (const message of subscription) {
      if (await handler([message])) {
        if (random.below(20) === 0) {
          message.ack();
          hasExitedLoop = true;
          break;
        }
      } else if (random.below(2) === 0) {
        message.nack({ delayMs: 0 });
      } else {
        hasExitedLoop = true;
        break;
      }
    }
  }
}

async function batches(subscription: Subscription, handler: BatchHandler, random: Random): Promise<void> {
  for (let hasExitedLoop = true; hasExitedLoop;) {
    hasExitedLoop = false;
    for await (const batch of subscription.batches({ limit: 1 + random.below(12), forMs: 50 })) {
      if (!(await handler(batch))) {
        hasExitedLoop = true;
        break;
      }
    }
  }
}

/** Acknowledges each message asynchronously, after the loop has moved on. */
async function late(subscription: Subscription, handler: BatchHandler): Promise<void> {
  const open = new Set<Promise<void>>();
  for await (const message of subscription) {
    const handling = handler([message]).then((isHandled) => (isHandled ? message.ack() : message.nack()));
    open.add(handling);
    void handling.then(() => open.delete(handling));
  }
  await Promise.all(open);
}

function handlers(options: RunOptions): ReadMode["read"] {
  return async (subscription, handler, random) => {
    await subscription.run(
      async (message, { signal }) => {
        if (!(await handler([message], signal))) {
          throw new Error("simulated handler failure");
        }
      },
      { ...options, retries: () => random.below(50) },
    );
  };
}

export const readModes: readonly ReadMode[] = [
  { name: "exclusive-loop", options: { type: "exclusive" }, consumers: 1, orderScope: "partition", read: loop },
  {
    name: "exclusive-keys",
    options: { type: "exclusive" },
    consumers: 1,
    orderScope: "key",
    read: handlers({ concurrency: 8 }),
  },
  {
    name: "failover-partitions",
    options: { type: "failover" },
    consumers: 1,
    orderScope: "partition",
    read: handlers({ concurrency: 4, order: "partition" }),
  },
  { name: "exclusive-batches", options: { type: "exclusive" }, consumers: 1, orderScope: "partition", read: batches },
  { name: "shared-loop", options: { type: "shared" }, consumers: 1, orderScope: undefined, read: loop },
  {
    name: "shared-handlers",
    options: { type: "shared" },
    consumers: 2,
    orderScope: undefined,
    read: handlers({ concurrency: 4, order: "none" }),
  },
  { name: "shared-late", options: { type: "shared", ack: "manual" }, consumers: 1, orderScope: undefined, read: late },
  {
    name: "key-shared",
    options: { type: "key-shared" },
    consumers: 2,
    orderScope: undefined,
    read: handlers({ concurrency: 4 }),
  },
];

/** Picks a handler duration: usually zero, occasionally up to a second. */
export function workMs(random: Random): number {
  const roll = random.below(1_000);
  return roll < 3 ? 1_000 : roll < 50 ? random.below(100) : roll < 300 ? random.below(10) : 0;
}
