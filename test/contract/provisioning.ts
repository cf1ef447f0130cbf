import type { Subscription } from "@danube-messaging/client";
import { sleep } from "../support/sleep.ts";
import { codeOf, equal } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { recordWarnings } from "./support.ts";

const types = ["shared", "exclusive", "failover", "key-shared"] as const;

/** Returns the sorted texts that a subscription receives, up to `limit`. */
async function take(subscription: Subscription<Uint8Array>, limit: number): Promise<string[]> {
  const texts: string[] = [];
  await subscription.run((message) => void texts.push(message.text()), { limit, forMs: 20_000 });
  await subscription.close();
  return texts.sort();
}

/** The creation of subscriptions, and their start positions. */
export const provisioningCases: Case[] = [
  {
    name: "listed subscriptions of every type keep the first message, and accept a consumer of any name",
    async run({ connect, topic }) {
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      const subscriptions = types.map((type) => ({ name: type, type }));
      await (await danube.createProducer({ topic: topic(), subscriptions })).send("first");
      for (const type of types) {
        const subscription = await danube.subscribe({ topic: topic(), subscription: type, type, name: "worker-1" });
        equal(await take(subscription, 1), ["first"], type);
      }
      equal(warnings, []);
    },
  },
  {
    name: "a listed subscription of an existing topic starts where its entry says",
    async run({ connect, topic }) {
      const danube = connect();
      const options = { topic: topic(), partitions: 2, dispatch: "reliable" } as const;
      const first = await danube.createProducer({ ...options, subscriptions: [] });
      await Promise.all([first.send("a"), first.send("b")]);
      const subscriptions = [{ name: "history", from: "beginning" }, { name: "news" }] as const;
      await (await connect().createProducer({ ...options, subscriptions })).send("c");
      equal(await take(await danube.subscribe({ topic: topic(), subscription: "history" }), 3), ["a", "b", "c"]);
      equal(await take(await connect().subscribe({ topic: topic(), subscription: "news" }), 1), ["c"]);
    },
  },
  {
    name: "a consumer that waits for its topic receives the topic's first message",
    async run({ connect, topic }) {
      const danube = connect({ onEvent() {} });
      await danube.ready();
      const subscribing = danube.subscribe({ topic: topic(), subscription: "billing" });
      // Awaited below. The publish-only builds reject it before then.
      subscribing.catch(() => {});
      await sleep(1_000);
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable", subscriptions: [] });
      await send("first");
      equal(await take(await subscribing, 1), ["first"]);
    },
  },
  {
    name: 'from: "beginning" rejects a non-reliable topic',
    async run({ connect, topic }) {
      const danube = connect();
      await danube.createProducer({ topic: topic() });
      const subscribing = danube.subscribe({ topic: topic(), subscription: "late", from: "beginning" });
      equal(await codeOf(subscribing), "DISPATCH_MISMATCH");
    },
  },
];
