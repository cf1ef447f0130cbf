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

// `for await` in a function that is not awaited: enterWith() of the first next() marks the caller, too, so that its close() counts as one
// from inside the loop.
test("close() waits for the message of a loop that the same function has started", async () => {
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

// The consumer has an id and no stream: the topic takes 37 messages, and no more, for ever.
test("a client that is closed while it subscribes does not block the topic", async () => {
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
    "a batch that awaits close()",
    async ({ subscription }) => {
      for await (const [first] of subscription.batches()) {
        first?.text();
        await subscription.close();
      }
    },
  ],
  [
    "two handlers that await close()",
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
    "a handler that awaits close() when the program does so already",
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
    "a loop that has not looked at its message",
    async ({ subscription }) => {
      for await (const _ of subscription) {
        await subscription.close();
      }
    },
  ],
  [
    "a loop that has read another topic",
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
    "a handler of another subscription, in a handler",
    async ({ subscription, danube, topic }) => {
      const other = await danube.subscribe({ topic, subscription: "other", type: "exclusive" });
      await subscription.run(async () => {
        await broker.publish(topic, "2");
        await other.run(() => subscription.close(), { limit: 1 });
      });
    },
  ],
])(
  "%s does not wait for itself",
  async (_, use) => {
    const given = await open();
    await broker.publish(given.topic, "0");
    await broker.publish(given.topic, "1");
    const from = performance.now();
    await use(given);
    // 20 s where it hangs.
    expect(performance.now() - from).toBeLessThan(10_000);
    await given.danube.close();
  },
  30_000,
);

test.each(["auto", "manual"])("ack() of the message at which a loop was left counts (%s)", async (ack) => {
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

// The first message throws as it should, which forgets that the writer's schema is missing; the next one is then decoded by the reader's own.
test("no message is decoded by the wrong schema while the registry is away", async () => {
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
  // Either may be refused, but none may be wrong: "Turing" is no first name.
  expect(read.filter((first) => first !== "Ada" && first !== "Alan")).toEqual([]);
  await danube.close({ timeoutMs: 0 });
  await other.close();
});
