import { int64, json, type Schema, type SubscribeOptions, text } from "@danube-messaging/client";
import { collect, numberedTexts, take, textsOf } from "../../support/collect.ts";
import { codeOf, equal, ok } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";

const types = ["shared", "exclusive"] as const;

/** Creates a client and a topic, and returns functions to publish and subscribe to it. */
async function started({ connect, topic, subscription }: CaseContext, dispatch?: "reliable") {
  const danube = connect();
  const { send } = await danube.createProducer({ topic: topic(), dispatch });
  return {
    subscribe: (label: string, options?: Partial<SubscribeOptions>) =>
      danube.subscribe({ topic: topic(), subscription: subscription(label), ...options }),
    async sendAll(texts: readonly string[]) {
      for (const text of texts) {
        await send(text);
      }
    },
  };
}

/** Message distribution in shared and exclusive subscriptions. */
export const subscriptionCases: Case[] = [
  {
    name: "shared and exclusive subscriptions receive a message's payload, attributes and metadata",
    async run({ connect, topic, subscription, untraced }) {
      const danube = connect();
      const { send } = await danube.createProducer({ topic: topic(), name: "sender" });
      const before = Date.now();
      for (const type of types) {
        const consumer = await danube.subscribe({ topic: topic(), subscription: subscription(type), type });
        await send("Hello Danube", { attributes: { to: type } });
        const [message] = await take(consumer, 1);
        ok(message, "a message");
        equal([message.text(), new TextDecoder().decode(message.payload)], ["Hello Danube", "Hello Danube"]);
        equal(untraced(message.attributes), { to: type });
        equal([message.topic, message.partition, message.key], [topic(), undefined, undefined]);
        equal([message.producer, message.attempt], ["sender", 1]);
        ok(Math.abs(message.publishedAt.getTime() - before) < 60_000, `the time, got ${message.publishedAt}`);
        await consumer.close();
      }
    },
  },
  {
    name: "a subscription receives the message key",
    async run({ connect, topic, subscription }) {
      const danube = connect();
      const { send } = await danube.createProducer({ topic: topic() });
      const consumer = await danube.subscribe({ topic: topic(), subscription: subscription() });
      await send("x", { key: "user-1" });
      equal((await take(consumer, 1))[0]?.key, "user-1");
    },
  },
  {
    name: "each exclusive subscription of a topic receives every message, in order",
    async run(context) {
      const { subscribe, sendAll } = await started(context);
      const all = await Promise.all(["one", "two", "three"].map((label) => subscribe(label, { type: "exclusive" })));
      const collector = collect(all);
      const texts = numberedTexts(24);
      await sendAll(texts);
      await collector.until(3 * texts.length);
      equal(collector.texts(), [texts, texts, texts]);
    },
  },
  {
    name: "a shared subscription distributes messages evenly among its consumers",
    async run(context) {
      const { subscribe, sendAll } = await started(context);
      const collector = collect([await subscribe("queue"), await subscribe("queue"), await subscribe("queue")]);
      const texts = numberedTexts(36);
      await sendAll(texts);
      await collector.until(texts.length);
      equal(
        collector.texts().map(({ length }) => length),
        [12, 12, 12],
      );
      equal(collector.texts().flat().sort(), [...texts].sort());
    },
  },
  {
    name: "a subscription decodes text, JSON and int64 payloads with the producer's schema",
    async run({ connect, topic, subject, subscription }) {
      const integers = [0n, -1n, 12_345_678n, 2n ** 63n - 1n];
      const sent: [label: string, schema: Schema<unknown>, values: unknown[]][] = [
        ["text", text(subject("text")) as Schema<unknown>, ["Grüße", ""]],
        ["json", json(subject("json")), [{ id: 1 }, "text", null]],
        // An eight-digit number is as long as the binary encoding, which is read too.
        ["int64", int64(subject("int64")) as Schema<unknown>, integers],
      ];
      for (const [label, schema, values] of sent) {
        const { send } = await connect().createProducer({ topic: topic(label), schema });
        const names = { topic: topic(label), subscription: subscription(label) };
        const consumer = await connect().subscribe({ ...names, schema, type: "exclusive" });
        const payloads: unknown[] = [];
        for (const value of values) {
          await send(value);
          payloads.push(...(await take(consumer, 1)).map(({ payload }) => payload));
        }
        equal(payloads, values);
      }
    },
  },
  {
    name: "a shared subscription delivers each message once while consumers join and leave",
    async run(context) {
      const { subscribe, sendAll } = await started(context, "reliable");
      const first = await subscribe("queue");
      const collector = collect([first, await subscribe("queue")]);
      await sendAll(numberedTexts(15));
      collector.add(await subscribe("queue"));
      await sendAll(numberedTexts(15, 15));
      await collector.until(30);
      const countAtExit = collector.texts()[0]?.length;
      await first.close();
      await sendAll(numberedTexts(15, 30));
      await collector.until(45);
      equal(collector.texts().flat().sort(), numberedTexts(45).sort());
      equal(collector.texts()[0]?.length, countAtExit, "messages of the closed consumer");
      ok(
        collector.texts().every(({ length }) => length > 0),
        `messages for all three, got ${collector.texts().map(({ length }) => length)}`,
      );
    },
  },
  {
    name: "a new subscription receives only messages published after its creation",
    async run(context) {
      const { subscribe, sendAll } = await started(context);
      const type = "exclusive";
      const departing = await subscribe("leaves", { type });
      const collector = collect([departing, await subscribe("stays", { type })]);
      await sendAll(numberedTexts(15));
      collector.add(await subscribe("comes later", { type }));
      await sendAll(numberedTexts(15, 15));
      await collector.until(30 + 30 + 15);
      await departing.close();
      await sendAll(numberedTexts(15, 30));
      await collector.until(30 + 45 + 30);
      equal(collector.texts(), [numberedTexts(30), numberedTexts(45), numberedTexts(30, 15)]);
    },
  },
  {
    name: "an exclusive subscription rejects a second consumer with EXCLUSIVE_CONSUMER",
    async run(context) {
      const { subscribe, sendAll } = await started(context, "reliable");
      const type = "exclusive";
      const consumer = await subscribe("held", { type, name: "first" });
      equal(await codeOf(subscribe("held", { type, name: "second" })), "EXCLUSIVE_CONSUMER");
      await sendAll(["for the first"]);
      equal(textsOf(await take(consumer, 1)), ["for the first"]);
    },
  },
  {
    name: "subscribe() fails with TOPIC_NOT_FOUND if the topic is not created in time",
    async run({ connect, topic, subscription }) {
      const danube = connect();
      const missing = { topic: topic("missing"), subscription: subscription() };
      equal(await codeOf(danube.subscribe({ ...missing, createTimeoutMs: 3_000 })), "TOPIC_NOT_FOUND");
      const waiting = danube.subscribe(missing);
      const { send } = await danube.createProducer({ topic: missing.topic, dispatch: "reliable" });
      const consumer = await waiting;
      await send("x");
      equal(textsOf(await take(consumer, 1)), ["x"]);
    },
  },
  {
    name: 'subscribe() creates a missing topic if "create" is set',
    async run({ connect, topic, subscription }) {
      const danube = connect();
      const create = { dispatch: "reliable", partitions: 2 } as const;
      const consumer = await danube.subscribe({ topic: topic(), subscription: subscription(), create });
      const { send, dispatch, partitions } = await danube.createProducer({ topic: topic() });
      equal([dispatch, partitions], ["reliable", 2]);
      await send("x");
      equal(textsOf(await take(consumer, 1)), ["x"]);
    },
  },
  {
    name: "a subscription with a leading slash is listed under its first segment, and found by its full name",
    needsAdmin: true,
    async run({ connect, admin, topic }) {
      const [danube, { subscriptions }] = [connect(), admin()];
      const names = ["/team/billing", "/audit", "//twice"];
      await danube.createProducer({ topic: topic(), subscriptions: names.map((name) => ({ name })) });
      // Follower brokers see the subscriptions slightly later.
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      equal((await subscriptions.list(topic())).sort(), ["audit", "team", "twice"]);
      for (const name of names) {
        ok(await subscriptions.exists(topic(), name), `${name} exists`);
      }
      equal(await subscriptions.exists(topic(), "/team/other"), false);
    },
  },
];
