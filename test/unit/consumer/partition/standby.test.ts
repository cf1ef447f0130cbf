import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { DeliveredMessage } from "../../../../src/wire/delivered-message.ts";
import { type Random, seeded } from "../../support/random.ts";
import { type VirtualTime, virtualTime } from "../../support/virtual-time.ts";
import { delivered } from "../messages.ts";
import { newSession, type SessionTrial, streamOf } from "./sessions.ts";

// Simulates hours of operation for replicas that share a consumer name and have different network latencies.

let time: VirtualTime;
beforeEach(() => {
  time = virtualTime();
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** What the broker reports: whether a stream is open, whether a client has subscribed or has a stream, or nothing. */
type Told = "stream" | "client" | "nothing";

interface Stream {
  readonly replica: Replica;
  end(): void;
}

/** The broker's state for one consumer. */
class Consumer {
  readonly told: Told;
  stream: Stream | undefined;
  isActive = false;
  /** The long-running message that the active replica is handling. */
  message: DeliveredMessage | undefined;
  deliveries = 0;

  constructor(told: Told) {
    this.told = told;
  }

  subscribe(): void {
    this.stream?.end();
    this.stream = undefined;
    this.isActive = true;
  }

  receive(stream: Stream): void {
    this.stream?.end();
    this.stream = stream;
    this.isActive = true;
    this.deliveries++;
  }

  leave(stream: Stream): void {
    if (this.stream === stream) {
      this.stream = undefined;
      this.isActive = false;
    }
  }
}

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

/** A session with simulated network latency. */
class Replica {
  readonly #trial: SessionTrial;
  /** Number of times its stream was taken over. */
  interruptions = 0;

  constructor(at: Consumer, lineMs: number) {
    /** Delays the request and the response by `lineMs` each. */
    const call = async <T>(work: () => T): Promise<T> => {
      await sleep(lineMs);
      const answer = this.state === "away" ? undefined : work();
      await sleep(lineMs);
      return answer as T;
    };
    this.#trial = newSession("exclusive", {
      isOwner: () => call(() => true),
      knows: () => call(() => at.told !== "client"),
      isAlive: () => call(() => at.told !== "client" || at.isActive),
      isConnected: () => call(() => (at.told === "stream" ? at.stream !== undefined : undefined)),
      extend: async (_, message) => (message === at.message ? "extended" : "gone"),
      subscribe: (owner) => call(() => at.subscribe()).then(() => ({ owner, consumerId: 1n })),
      receive: (consumer, listener) => {
        const end = async () => {
          await sleep(lineMs);
          this.interruptions++;
          (await opened).end({ why: "ended" });
        };
        const stream = { replica: this, end };
        const opened = call(() => at.receive(stream)).then(() => {
          const open = streamOf(consumer, listener, () => void sleep(lineMs).then(() => at.leave(stream)));
          if (at.message && listener.onOpen === undefined) {
            listener.onMessage?.(at.message, 0);
          }
          return open;
        });
        return opened;
      },
    });
    void this.#trial.session.open(new AbortController().signal);
  }

  get state(): string {
    return this.#trial.session.closing.isOver ? "away" : this.#trial.session.status().state;
  }

  /** Number of times its handlers were aborted by a takeover. */
  get takeovers(): number {
    return this.#trial.events.filter((type) => type === "standby").length;
  }

  die(): void {
    void this.#trial.session.close();
  }
}

/** Starts three replicas within a second. Returns them and the one that ends up active. */
async function start(told: Told, random: Random) {
  vi.spyOn(Math, "random").mockImplementation(random.next);
  const consumer = new Consumer(told);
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

const seeds = Array.from({ length: 10 }, (_, i) => i + 1);

/** Advances time until the condition holds. Returns the elapsed milliseconds. */
async function until(isSo: () => boolean): Promise<number> {
  const since = performance.now();
  while (!isSo()) {
    if (performance.now() - since > 1_000_000) {
      throw new Error("timed out waiting for the condition");
    }
    await time.advance(100);
  }
  return performance.now() - since;
}

describe.each<[string, Told]>([
  ["subscribe-counts-as-connected", "client"],
  ["Danube 0.17 or later", "stream"],
  ["Danube 0.17 or later without permission to query consumers", "nothing"],
])("%s", (_, told) => {
  const isBlind = told === "nothing";

  // Without broker information, each standby probes once a minute, or every five minutes during a long-running message.
  // Each probe counts as two deliveries.
  test.each([
    [600_000, isBlind ? { perHour: 30, deliveries: 1 + 2 * 4 } : { perHour: 0, deliveries: 1 }],
    [120_000, isBlind ? { perHour: 60, deliveries: 1 + 2 * 2 } : { perHour: 0, deliveries: 1 }],
    [100, isBlind ? { perHour: 150, deliveries: 1 + 2 * 2 } : { perHour: 0, deliveries: 1 }],
  ])("standbys do not take over from a replica that spends %d ms on each message", async (takesMs, limits) => {
    let [interruptions, deliveries, hours] = [0, 0, 0];
    for (const seed of seeds) {
      using world = await start(told, seeded(seed));
      const { owner, consumer } = world;
      const before = { interruptions: owner.interruptions, takeovers: owner.takeovers };
      const since = performance.now();
      for (let i = 0; performance.now() - since < 1_200_000; i++) {
        consumer.message = delivered(i);
        consumer.deliveries = 1;
        await time.advance(takesMs);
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

  test("a standby takes over when the active replica disconnects", async () => {
    for (const seed of seeds) {
      using world = await start(told, seeded(seed));
      const { owner, replicas } = world;
      await time.advance(seeded(seed).below(100_000));
      owner.die();
      const tookMs = await until(() => replicas.some(({ state }) => state === "attached"));
      expect(tookMs).toBeLessThan(isBlind ? 100_000 : 7_000);
    }
  });

  test("the active replica recovers after another client subscribes without opening a stream", async () => {
    for (const seed of seeds) {
      using world = await start(told, seeded(seed));
      const { owner, consumer } = world;
      const { takeovers } = owner;
      consumer.subscribe();
      expect(await until(() => consumer.stream?.replica === owner)).toBeLessThan(7_000);
      expect(owner.takeovers).toBe(takeovers);
    }
  });

  test("the most recently started replica becomes and stays active", async () => {
    for (const seed of seeds) {
      using world = await start(told, seeded(seed));
      const { owner, add } = world;
      const later = add();
      expect(await until(() => owner.takeovers > 0)).toBeLessThan(7_000);
      await time.advance(100_000);
      expect(later.state, `seed ${seed}`).toBe("attached");
      expect(later.takeovers).toBe(0);
    }
  });
});
