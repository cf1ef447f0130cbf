import type { Danube, DanubeError, DanubeEvent, Message, Subscription } from "@danube-messaging/client";
import { sleep } from "../../src/lib/timers.ts";
import { type Random, seeded } from "../unit/support/random.ts";
import { BugWindows } from "./bug-windows.ts";
import type { World } from "./fixture.ts";
import { type Consumer, type HandledAccount, HandledLedger } from "./handled.ts";
import { type Way, workMs } from "./read-modes.ts";
import type { HeldAgainst } from "./violations.ts";

export interface SubscriberOptions {
  danube: Danube;
  random: Random;
  topic: string;
  heldAgainst(ledger: HandledLedger, bugs: BugWindows | undefined): HeldAgainst;
  world: World;
  /** Whether the topic's producer uses `deduplicate`. */
  isMarked: boolean;
  /** Milliseconds since the round began. */
  elapsed(): number;
  note(line: string): void;
}

/** A subscription whose consumers are repeatedly replaced, with a record of the messages that they handled. */
export interface Subscriber {
  readonly topic: string;
  note(event: DanubeEvent): void;
  /** Number of distinct messages handled. */
  handled(): number;
  /** Resolves to `true` when all messages are handled and acknowledged, or `false` after `limitMs` or any problem. */
  settled(limitMs: number): Promise<boolean>;
  /** Starts the fault-free phase. Consumers are still replaced, but only after a graceful close. */
  calm(): void;
  /** Stops replacing consumers. */
  stay(): void;
  account(): HandledAccount;
  close(): Promise<void>;
}

/** How long a loop or `run` may continue after close(). Exceeds the longest handler duration. */
const endMs = 5_000;

/** Resolves when the subscription exists, so that it receives every message published afterwards. */
export async function startSubscriber(options: SubscriberOptions, way: Way): Promise<Subscriber> {
  const { danube, world, topic, isMarked, elapsed, note } = options;
  const bugs = world.triggers && new BugWindows(world.triggers);
  const ledger = new HandledLedger(way.strand, elapsed, isMarked, bugs);
  const wrong: string[] = [];
  const truth = options.heldAgainst(ledger, bugs);
  const ending = new AbortController();
  let stage: "troubled" | "calm" | "staying" = "troubled";
  let opened = 0;

  /** Subscribes, occasionally aborting the call and retrying. */
  async function subscribe(random: Random): Promise<Subscription> {
    for (;;) {
      const isGivenUp = stage === "troubled" && opened >= way.consumers && random.below(5) === 0;
      const signal = isGivenUp ? AbortSignal.timeout(random.below(100)) : undefined;
      try {
        return await danube.subscribe({
          topic,
          subscription: way.name,
          createTimeoutMs: 90_000,
          signal,
          ...way.options,
          ...world.repair,
        });
      } catch (error) {
        if ((error as DanubeError).code !== "CANCELED" || !signal) {
          throw error;
        }
      }
    }
  }

  /** Starts a consumer and returns a function that closes it. */
  async function consume(random: Random): Promise<() => Promise<void>> {
    const subscription = await subscribe(random);
    const isKeyShared = way.options.type === "key-shared";
    const consumer: Consumer = { name: `${way.name} ${++opened}`, isKeyShared };
    note(`${topic}: ${consumer.name} is open`);

    async function work(messages: readonly Message[], signal?: AbortSignal): Promise<boolean> {
      const ends = messages.map((message) => ledger.begin(consumer, message));
      const ms = workMs(random);
      if (ms > 0) {
        await sleep(ms, signal);
      }
      const isHandled = !signal?.aborted && random.below(50) > 0;
      for (const end of ends) {
        end(isHandled);
      }
      return isHandled;
    }

    const reading = way.read(subscription, work, random).catch((error) => {
      if (error.code !== "CLOSED" || consumer.closedAt === undefined) {
        wrong.push(`${consumer.name} failed: ${String(error)}`);
      }
    });
    return async () => {
      // After the faults, use the default timeout so that handlers can finish.
      const timeoutMs = stage === "troubled" ? random.pick([0, 300, undefined]) : undefined;
      consumer.isClosedWell = timeoutMs === undefined;
      consumer.closedAt = elapsed();
      if (isKeyShared) {
        bugs?.trigger("key-shared-loses-messages");
      }
      note(`${topic}: closing ${consumer.name} with timeoutMs ${timeoutMs ?? "unset"}`);
      await subscription.close({ timeoutMs });
      const ended = new AbortController();
      const late = sleep(endMs, ended.signal).then(() => {
        if (!ended.signal.aborted) {
          wrong.push(`${consumer.name} kept reading after close()`);
        }
      });
      await Promise.race([reading, late]);
      ended.abort();
    };
  }

  /** Repeatedly replaces the consumer with a new one. */
  async function succeed(close: () => Promise<void>, random: Random): Promise<void> {
    let end = close;
    while (!ending.signal.aborted) {
      await sleep(stage === "calm" ? 200 + random.below(800) : 300 + random.below(5_000), ending.signal);
      if (ending.signal.aborted || stage === "staying") {
        continue;
      }
      if (stage === "troubled" && random.below(3) === 0) {
        // As in a rolling update, start the next consumer before closing this one.
        const next = await consume(random);
        await end();
        end = next;
      } else {
        await end();
        await sleep(random.below(300), ending.signal);
        end = await consume(random);
      }
    }
    await end();
  }

  const randoms = Array.from({ length: way.consumers }, () => seeded(options.random.below(2 ** 32)));
  const first = await Promise.all(randoms.map(consume));
  const lives = first.map((close, i) =>
    succeed(close, randoms[i] as Random).catch((error) => {
      wrong.push(`failed to replace a consumer: ${String(error)}`);
    }),
  );

  return {
    topic,
    note(event) {
      if (event.type === "warning" && event.code === "ADMIN_FAILED" && event.message.includes(topic)) {
        note(event.message);
      }
      if (event.type === "subscription-repaired" && event.subscription === way.name) {
        note(`${event.topic}: ${way.name} was repaired (${event.how})`);
        if (event.how === "renewed") {
          bugs?.renewed(event.topic);
        } else {
          // The client's own move has the same risks as a move by an administrator.
          bugs?.trigger("resumed-subscription-stops", event.topic);
        }
      }
    },
    handled: () => ledger.count(),
    async settled(limitMs) {
      if (wrong.length === 0) {
        wrong.push(...(await truth.settled(limitMs, () => wrong.length > 0)));
      }
      note(`${topic}: ${wrong.length > 0 ? "not " : ""}all messages handled by ${way.name}`);
      if (wrong.length > 0) {
        // Log the client's view of the subscription, for diagnosis.
        const own = danube.status().subscriptions.filter((one) => one.topic === topic && one.subscription === way.name);
        note(`${topic}: ${JSON.stringify(own)}`);
      }
      return wrong.length === 0;
    },
    calm() {
      stage = "calm";
      truth.calm();
    },
    stay() {
      stage = "staying";
    },
    account() {
      const account = truth.account();
      return { ...account, wrong: [...wrong, ...account.wrong] };
    },
    async close() {
      ending.abort();
      await Promise.all(lives);
    },
  };
}
