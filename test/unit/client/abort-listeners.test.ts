import { getEventListeners } from "node:events";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { connect, type Danube } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// Node scans the listeners of a signal whenever one is added, so their number must not grow with the work.

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
  await broker.createTopic("/default/wide", { partitions: 16 });
  await broker.createTopic("/default/one");
});
afterAll(() => broker.close());

const indexes = Array.from({ length: 16 }, (_, index) => index);

test.each<[string, (danube: Danube, signal: AbortSignal) => Promise<unknown>]>([
  ["16 partitions", (danube) => danube.subscribe({ topic: "/default/wide", subscription: "s" })],
  [
    "16 subscriptions with one signal",
    (danube, signal) =>
      Promise.all(indexes.map((i) => danube.subscribe({ topic: "/default/one", subscription: `s${i}`, signal }))),
  ],
  [
    "16 loops with one signal",
    async (danube, signal) => {
      const all = await Promise.all(
        indexes.map((i) => danube.subscribe({ topic: "/default/one", subscription: `l${i}` })),
      );
      void Promise.all(all.map((subscription) => subscription.run(() => {}, { signal })));
    },
  ],
  ["16 producers", (danube) => Promise.all(indexes.map((i) => danube.createProducer({ topic: `/default/p${i}` })))],
  [
    "100 sends with one signal",
    async (danube, signal) => {
      const { send } = await danube.createProducer({ topic: "/default/wide" });
      await Promise.all(Array.from({ length: 100 }, (_, i) => send("x", { key: `${i}`, signal })));
    },
  ],
  [
    "50 failing handlers",
    async (danube) => {
      const topic = "/default/wide";
      const subscription = await danube.subscribe({ topic, subscription: "failing", deadLetter() {} });
      const { send } = await danube.createProducer({ topic });
      await Promise.all(Array.from({ length: 100 }, (_, i) => send("x", { key: `${i}` })));
      const fail = () => Promise.reject(new Error("away"));
      await subscription.run(fail, { concurrency: 50, order: "none", retries: 1, limit: 50 });
    },
  ],
])("adds at most ten abort listeners per signal when there are %s", { tags: "sampled" }, async (_, use) => {
  let maxListeners = 0;
  const { addEventListener } = EventTarget.prototype;
  const spy = vi.spyOn(EventTarget.prototype, "addEventListener").mockImplementation(function (
    this: EventTarget,
    ...args
  ) {
    addEventListener.apply(this, args);
    if (this instanceof AbortSignal) {
      maxListeners = Math.max(maxListeners, getEventListeners(this, "abort").length);
    }
  });
  const danube = connect({ brokers: broker.urls, onEvent() {} });
  const user = new AbortController();
  try {
    await use(danube, user.signal);
    user.abort();
    await danube.close({ timeoutMs: 100 });
  } finally {
    spy.mockRestore();
  }
  expect(maxListeners).toBeGreaterThan(0);
  expect(maxListeners).toBeLessThanOrEqual(10);
});
