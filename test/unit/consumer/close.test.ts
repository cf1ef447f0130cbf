import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect, type Message } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { avro } from "../../../src/schema/avro/avro.ts";

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker({ faults: "0.15.1" });
});
afterAll(() => broker.close());

let topics = 0;
async function open(more: object = {}) {
  const topic = `/default/closed${++topics}`;
  await broker.createTopic(topic);
  const danube = connect(broker.urls[0] as string);
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", ...more });
  return { topic, danube, subscription };
}

// The loop runs in a function that is not awaited. If the first next() marked the caller with enterWith(), the caller's
// close() would be mistaken for a call from inside the loop.
test("close() waits for the message that a background loop is processing", async () => {
  const { topic, danube, subscription } = await open();
  await broker.publish(topic, "work");
  let begin = () => {};
  const begun = new Promise<void>((resolve) => {
    begin = resolve;
  });
  let isDone = false;
  const loop = (async () => {
    for await (const _ of subscription) {
      begin();
      await sleep(200);
      isDone = true;
    }
  })();
  await begun;
  await danube.close();
  expect(isDone).toBe(true);
  await loop;
  await broker.acknowledged(topic, "s", 1_000);
});

// A consumer with an ID but no stream blocks the topic permanently after 37 messages.
test("closing the client during subscribe() does not block the topic", async () => {
  const { topic, danube } = await open();
  const before = broker.calls("Subscribe");
  const end = broker.fault({ rpc: "Subscribe", delayMs: 200 });
  const subscribing = danube.subscribe({ topic, subscription: "other" }).catch(() => {});
  while (broker.calls("Subscribe") === before) {
    await sleep(1);
  }
  await danube.close();
  await subscribing;
  await sleep(300);
  end();
  for (let i = 0; i < 60; i++) {
    await broker.publish(topic, "x");
  }
}, 10_000);

test.each<[string, (given: Awaited<ReturnType<typeof open>>) => Promise<unknown>]>([
  [
    "a batch loop",
    async ({ subscription }) => {
      for await (const [first] of subscription.batches()) {
        first?.text();
        await subscription.close();
      }
    },
  ],
  [
    "two concurrent handlers",
    ({ subscription }) =>
      subscription.run(
        async () => {
          await sleep(50);
          await subscription.close();
        },
        { concurrency: 2, order: "none" },
      ),
  ],
  [
    "a handler while another close() is pending",
    ({ subscription }) => {
      const run = subscription.run(async () => {
        void Promise.resolve();
        await sleep(100);
        await subscription.close();
      });
      return Promise.all([run, sleep(50).then(() => subscription.close())]);
    },
  ],
  [
    "a loop that has not accessed its message",
    async ({ subscription }) => {
      for await (const _ of subscription) {
        await subscription.close();
      }
    },
  ],
  [
    "a loop that has read from another subscription",
    async ({ subscription, danube, topic }) => {
      const other = await danube.subscribe({ topic, subscription: "other", type: "exclusive" });
      for await (const _ of subscription) {
        await broker.publish(topic, "2");
        for await (const __ of other.messages({ limit: 1 })) {
          await Promise.resolve();
        }
        await subscription.close();
      }
    },
  ],
  [
    "a nested handler of another subscription",
    async ({ subscription, danube, topic }) => {
      const other = await danube.subscribe({ topic, subscription: "other", type: "exclusive" });
      await subscription.run(async () => {
        await broker.publish(topic, "2");
        await other.run(() => subscription.close(), { limit: 1 });
      });
    },
  ],
])(
  "close() does not deadlock when awaited in %s",
  async (_, use) => {
    const given = await open();
    await broker.publish(given.topic, "0");
    await broker.publish(given.topic, "1");
    const from = performance.now();
    await use(given);
    // A deadlock would last 20 s.
    expect(performance.now() - from).toBeLessThan(10_000);
    await given.danube.close();
  },
  30_000,
);

test.each(["auto", "manual"])("honors ack() after breaking out of a loop (%s mode)", async (ack) => {
  const { topic, danube, subscription } = await open({ ack });
  await broker.publish(topic, "0");
  let kept: Message | undefined;
  for await (const message of subscription) {
    kept = message;
    break;
  }
  kept?.ack();
  const again: string[] = [];
  for await (const message of subscription.messages({ forMs: 100 })) {
    again.push(message.text());
  }
  expect(again).toEqual([]);
  await danube.close({ timeoutMs: 0 });
});

// After the first message fails because the writer schema is unavailable, the second must not fall back to the reader
// schema.
test("never decodes with the wrong schema while the registry is unavailable", async () => {
  const field = (name: string) => ({ name, type: "string" });
  const record = (...names: string[]) => ({ type: "record", name: "P", fields: names.map(field) });
  const schemaOf = (...names: string[]) =>
    avro<{ first: string; last: string }>("people", { schema: record(...names), encoding: "datum" });
  const { topic, danube, subscription } = await open({ schema: schemaOf("last", "first") });
  const other = connect(broker.urls[0] as string);
  const people = await other.createProducer({ topic, schema: schemaOf("first", "last"), dispatch: "reliable" });
  broker.fault({ rpc: "GetSchema", code: 7, message: "away", times: 1 });
  await Promise.all([people.send({ first: "Ada", last: "Lovelace" }), people.send({ first: "Alan", last: "Turing" })]);
  while (subscription.status().received < 2) {
    await sleep(5);
  }
  await sleep(200);
  const read: string[] = [];
  await subscription.run(({ payload }) => read.push((payload as unknown as { first: string }).first), {
    limit: 2,
    retries: 0,
  });
  // Either message may be rejected, but neither may be decoded with its fields swapped.
  expect(read.filter((first) => first !== "Ada" && first !== "Alan")).toEqual([]);
  await danube.close({ timeoutMs: 0 });
  await other.close();
});
