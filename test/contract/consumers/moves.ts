import { numberedTexts, take, takeUnacked, textsOf } from "../../support/collect.ts";
import { sleep } from "../../support/sleep.ts";
import { equal, ok } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";
import { reliableTopic } from "./reliable-topic.ts";

/** Moves a topic to another broker. Returns false if there is only one broker. */
export async function move({ admin, brokerUrls }: CaseContext, topic: string): Promise<boolean> {
  if (brokerUrls.length === 1) {
    return false;
  }
  const { topics } = admin();
  const owner = async () => (await topics.describe(topic)).partitions[0]?.broker;
  const before = await owner();
  await topics.unload(topic);
  for (let now = before; now === before || now === undefined; now = await owner()) {
    await sleep(50);
  }
  return true;
}

/** Reliable topics that move to another broker through shared storage. */
export const moveCases: Case[] = [
  {
    name: "resumes at the first unacknowledged message after a topic moves",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "moved");
      const texts = numberedTexts(18);
      const before = await subscribe("exclusive");
      await sendAll(texts.slice(0, 10));
      await take(before, 3);
      equal((await takeUnacked(before)).offset, 3);
      await before.close();
      await move(context, context.topic("moved"));
      await sendAll(texts.slice(10));
      const messages = await take(await subscribe("exclusive"), 15);
      equal(textsOf(messages), texts.slice(3));
      equal(
        messages.map(({ offset }) => offset),
        texts.map((_, i) => i).slice(3),
      );
    },
  },
  {
    name: "a producer loads an unread exclusive subscription on the new owner, and it stays exclusive",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "loaded");
      const topic = context.topic("loaded");
      await (await subscribe("exclusive")).close();
      // More than a broker's cache holds.
      const texts = numberedTexts(1_100);
      await sendAll(texts.slice(0, 10));
      await move(context, topic);
      await sendAll(texts.slice(10));
      // The subscription keeps the type with which it was loaded.
      const join = (name: string) =>
        context.connect().subscribe({ topic, subscription: context.subscription("loaded"), name });
      equal(textsOf(await take(await join("first"), texts.length)), texts);
      equal(await join("second").catch(({ code }) => code), "EXCLUSIVE_CONSUMER");
    },
  },
  {
    name: "a move exports the whole log, and a cursor past its end has no backlog",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "exported");
      const [topic, subscription] = [context.topic("exported"), context.subscription("exported")];
      await (await subscribe("shared")).close();
      await sendAll(numberedTexts(5));
      const hasMoved = await move(context, topic);
      const { storage } = await context.connectToOwner(topic);
      const last = (await storage.listSegmentDescriptors({ topic })).segments.at(-1);
      equal(Number(last?.endOffset ?? -1), hasMoved ? 4 : -1);
      ok(!last || Math.abs(Date.now() - 1_000 * Number(last.createdAt)) < 60_000, "the time of the export in seconds");

      const [[owner] = []] = await context.findOwners([topic]);
      const admin = context.plainAdmin(hasMoved ? owner : undefined);
      await admin.seekSubscription({ topic, subscription, toOffset: 8n });
      await sendAll(["skipped"]);
      const { status, backlog, consumerCount } = await admin.explainConsumerStall({ topic, subscription });
      equal([status, Number(backlog), Number(consumerCount)], ["caught_up", 0, 0]);
      await admin.seekSubscription({ topic, subscription, toOffset: 5n });
      equal(textsOf(await take(await subscribe("shared"), 1)), ["skipped"]);
    },
  },
  {
    name: "a consumer reattaches each time its topic moves to another broker",
    needsAdmin: true,
    async run(context) {
      const topic = context.topic("followed");
      const { sendAll } = await reliableTopic(context, "followed");
      let attached = 0;
      const danube = context.connect({
        onEvent({ type }) {
          attached += type === "attached" ? 1 : 0;
        },
      });
      const consumer = await danube.subscribe({ topic, subscription: context.subscription(), type: "exclusive" });
      for (let round = 1; round <= 3; round++) {
        const texts = numberedTexts(5, 5 * round);
        await sendAll(texts);
        equal(textsOf(await take(consumer, 5)), texts);
        await consumer.flush();
        // A new owner that has not yet loaded the subscription's cursor starts at the next message.
        for (const isMoved = await move(context, topic); isMoved && attached === round;) {
          await sleep(20);
        }
      }
    },
  },
];
