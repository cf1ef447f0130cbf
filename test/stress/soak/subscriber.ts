import type { Danube, DanubeError, DanubeEvent, Message, Subscription } from "@danube-messaging/client";
import { sleep } from "../../../src/lib/timers.ts";
import { type Random, seeded } from "../../support/random.ts";
import { BugWindows } from "./bug-windows.ts";
import type { Fixture } from "./fixture.ts";
import { type Consumer, HandledLedger, type HandlingReport } from "./handled-ledger.ts";
import { type ReadMode, workMs } from "./read-modes.ts";
import type { Oracle } from "./violations.ts";

export interface SubscriberOptions {
  danube: Danube;
  random: Random;
  topic: string;
  createOracle(ledger: HandledLedger, bugs: BugWindows | undefined): Oracle;
  fixture: Fixture;
  /** Whether the topic's producer uses `deduplicate`. */
  isDeduplicated: boolean;
  /** Milliseconds since the round began. */
  elapsed(): number;
  logLine(line: string): void;
}

/** A subscription whose consumers are repeatedly replaced, with a record of the messages that they handled. */
export interface Subscriber {
  readonly topic: string;
  recordEvent(event: DanubeEvent): void;
  /** Number of distinct messages handled. */
  handled(): number;
  /** Resolves to `true` when all messages are handled and acknowledged, or `false` after `limitMs` or any problem. */
  settled(limitMs: number): Promise<boolean>;
  /** Starts the fault-free phase. Consumers are still replaced, but only after a graceful close. */
  markFaultsEnded(): void;
  /** Stops replacing consumers. */
  stopChurn(): void;
  report(): HandlingReport;
  close(): Promise<void>;
}

/** How long a loop or `run` may continue after close(). Exceeds the longest handler duration. */
const endMs = 5_000;

/** Resolves when the subscription exists, so that it receives every message published afterwards. */
export async function startSubscriber(options: SubscriberOptions, readMode: ReadMode): Promise<Subscriber> {
  const { danube, fixture, topic, isDeduplicated, elapsed, logLine } = options;
  const bugs = fixture.triggers && new BugWindows(fixture.triggers);
  const ledger = new HandledLedger(readMode.orderScope, elapsed, isDeduplicated, bugs);
  const violations: string[] = [];
  const oracle = options.createOracle(ledger, bugs);
  const stopController = new AbortController();
  let stage: "troubled" | "calm" | "staying" = "troubled";
  let opened = 0;
  let openCount = 0;
  let crashCountAtClose = fixture.crashCount?.();

  /** Subscribes, occasionally aborting the call and retrying. */
  async function subscribe(random: Random): Promise<Subscription> {
    for (;;) {
      const shouldCancel = stage === "troubled" && opened >= readMode.consumers && random.below(5) === 0;
      const signal = shouldCancel ? AbortSignal.timeout(random.below(100)) : undefined;
      try {
        return await danube.subscribe({
          topic,
          subscription: readMode.name,
          createTimeoutMs: 90_000,
          signal,
          ...readMode.options,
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
    const consumer: Consumer = { name: `${readMode.name} ${++opened}` };
    logLine(`${topic}: ${consumer.name} is open`);
    if (openCount++ === 0 && readMode.consumers > 1 && fixture.crashCount?.() !== crashCountAtClose) {
      ledger.recordUnseenRestart();
    }

    async function handleBatch(messages: readonly Message[], signal?: AbortSignal): Promise<boolean> {
      const finishers = messages.map((message) => ledger.begin(consumer, message));
      const ms = workMs(random);
      if (ms > 0) {
        await sleep(ms, signal);
      }
      const isHandled = !signal?.aborted && random.below(50) > 0;
      for (const end of finishers) {
        end(isHandled);
      }
      return isHandled;
    }

    const readLoop = readMode.read(subscription, handleBatch, random).catch((error) => {
      if (error.code !== "CLOSED" || consumer.closedAt === undefined) {
        violations.push(`${consumer.name} failed: ${String(error)}`);
      }
    });
    return async () => {
      // After the faults, use the default timeout so that handlers can finish.
      const timeoutMs = stage === "troubled" ? random.pick([0, 300, undefined]) : undefined;
      consumer.closedAt = elapsed();
      openCount--;
      crashCountAtClose = fixture.crashCount?.();
      logLine(`${topic}: closing ${consumer.name} with timeoutMs ${timeoutMs ?? "unset"}`);
      await subscription.close({ timeoutMs });
      const ended = new AbortController();
      const late = sleep(endMs, ended.signal).then(() => {
        if (!ended.signal.aborted) {
          violations.push(`${consumer.name} kept reading after close()`);
        }
      });
      await Promise.race([readLoop, late]);
      ended.abort();
    };
  }

  /** Repeatedly replaces the consumer with a new one. */
  async function succeed(close: () => Promise<void>, random: Random): Promise<void> {
    let end = close;
    while (!stopController.signal.aborted) {
      await sleep(stage === "calm" ? 200 + random.below(800) : 300 + random.below(5_000), stopController.signal);
      if (stopController.signal.aborted || stage === "staying") {
        continue;
      }
      if (stage === "troubled" && random.below(3) === 0) {
        // As in a rolling update, start the next consumer before closing this one.
        const next = await consume(random);
        await end();
        end = next;
      } else {
        await end();
        await sleep(random.below(300), stopController.signal);
        end = await consume(random);
      }
    }
    await end();
  }

  const randoms = Array.from({ length: readMode.consumers }, () => seeded(options.random.below(2 ** 32)));
  const first = await Promise.all(randoms.map((random) => consume(random)));
  const consumerLoops = first.map((close, i) =>
    succeed(close, randoms[i] as Random).catch((error) => {
      violations.push(`failed to replace a consumer: ${String(error)}`);
    }),
  );

  return {
    topic,
    recordEvent(event) {
      if (event.type === "warning" && event.code === "ADMIN_FAILED" && event.message.includes(topic)) {
        logLine(event.message);
      }
    },
    handled: () => ledger.count(),
    async settled(limitMs) {
      if (violations.length === 0) {
        violations.push(...(await oracle.settled(limitMs, () => violations.length > 0)));
      }
      logLine(`${topic}: ${violations.length > 0 ? "not " : ""}all messages handled by ${readMode.name}`);
      if (violations.length > 0) {
        // Log the client's view of the subscription, for diagnosis.
        const statuses = danube
          .status()
          .subscriptions.filter((entry) => entry.topic === topic && entry.subscription === readMode.name);
        logLine(`${topic}: ${JSON.stringify(statuses)}`);
      }
      return violations.length === 0;
    },
    markFaultsEnded() {
      stage = "calm";
      oracle.markFaultsEnded();
    },
    stopChurn() {
      stage = "staying";
    },
    report() {
      const report = oracle.report();
      return { ...report, violations: [...violations, ...report.violations] };
    },
    async close() {
      stopController.abort();
      await Promise.all(consumerLoops);
    },
  };
}
