import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { collect, numberedTexts, take, textsOf } from "../../support/collect.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { sleep } from "../../support/sleep.ts";
import { equal, ok } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";
import { reliableTopic } from "./reliable-topic.ts";

/** Creates a reliable topic whose subscription has an ack timeout of 500 ms instead of 30 s. */
async function shortTimeoutTopic(context: CaseContext, label: string) {
  const reliable = await reliableTopic(context, label);
  const policy = { ackTimeoutMs: 500, baseRedeliveryDelayMs: 50, backoffStrategy: "fixed" } as const;
  const { subscriptions } = context.admin();
  await subscriptions.setFailurePolicy(context.topic(label), context.subscription(label), policy);
  return reliable;
}

/** Opens a consumer that neither acknowledges nor extends its leases, like a frozen process. */
async function openFrozenConsumer(context: CaseContext, label: string, type: Type) {
  const topic = context.topic(label);
  const over = await context.connectToOwner(topic);
  const consumer = await subscriber({ topic, over, subscription: context.subscription(label), type });
  const stream = consumer.receive();
  await stream.accepted;
  return { consumer, stream };
}

/** Delivery on reliable topics: bursts, deadlines, ack timeouts and failure policies. */
export const redeliveryCases: Case[] = [
  {
    name: "delivers every message in order when bursts are separated by pauses",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "bursts");
      const consumer = await subscribe("exclusive");
      const texts = numberedTexts(130);
      const received = take(consumer, texts.length);
      for (const [from, to] of [
        [0, 100],
        [100, 110],
        [110, 130],
      ]) {
        await sendAll(texts.slice(from, to));
        await sleep(800);
      }
      equal(textsOf(await received), texts);
    },
  },
  {
    name: "skips messages whose deadline has passed",
    async run(context) {
      const { subscribe } = await reliableTopic(context, "deadlines");
      const consumer = await subscribe("exclusive");
      const { send } = await context.connect().createProducer({ topic: context.topic("deadlines") });
      for (const [text, ms] of [
        ["early", 60_000],
        ["late", -1_000],
        ["last", 60_000],
      ] as const) {
        await send(text, { attributes: { "x-danube-deadline-ms": String(Date.now() + ms) } });
      }
      const messages = await take(consumer, 2);
      equal(textsOf(messages), ["early", "last"]);
      equal(
        messages.map(({ offset }) => Number(offset)),
        [0, 2],
      );
    },
  },
  {
    name: "a consumer that subscribes during publishing receives every subsequent message",
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "race");
      const texts = numberedTexts(200);
      let sent = 0;
      const sending = (async () => {
        for (const text of texts) {
          await sendAll([text]);
          sent++;
        }
      })();
      // If subscribe() fails, the client is closed while these sends are pending.
      sending.catch(() => {});
      const consumer = await subscribe("exclusive");
      const before = Math.min(sent, texts.length - 1);
      await sending;
      await sendAll(["the last"]);
      const received: string[] = [];
      for await (const message of consumer.messages({ forMs: 20_000 })) {
        received.push(message.text());
        if (message.text() === "the last") {
          message.ack();
          break;
        }
      }
      equal(received, [...texts, "the last"].slice(-received.length));
      ok(
        received.length > texts.length - before,
        `all ${texts.length - before} subsequent messages, got ${received.length}`,
      );
    },
  },
  {
    name: "handles a message once even if the handler exceeds the ack timeout",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await shortTimeoutTopic(context, "slow");
      const consumer = await subscribe("exclusive");
      await sendAll(["slow", "next"]);
      const texts: string[] = [];
      const handler = async ({ text }: { text(): string }) => {
        texts.push(text());
        await sleep(text() === "slow" ? 1_500 : 0);
      };
      await consumer.run(handler, { limit: 2, forMs: 20_000 });
      equal(texts, ["slow", "next"]);
      await sendAll(["the last"]);
      equal(textsOf(await take(consumer, 1)), ["the last"]);
    },
  },
  {
    name: "a shared subscription redelivers a message to another consumer after the ack timeout",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await shortTimeoutTopic(context, "stuck");
      const { stream } = await openFrozenConsumer(context, "stuck", Type.Shared);
      await sendAll(["message"]);
      await stream.count(1);
      const collector = collect([await subscribe("shared")]);
      await collector.until(1);
      equal(collector.texts(), [["message"]]);
    },
  },
  {
    name: "drops or dead-letters a poison message according to the subscription's failure policy",
    needsAdmin: true,
    async run(context) {
      const [dead, { subscriptions }] = [context.topic("dead"), context.admin()];
      await context.connect().createProducer({ topic: dead, dispatch: "reliable" });
      const letters = await context.connect().subscribe({ topic: dead, subscription: context.subscription("dead") });
      for (const poisonPolicy of ["drop", "dead-letter"] as const) {
        const { subscribe, sendAll } = await reliableTopic(context, poisonPolicy);
        await subscriptions.setFailurePolicy(context.topic(poisonPolicy), context.subscription(poisonPolicy), {
          ...{ ackTimeoutMs: 500, baseRedeliveryDelayMs: 50, backoffStrategy: "fixed", maxRedeliveryCount: 1 },
          ...{ poisonPolicy, deadLetterTopic: poisonPolicy === "drop" ? undefined : dead },
        });
        const { consumer } = await openFrozenConsumer(context, poisonPolicy, Type.Exclusive);
        await sendAll(["poison"]);
        if (poisonPolicy === "drop") {
          await sleep(3_000);
        } else {
          const [letter] = await take(letters, 1);
          equal(letter?.text(), "poison");
          equal([letter?.deadLetter?.topic, letter?.deadLetter?.offset], [context.topic(poisonPolicy), 0]);
          equal(letter?.deadLetter?.subscription, context.subscription(poisonPolicy));
        }
        await consumer.close();
        const next = await subscribe("exclusive");
        await sendAll(["next"]);
        equal(textsOf(await take(next, 1)), ["next"]);
      }
    },
  },
];
