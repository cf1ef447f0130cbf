import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { DeliveredMessage } from "../../../../src/wire/delivered-message.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { sleep } from "../../../support/sleep.ts";
import { type VirtualTime, virtualTime } from "../../../support/virtual-time.ts";
import { delivered } from "../messages.ts";
import { newSession, type SessionFixture, streamOf } from "./sessions.ts";

// Simulates hours of operation for replicas that share a consumer name and have different network latencies.

let time: VirtualTime;
beforeEach(() => {
  time = virtualTime();
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** What the broker reports: whether a stream is open, or nothing. */
type NotificationMode = "stream" | "nothing";

interface Stream {
  readonly replica: Replica;
  end(): void;
}

/** The broker's state for one consumer. */
class Consumer {
  readonly notification: NotificationMode;
  stream: Stream | undefined;
  /** The long-running message that the active replica is handling. */
  message: DeliveredMessage | undefined;
  deliveries = 0;

  constructor(notification: NotificationMode) {
    this.notification = notification;
  }

  subscribe(): void {
    this.stream?.end();
    this.stream = undefined;
  }

  receive(stream: Stream): void {
    this.stream?.end();
    this.stream = stream;
    this.deliveries++;
  }

  detach(stream: Stream): void {
    if (this.stream === stream) {
      this.stream = undefined;
    }
  }
}

/** A session with simulated network latency. */
class Replica {
  readonly #trial: SessionFixture;
  /** Number of times its stream was taken over. */
  interruptions = 0;

  constructor(at: Consumer, lineMs: number) {
    /** Delays the request and the response by `lineMs` each. */
    const call = async <T>(fn: () => T): Promise<T> => {
      await sleep(lineMs);
      const result = this.state === "away" ? undefined : fn();
      await sleep(lineMs);
      return result as T;
    };
    this.#trial = newSession("exclusive", {
      isOwner: () => call(() => true),
      isAlive: () => call(() => true),
      isConnected: () => call(() => (at.notification === "stream" ? at.stream !== undefined : undefined)),
      extend: async (_, message) => (message === at.message ? "extended" : "gone"),
      subscribe: (owner) => call(() => at.subscribe()).then(() => ({ owner, consumerId: 1n })),
      receive: (consumer, listener) => {
        const end = async () => {
          await sleep(lineMs);
          this.interruptions++;
          (await opened).end({ kind: "ended" });
        };
        const stream = { replica: this, end };
        const opened = call(() => at.receive(stream)).then(() => {
          const open = streamOf(consumer, listener, () => void sleep(lineMs).then(() => at.detach(stream)));
          if (at.message && listener.onOpen === undefined) {
            listener.onMessage?.(at.message, 0);
          }
          return open;
        });
        return opened;
      },
    });
    // Only a message makes the session report a takeover.
    void this.#trial.session.open(new AbortController().signal).then(() => this.#trial.receive(1));
  }

  get state(): string {
    return this.#trial.session.closing.isEnded ? "away" : this.#trial.session.status().state;
  }

  /** Number of times its handlers were aborted by a takeover. */
  get takeovers(): number {
    return this.#trial.events.filter((type) => type === "lost").length;
  }

  die(): void {
    void this.#trial.session.close();
  }
}

/** Starts three replicas within a second. Returns them and the one that ends up active. */
async function start(notification: NotificationMode, random: Random) {
  vi.spyOn(Math, "random").mockImplementation(random.next);
  const consumer = new Consumer(notification);
  const replicas: Replica[] = [];
  const add = () => {
    const replica = new Replica(consumer, random.below(150));
    replicas.push(replica);
    return replica;
  };
  for (let i = 0; i < 3; i++) {
    add();
    await time.advance(random.below(500));
  }
  await time.advance(20_000);
  const attached = replicas.filter(({ state }) => state === "attached");
  expect(attached).toHaveLength(1);
  const [owner] = attached as [Replica];
  const end = () => replicas.forEach((replica) => void replica.die());
  return { consumer, replicas, owner, add, [Symbol.dispose]: end };
}

/** Advances time until the condition holds. Returns the elapsed milliseconds. */
async function until(condition: () => boolean): Promise<number> {
  const since = performance.now();
  while (!condition()) {
    if (performance.now() - since > 1_000_000) {
      throw new Error("timed out waiting for the condition");
    }
    await time.advance(100);
  }
  return performance.now() - since;
}

/** Defines the tests. Each seed gives the replicas other start times and latencies. */
export function testStandby(seeds: readonly number[]): void {
  describe.each<[string, NotificationMode]>([
    ["with permission to query consumers", "stream"],
    ["without permission to query consumers", "nothing"],
  ])("%s", (_, notification) => {
    const isNeverNotified = notification === "nothing";

    // Without broker information, each standby probes once a minute, or every five minutes during a long-running
    // message. Each probe counts as two deliveries.
    test.each([
      [600_000, isNeverNotified ? { perHour: 30, deliveries: 1 + 2 * 4 } : { perHour: 0, deliveries: 1 }],
      [120_000, isNeverNotified ? { perHour: 60, deliveries: 1 + 2 * 2 } : { perHour: 0, deliveries: 1 }],
      [100, isNeverNotified ? { perHour: 150, deliveries: 1 + 2 * 2 } : { perHour: 0, deliveries: 1 }],
    ])("standbys do not take over from a replica that spends %d ms on each message", async (durationMs, limits) => {
      let [interruptions, deliveries, hours] = [0, 0, 0];
      for (const seed of seeds) {
        using fixture = await start(notification, seeded(seed));
        const { owner, consumer } = fixture;
        const before = { interruptions: owner.interruptions, takeovers: owner.takeovers };
        const since = performance.now();
        for (let i = 0; performance.now() - since < 1_200_000; i++) {
          consumer.message = delivered(i);
          consumer.deliveries = 1;
          await time.advance(durationMs);
          deliveries = Math.max(deliveries, consumer.deliveries);
        }
        interruptions += owner.interruptions - before.interruptions;
        hours += (performance.now() - since) / 3_600_000;
        expect(owner.takeovers).toBe(before.takeovers);
        expect(owner.state).toBe("attached");
      }

      expect(interruptions / hours).toBeLessThanOrEqual(limits.perHour);
      expect(deliveries).toBeLessThanOrEqual(limits.deliveries);
    });

    test("a standby takes over when the active replica disconnects", { tags: "sampled" }, async () => {
      for (const seed of seeds) {
        using fixture = await start(notification, seeded(seed));
        const { owner, replicas } = fixture;
        await time.advance(seeded(seed).below(100_000));
        owner.die();
        const tookMs = await until(() => replicas.some(({ state }) => state === "attached"));
        expect(tookMs).toBeLessThan(isNeverNotified ? 100_000 : 7_000);
      }
    });

    test("the active replica recovers after another client subscribes without opening a stream", {
      tags: "sampled",
    }, async () => {
      for (const seed of seeds) {
        using fixture = await start(notification, seeded(seed));
        const { owner, consumer } = fixture;
        const { takeovers } = owner;
        consumer.subscribe();
        expect(await until(() => consumer.stream?.replica === owner)).toBeLessThan(7_000);
        expect(owner.takeovers).toBe(takeovers);
      }
    });

    test("the most recently started replica becomes and stays active", { tags: "sampled" }, async () => {
      for (const seed of seeds) {
        using fixture = await start(notification, seeded(seed));
        const { owner, add } = fixture;
        const lateConsumer = add();
        expect(await until(() => owner.takeovers > 0)).toBeLessThan(7_000);
        await time.advance(100_000);
        expect(lateConsumer.state, `seed ${seed}`).toBe("attached");
        expect(lateConsumer.takeovers).toBe(0);
      }
    });
  });
}
