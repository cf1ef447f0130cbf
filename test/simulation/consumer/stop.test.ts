import { EventEmitter } from "node:events";
import { describe, expect } from "vitest";
import type { Message, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function open(sim: Simulation, options: Partial<SubscribeOptions> = {}) {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  return { cluster, app, subscription: await danube.subscribe({ topic, subscription: "s", ...options }) };
}

type ReadFn = (
  app: Application,
  subscription: Subscription,
  handle: (message: Message) => void,
  forMs?: number,
) => Promise<unknown>;
const readers: [string, ReadFn][] = [
  ["run()", (_, subscription, handle, forMs) => subscription.run(handle, { forMs })],
  [
    "a loop",
    async (_, subscription, handle, forMs) => {
      for await (const message of subscription.messages({ forMs })) {
        handle(message);
      }
    },
  ],
  [
    "a loop over batches",
    async (app, subscription, handle, forMs) => {
      const signal = forMs === undefined ? undefined : app.timeoutSignal(forMs);
      for await (const batch of subscription.batches({ signal })) {
        batch.forEach(handle);
      }
    },
  ],
];

describe.each(readers)("%s", (_, read) => {
  scenario("calling stop() on an idle subscription ends only the next read", async (sim) => {
    const { cluster, app, subscription } = await open(sim);
    await cluster.publish(topic, "one");
    await read(app, subscription, () => subscription.stop());
    await cluster.publish(topic, "two");
    subscription.stop();
    const seen: string[] = [];
    const handle = (message: Message) => seen.push(message.text());
    await read(app, subscription, handle);
    expect(seen).toEqual([]);
    await read(app, subscription, handle, 100);
    expect(seen).toEqual(["two"]);
  });

  scenario.each(["shared", "exclusive", "key-shared"])("stops at once, and resumes (%s)", async (sim, type) => {
    const { cluster, app, subscription } = await open(sim, { type });
    const seen: string[] = [];
    const reading = read(app, subscription, ({ text }) => seen.push(text()) && subscription.stop());
    await cluster.publish(topic, "one", { key: "a" });
    await reading;
    await cluster.publish(topic, "two", { key: "b" });
    await sim.sleep(2_000);
    expect(seen).toEqual(["one"]);
    await read(app, subscription, ({ text }) => seen.push(text()), 3_000);
    expect([seen, app.warnings()]).toEqual([["one", "two"], []]);
  });
});

/** A handler that hangs until its signal aborts, like a request that receives no response. */
const hanging = (_: unknown, { signal }: { signal: AbortSignal }) =>
  new Promise((__, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

scenario.each(["shared", "key-shared"])("stop({ timeoutMs }) aborts a hanging handler (%s)", async (sim, type) => {
  const deadLetter = "/default/stopped";
  const { cluster, subscription } = await open(sim, { type, deadLetter });
  const running = subscription.run(hanging, { retries: 0 });
  await cluster.publish(topic, "one");
  await sim.eventually(() => expect(subscription.status().partitions[0]?.unacknowledged).toBe(1), shortWaitMs);
  subscription.stop({ timeoutMs: 50 });
  expect(await running).toEqual({ handled: 0, failed: 0, reason: "stopped" });
  // An abort does not count as a handler failure.
  expect(subscription.status().deadLettered).toBe(0);
  const seen: string[] = [];
  await subscription.run((message) => seen.push(message.text()), { limit: 1 });
  expect(seen).toEqual(["one"]);
});

scenario.each([
  ["shared", "stop"],
  ["key-shared", "stop"],
  ["key-shared", "signal"],
] as const)("a %s consumer starts no queued message after its %s", async (sim, type, how) => {
  const { cluster, app, subscription } = await open(sim, { type });
  for (const key of ["a", "b", "c"]) {
    await cluster.publish(topic, key, { key });
  }
  const shutdown = new AbortController();
  const end = how === "stop" ? subscription.stop : () => shutdown.abort();
  const running = subscription.run(() => app.sleep(100).then(() => end()), { signal: shutdown.signal });
  expect(await running).toMatchObject({ handled: 1 });
  await subscription.close();
  const next = await sim.spawn().connect().subscribe({ topic, subscription: "s", type });
  const seen: string[] = [];
  await next.run(({ text }) => seen.push(text()), { forMs: 2_000 });
  expect([seen, app.warnings()]).toEqual([["b", "c"], []]);
});

scenario.each(["shared", "key-shared"])(
  "a closing %s replica takes no more non-reliable messages",
  async (sim, type) => {
    const { cluster, app, danube } = await setUp(sim);
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const closing = await danube.subscribe({ topic, subscription: "s", type });
    void closing.run(() => app.sleep(5_000), { concurrency: 2, order: "none" });
    await cluster.publish(topic, "slow");
    await cluster.publish(topic, "slow");
    const staying = await sim.spawn().connect().subscribe({ topic, subscription: "s", type });
    const closed = closing.close();
    await sim.sleep(100);
    for (let i = 0; i < 20; i++) {
      await cluster.publish(topic, "order", { key: `key ${i}` });
      await sim.sleep(10);
    }
    await closed;
    expect(staying.status().received).toBe(20);
  },
);

scenario("a timeout passed to stop() does not abort the next run()", async (sim) => {
  const { cluster, subscription } = await open(sim);
  await cluster.publish(topic, "one");
  await subscription.run(() => subscription.stop({ timeoutMs: 50 }));
  await cluster.publish(topic, "two");
  let wasAborted: boolean | undefined;
  const slow = async (_: unknown, { signal }: { signal: AbortSignal }) => {
    await sim.sleep(150);
    wasAborted = signal.aborted;
  };
  await subscription.run(slow, { limit: 1 });
  expect(wasAborted).toBe(false);
});

scenario("stop() can be used as an event listener", async (sim) => {
  const { subscription } = await open(sim);
  const process = new EventEmitter();
  process.once("SIGTERM", subscription.stop);
  const controller = new AbortController();
  controller.signal.addEventListener("abort", subscription.stop);
  process.emit("SIGTERM", "SIGTERM", 15);
  controller.abort();
  expect(await subscription.run(() => {})).toMatchObject({ reason: "stopped" });
  expect(() => subscription.stop({ timeout: 5 } as object)).toThrow('unknown property "timeout"');
  expect(() => subscription.stop({ timeoutMs: -1 })).toThrow(TypeError);
});

describe.each(["shared", "exclusive", "key-shared"] as const)("repeated run() calls (%s)", (type) => {
  scenario.each([
    ["time", () => ({ forMs: 300 })],
    ["signal", (app: Application) => ({ signal: app.timeoutSignal(300) })],
  ])("applies stop() to the next run() if the current run() is ending (reason: %s)", async (sim, reason, limit) => {
    const { cluster, app, subscription } = await open(sim, { type });
    await cluster.publish(topic, "one");
    await sim.eventually(() => expect(subscription.status().received).toBe(1), shortWaitMs);
    const handler = async () => {
      await sim.sleep(400);
      subscription.stop();
    };
    expect(await subscription.run(handler, limit(app))).toEqual({ handled: 1, failed: 0, reason });
    expect(await subscription.run(handler, { forMs: 10_000 })).toEqual({ handled: 0, failed: 0, reason: "stopped" });
  });
});

scenario("applies stop() to the next run() if the current run() rejects", async (sim) => {
  const { cluster, subscription } = await open(sim);
  await cluster.publish(topic, "slow");
  await cluster.publish(topic, "bad");
  const handler = ({ text, nack }: Message) =>
    text() === "bad" ? nack() : sim.sleep(1_000).then(() => subscription.stop());
  const failing = subscription.run(handler, { retries: 0, concurrency: 2, order: "none" });
  await expect(failing).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  expect(await subscription.run(handler, { forMs: 10_000 })).toMatchObject({ reason: "stopped" });
});
