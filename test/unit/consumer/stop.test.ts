import { EventEmitter } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  connect,
  type Danube,
  type Message,
  type SubscribeOptions,
  type Subscription,
} from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

let broker: EmbeddedBroker;
let danube: Danube;
beforeAll(async () => {
  broker = await startBroker();
  danube = connect({ brokers: broker.urls, onEvent() {} });
});
afterAll(async () => {
  await danube.close({ timeoutMs: 0 });
  await broker.close();
});

let topics = 0;
async function open(more: Partial<SubscribeOptions> = {}) {
  const topic = `/default/stop${++topics}`;
  await broker.createTopic(topic);
  return { topic, subscription: await danube.subscribe({ topic, subscription: "s", ...more }) };
}

type Read = (subscription: Subscription, handle: (message: Message) => void, forMs?: number) => Promise<unknown>;
const readers: [string, Read][] = [
  ["run()", (subscription, handle, forMs) => subscription.run(handle, { forMs })],
  [
    "a loop",
    async (subscription, handle, forMs) => {
      for await (const message of subscription.messages({ forMs })) {
        handle(message);
      }
    },
  ],
  [
    "a loop over batches",
    async (subscription, handle, forMs) => {
      const signal = forMs === undefined ? undefined : AbortSignal.timeout(forMs);
      for await (const batch of subscription.batches({ signal })) {
        batch.forEach(handle);
      }
    },
  ],
];

describe.each(readers)("%s", (_, read) => {
  test.each(["shared", "exclusive", "failover"] as const)("can consume again after stop() (%s)", async (type) => {
    const { topic, subscription } = await open({ type });
    const seen: string[] = [];
    const reading = read(subscription, (message) => {
      seen.push(message.text());
      subscription.stop();
    });
    await broker.publish(topic, "one");
    await reading;
    await broker.publish(topic, "two");
    await sleep(20);
    expect(seen).toEqual(["one"]);
    await read(subscription, (message) => seen.push(message.text()), 100);
    expect(seen).toEqual(["one", "two"]);
    await broker.acknowledged(topic, "s", 1_000);
  });

  test("calling stop() on an idle subscription ends only the next read", async () => {
    const { topic, subscription } = await open();
    await broker.publish(topic, "one");
    await read(subscription, () => subscription.stop());
    await broker.publish(topic, "two");
    subscription.stop();
    const seen: string[] = [];
    const handle = (message: Message) => seen.push(message.text());
    await read(subscription, handle);
    expect(seen).toEqual([]);
    await read(subscription, handle, 100);
    expect(seen).toEqual(["two"]);
  });

  test("rejects reads from a stopped key-shared subscription with CLOSED", async () => {
    const { topic, subscription } = await open({ type: "key-shared" });
    const reading = read(subscription, () => subscription.stop());
    await broker.publish(topic, "one");
    await reading;
    await expect(read(subscription, () => {})).rejects.toMatchObject({ code: "CLOSED" });
  });
});

/** A handler that hangs until its signal aborts, like a request that receives no response. */
const hanging = (_: unknown, { signal }: { signal: AbortSignal }) =>
  new Promise((__, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

test.each(["shared", "key-shared"] as const)("stop({ timeoutMs }) aborts a hanging handler (%s)", async (type) => {
  const deadLetter = "/default/stopped";
  const { topic, subscription } = await open({ type, deadLetter });
  const running = subscription.run(hanging, { retries: 0 });
  await broker.publish(topic, "one");
  await expect.poll(() => subscription.status().partitions[0]?.unacknowledged).toBe(1);
  subscription.stop({ timeoutMs: 50 });
  expect(await running).toEqual({ handled: 0, failed: 0, reason: "stopped" });
  // An abort does not count as a handler failure.
  expect(subscription.status().deadLettered).toBe(0);
  if (type === "shared") {
    const seen: string[] = [];
    await subscription.run((message) => seen.push(message.text()), { limit: 1 });
    expect(seen).toEqual(["one"]);
  }
});

test("a timeout passed to stop() does not abort the next run()", async () => {
  const { topic, subscription } = await open();
  await broker.publish(topic, "one");
  await subscription.run(() => subscription.stop({ timeoutMs: 50 }));
  await broker.publish(topic, "two");
  let wasAborted: boolean | undefined;
  const slow = async (_: unknown, { signal }: { signal: AbortSignal }) => {
    await sleep(150);
    wasAborted = signal.aborted;
  };
  await subscription.run(slow, { limit: 1 });
  expect(wasAborted).toBe(false);
});

test("stop() can be used as an event listener", async () => {
  const { subscription } = await open();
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
  test.each([
    ["time", () => ({ forMs: 300 })],
    ["signal", () => ({ signal: AbortSignal.timeout(300) })],
  ])("applies stop() to the next run() if the current run() is ending (reason: %s)", async (reason, round) => {
    const { topic, subscription } = await open({ type });
    await broker.publish(topic, "one");
    await expect.poll(() => subscription.status().received).toBe(1);
    const handler = async () => {
      await sleep(400);
      subscription.stop();
    };
    expect(await subscription.run(handler, round())).toEqual({ handled: 1, failed: 0, reason });
    expect(await subscription.run(handler, { forMs: 10_000 })).toEqual({ handled: 0, failed: 0, reason: "stopped" });
  });
});

test("applies stop() to the next run() if the current run() rejects", async () => {
  const { topic, subscription } = await open();
  for (let i = 0; i < 5; i++) {
    await broker.publish(topic, String(i));
  }
  const handler = ({ text }: Message) => {
    if (text() === "4") {
      subscription.stop();
    }
    throw new Error("broken");
  };
  await expect(subscription.run(handler, { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  expect(await subscription.run(handler, { forMs: 10_000 })).toMatchObject({ reason: "stopped" });
});
