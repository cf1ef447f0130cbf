import { numberedTexts, take, takeUnacked, textsOf } from "../../support/collect.ts";
import { equal, ok } from "../assert.ts";
import type { Case } from "../fixture.ts";
import { reliableTopic } from "./reliable-topic.ts";

const types = ["exclusive", "shared"] as const;

/** Reliable topics redeliver a message until it is acknowledged. */
export const acknowledgementCases: Case[] = [
  {
    name: "delivers all 20 identical messages of a reliable topic",
    async run(context) {
      for (const type of types) {
        const { send, subscribe } = await reliableTopic(context, type);
        const consumer = await subscribe(type);
        const blob = crypto.getRandomValues(new Uint8Array(1_024));
        for (let i = 0; i < 20; i++) {
          await send(blob);
        }
        const messages = await take(consumer, 20);
        for (const { payload } of messages) {
          equal(payload, blob);
        }
        equal(
          messages.map(({ offset }) => offset),
          Array.from({ length: 20 }, (_, i) => i),
        );
        equal(new Set(messages.map(({ id }) => id)).size, 20, "ids");
      }
    },
  },
  {
    name: "send resolves with the ID that the consumer sees",
    async run(context) {
      const topic = context.topic("ids");
      const danube = context.connect();
      const standard = await danube.createProducer({ topic, dispatch: "reliable" });
      const plain = await danube.createProducer({ topic, name: "plain", deduplicate: false });
      const consumer = await danube.subscribe({ topic, subscription: context.subscription("ids"), type: "exclusive" });
      const generated = await standard.send("1");
      const custom = await standard.send("2", { deduplicationId: "row 2" });
      const onlyCustom = await plain.send("3", { deduplicationId: "row 3" });
      const without = await plain.send("4");
      const ids = (await take(consumer, 4)).map(({ id }) => id);
      equal([generated.id, custom.id, onlyCustom.id], ids.slice(0, 3));
      equal([custom.id, onlyCustom.id, without.id], ["row 2", "row 3", undefined]);
    },
  },
  {
    name: "discards duplicates after another consumer in the same process takes over",
    async run(context) {
      const topic = context.topic("once");
      const producer = await context.connect().createProducer({ topic, dispatch: "reliable", deduplicate: true });
      const options = { topic, subscription: context.subscription("once"), type: "exclusive" } as const;
      const handled: string[] = [];
      const ids = new Set<string>();
      const texts = numberedTexts(20);
      const [started, all] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const consume = async () => {
        const consumer = await context.connect().subscribe(options);
        void consumer.run(async ({ id, attributes, text }) => {
          started.resolve();
          await new Promise((resolve) => setTimeout(resolve, 100));
          equal(context.untraced(attributes), { of: "it" });
          handled.push(text());
          ids.add(id);
          if (handled.length === texts.length) {
            all.resolve();
          }
        });
        return consumer;
      };
      const before = await consume();
      const sent: string[] = [];
      for (const text of texts) {
        const { session, sequence } = await producer.send(text, { attributes: { of: "it" } });
        sent.push(`${session}-${sequence}`);
      }
      await started.promise;
      const after = await consume();
      await all.promise;
      await Promise.all([before.close(), after.close()]);
      equal(handled.sort(), texts.sort());
      equal([...ids].sort(), sent.sort());
    },
  },
  {
    name: "redelivers the unacknowledged message first after a consumer reconnects",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "back");
      const texts = numberedTexts(10);
      const before = await subscribe("exclusive");
      await sendAll(texts);
      equal(textsOf(await take(before, 3)), texts.slice(0, 3));
      equal((await takeUnacked(before)).text(), texts[3]);
      await before.close();
      const messages = await take(await subscribe("exclusive"), 7);
      equal(textsOf(messages), texts.slice(3));
    },
  },
  {
    name: "redelivers an unacknowledged message with the same ID on every reconnect",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "again");
      const texts = numberedTexts(5);
      const first = await subscribe("exclusive");
      await sendAll(texts);
      await take(first, 1);
      const ids = [(await takeUnacked(first)).id];
      await first.close();
      for (let i = 0; i < 2; i++) {
        const next = await subscribe("exclusive");
        const message = await takeUnacked(next);
        equal(message.text(), texts[1]);
        ids.push(message.id);
        await next.close();
      }
      equal(new Set(ids).size, 1, "ids");
      equal(textsOf(await take(await subscribe("exclusive"), 4)), texts.slice(1));
    },
  },
  {
    name: "redelivers an unacknowledged message to another consumer of a shared subscription",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "failover");
      const departing = await subscribe("shared");
      const staying = await subscribe("shared");
      const texts = numberedTexts(10);
      await sendAll(texts);
      const [handled] = textsOf(await take(departing, 1));
      const unackedText = (await takeUnacked(departing)).text();
      await departing.close();
      const received: string[] = [];
      const controller = new AbortController();
      const running = staying.run(({ text }) => received.push(text()), { signal: controller.signal, forMs: 20_000 });
      // Brokers may not redeliver until the next message is published.
      for (let i = 0; !controller.signal.aborted; i++) {
        await sendAll([`later ${i}`]);
        await new Promise((resolve) => setTimeout(resolve, 200));
        if (i === 80 || texts.every((text) => text === handled || received.includes(text))) {
          controller.abort();
        }
      }
      await running;
      ok(received.includes(unackedText), `${unackedText} to be among ${received}`);
      equal([handled, ...received.filter((text) => texts.includes(text))].sort(), texts);
    },
  },
  {
    name: "nack() redelivers a message with an incremented attempt count",
    async run(context) {
      for (const type of types) {
        const { subscribe, sendAll } = await reliableTopic(context, type);
        const consumer = await subscribe(type);
        await sendAll(["refused", "after it"]);
        const seen: unknown[][] = [];
        const ids = new Set<string>();
        for await (const message of consumer.messages({ limit: 4, forMs: 20_000 })) {
          seen.push([message.text(), message.attempt]);
          ids.add(message.id);
          if (message.text() === "refused" && message.attempt < 3) {
            message.nack({ delayMs: 0, reason: "to see it again" });
          }
        }
        equal(seen, [
          ["refused", 1],
          ["refused", 2],
          ["refused", 3],
          ["after it", 1],
        ]);
        equal(ids.size, 2, "ids");
        await consumer.close();
        const next = await subscribe(type, consumer.name);
        await sendAll(["the last"]);
        equal(textsOf(await take(next, 1)), ["the last"]);
      }
    },
  },
  {
    name: "a consumer stays on standby while a newer consumer uses the same name",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "rolling");
      const first = await subscribe("exclusive");
      await sendAll(["1"]);
      equal(textsOf(await take(first, 1)), ["1"]);
      await first.flush();
      const second = await subscribe("exclusive");
      await sendAll(["2"]);
      equal(textsOf(await take(second, 1)), ["2"]);
      const laterMessages = take(first, 1);
      await second.close();
      await sendAll(["3"]);
      equal(textsOf(await laterMessages), ["3"]);
    },
  },
];
