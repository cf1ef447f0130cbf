import { describe, expect, test } from "vitest";
import type { Message, SubscribeOptions } from "../../../src/entries/main.ts";
import { abort, closeClient, closings, silence } from "../lifetime/acts.ts";
import { everyTimer, seeds } from "../lifetime/every-timer.ts";
import type { Kit, Scenario } from "../lifetime/programs.ts";
import type { Act } from "../lifetime/walk.ts";

// Injects an abort, stop, close, exception or broker outage between any two steps of a subscription. Every promise must
// settle as expected, and nothing may leak.

const topic = "/default/lifetime";
/** Time limit for each read, so that it ends even if no message arrives. */
const forMs = 40;
/** Maximum wait for unresponsive brokers, covering acknowledgements, closing streams and cleanup. */
const tidyMs = 8_000;

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

/** Waits for `work` for at most `ms` milliseconds. */
async function within(ms: number, work: Promise<unknown>): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms);
  });
  await Promise.race([work, late]);
  clearTimeout(timer);
}

/** Covers the life cycle of a subscription: open, consume with each API (including failing handlers), flush, close. */
function consumes(options: Partial<SubscribeOptions> = {}, meanwhile: (kit: Kit) => void = () => {}) {
  return async (kit: Kit): Promise<void> => {
    const { danube, signal, did, next } = kit;
    const work = async () => {
      const { work } = next;
      next.work = undefined;
      await sleep(1);
      await work?.();
    };
    kit.subscription = await did("subscribe", danube.subscribe({ topic, subscription: "s", signal, ...options }));
    const { subscription } = kit;
    if (!subscription) {
      return;
    }
    async function loop(messages: AsyncIterable<Message | Message[]>): Promise<void> {
      for await (const given of messages) {
        // Access the message as applications do. This is how the client detects a close() from inside the loop.
        for (const message of [given].flat()) {
          message.text();
        }
        await work();
      }
    }
    await did("a loop", loop(subscription.messages({ limit: 2, forMs, signal })));
    meanwhile(kit);
    const handler = async ({ attempt }: Message) => {
      await work();
      if (attempt === 1) {
        throw new Error("the first attempt");
      }
    };
    await did("run", subscription.run(handler, { limit: 3, forMs, signal, concurrency: 2, retries: () => 1 }));
    const batches = new AbortController();
    const timer = setTimeout(() => batches.abort(), forMs);
    await did("batches", loop(subscription.batches({ forMs: 5, signal: batches.signal })));
    clearTimeout(timer);
    // Acknowledgements are retried for 30 s.
    await did("flush", within(forMs, subscription.flush()));
    await did("close", subscription.close({ timeoutMs: 100 }));
    kit.subscription = undefined;
    await did("work that no handler ran", (async () => next.work?.())());
  };
}

const again: Scenario["again"] = async (danube) => {
  const subscription = await danube.subscribe({ topic: `${topic}-again`, subscription: "s", create: {} });
  expect(await subscription.run(() => {}, { limit: 6 })).toMatchObject({ handled: 6 });
  await subscription.close();
};

const elsewhere = [topic];
const usual = { elsewhere, again, slackMs: tidyMs, tidyMs };
const killOwner = ({ brokers }: Kit) => brokers.killOwner(topic);

const scenarios: readonly Scenario[] = [
  { ...usual, name: "shared", program: consumes() },
  { ...usual, name: "exclusive", program: consumes({ type: "exclusive" }) },
  { ...usual, name: "key-shared", program: consumes({ type: "key-shared" }) },
  { ...usual, name: "a new topic", elsewhere: [], program: consumes({ create: { dispatch: "reliable" } }) },
  { ...usual, name: "a partitioned topic", elsewhere: [`${topic}-part-0`, `${topic}-part-1`], program: consumes() },
  { ...usual, name: "the owner dies", program: consumes({ type: "exclusive" }, killOwner) },
  { ...usual, name: "a slow token provider", slowToken: true, program: consumes() },
];

const usually = { codes: ["CLOSED"], withinMs: tidyMs, closesClient: false };

const closeSubscription: readonly Act[] = closings("the subscription").map(({ name, options, silent = false }) => ({
  ...usually,
  name,
  act({ subscription, brokers }) {
    brokers.silence(silent && subscription !== undefined);
    return subscription !== undefined && options.map((option) => subscription.close(option));
  },
}));

const others: readonly Act[] = [
  {
    ...usually,
    name: "the subscription is stopped",
    act: ({ subscription }) => subscription !== undefined && [Promise.resolve(subscription.stop())],
  },
  {
    ...usually,
    name: "a handler closes the subscription, twice",
    act({ subscription, next }) {
      next.work = () => Promise.all([subscription?.close(), subscription?.close()]);
      return subscription !== undefined && [];
    },
  },
  {
    ...usually,
    name: "a handler closes the client",
    act({ danube, subscription, next }) {
      next.work = () => danube.close();
      return subscription !== undefined && [];
    },
    closesClient: true,
  },
  {
    ...usually,
    name: "a handler throws",
    act({ subscription, next }) {
      next.work = () => {
        throw new Error("thrown");
      };
      return subscription !== undefined && [];
    },
    codes: ["not a DanubeError: Error: thrown"],
  },
];

const acts: readonly Act[] = [
  abort,
  { ...silence, withinMs: tidyMs },
  ...closeSubscription,
  ...closeClient.map((act) => ({ ...act, withinMs: tidyMs })),
  ...others,
];
const atEveryTimer = everyTimer(15);

describe.each(scenarios)("subscription scenario: $name", (scenario) => {
  test.each(acts)("settles all promises and leaks no resources when $name", async (act) => {
    expect(await atEveryTimer(scenario, act, acts.indexOf(act))).toBeGreaterThan(2 * seeds);
  });
});
