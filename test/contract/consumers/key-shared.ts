import type { Message, SubscribeOptions, Subscription } from "@danube-messaging/client";
import { collect, numberedTexts, take, textsOf } from "../../support/collect.ts";
import { equal, ok } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";

type Dispatch = "reliable" | "non-reliable";

interface KeySharedFixture {
  subscribe(options?: Partial<SubscribeOptions>): Promise<Subscription>;
  /** Sends one message per key, sequentially. The text of each is its key and its index. */
  sendAll(keys: readonly string[]): Promise<string[]>;
}

async function keyed(
  { connect, topic, subscription }: CaseContext,
  dispatch: Dispatch,
  partitions?: number,
): Promise<KeySharedFixture> {
  const danube = connect();
  const name = topic(`${dispatch}${partitions ?? ""}`);
  const { send } = await danube.createProducer({ topic: name, dispatch, partitions });
  return {
    subscribe: (options) =>
      danube.subscribe({ topic: name, subscription: subscription(), type: "key-shared", ...options }),
    async sendAll(keys) {
      const texts = keys.map((key, i) => `${key} ${i}`);
      for (const [i, text] of texts.entries()) {
        await send(text, { key: keys[i] });
      }
      return texts;
    },
  };
}

const keyOf = (text: string) => text.split(" ")[0] as string;
const repeated = (keys: readonly string[], times: number) => Array.from({ length: times }, () => keys).flat();
const users = ["user-1", "user-2", "user-3", "user-4", "user-5", "user-6", "user-7", "user-8"];

/** Waits for `sent`, then polls until `isDone` returns true. Rejects after 20 s of polling. */
async function until(sent: Promise<unknown>, isDone: () => boolean): Promise<void> {
  await sent;
  for (let i = 0; !isDone(); i++) {
    ok(i < 2_000, "all messages in time");
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

/** Consumes concurrently until all `texts` have arrived. Returns the texts of each consumer. */
async function shares(consumers: readonly Subscription[], texts: readonly string[], sending: Promise<unknown>) {
  const received: string[][] = consumers.map(() => []);
  let arrived = () => {};
  const all = new Promise<void>((resolve) => (arrived = resolve));
  const runs = consumers.map((consumer, i) =>
    consumer.run(
      ({ text }) => {
        received[i]?.push(text());
        if (new Set(received.flat()).size === texts.length) {
          arrived();
        }
      },
      { forMs: 20_000 },
    ),
  );
  await Promise.all([sending, Promise.race([all, Promise.all(runs)])]);
  equal(received.flat().sort(), [...texts].sort(), "all messages, each once");
  return received;
}

/** Message distribution in key-shared and failover subscriptions. */
export const keySharedCases: Case[] = [
  ...(["non-reliable", "reliable"] as const).map((dispatch) => ({
    name: `key-shared, ${dispatch}: delivers the messages of a key to one consumer, in order`,
    async run(context: CaseContext) {
      const { subscribe, sendAll } = await keyed(context, dispatch);
      const consumers = [await subscribe(), await subscribe(), await subscribe()];
      const sending = sendAll(repeated(users, 5));
      const texts = repeated(users, 5).map((key, i) => `${key} ${i}`);
      const received = await shares(consumers, texts, sending);
      for (const user of users) {
        const owners = received.filter((consumerTexts) => consumerTexts.some((text) => keyOf(text) === user));
        const expected = texts.filter((text) => keyOf(text) === user);
        equal(
          owners.map((consumerTexts) => consumerTexts.filter((text) => keyOf(text) === user)),
          [expected],
          user,
        );
      }
    },
  })),
  ...(["non-reliable", "reliable"] as const).map((dispatch) => ({
    name: `key-shared, ${dispatch}: the "keys" option filters messages by glob pattern`,
    async run(context: CaseContext) {
      const { subscribe, sendAll } = await keyed(context, dispatch);
      const others = await subscribe({ keys: ["order-?", "bill", "caf??"] });
      const consumers = [await subscribe({ keys: ["user-*"] }), others];
      // "é" is two bytes in UTF-8.
      const keys = ["user-1", "order-1", "user-22", "order-22", "bill", "bills", "order-é", "café", "order-2"];
      const expected = ["user-1 0", "order-1 1", "user-22 2", "bill 4", "café 7", "order-2 8"];
      const sending = sendAll(keys);
      const received = await shares(consumers, expected, sending);
      equal(
        received.map((consumerTexts) => consumerTexts.sort()),
        [
          ["user-1 0", "user-22 2"],
          ["bill 4", "café 7", "order-1 1", "order-2 8"],
        ],
      );
    },
  })),
  {
    name: "key-shared: an unfiltered consumer receives the messages that match no key filter",
    async run(context) {
      const { subscribe, sendAll } = await keyed(context, "non-reliable");
      const consumers = [await subscribe({ keys: ["user-*"] }), await subscribe()];
      const keys = ["order-1", "order-2", ...users];
      const sending = sendAll(keys);
      const texts = keys.map((key, i) => `${key} ${i}`);
      const [userTexts = []] = await shares(consumers, texts, sending);
      ok(!userTexts.some((text) => text.startsWith("order")), `users only, got ${userTexts}`);
    },
  },
  {
    name: "key-shared, partitioned: delivers the messages of a key to one consumer, in order",
    async run(context) {
      const { subscribe, sendAll } = await keyed(context, "reliable", 3);
      const consumers = [await subscribe(), await subscribe()];
      const sending = sendAll(repeated(users, 3));
      const texts = repeated(users, 3).map((key, i) => `${key} ${i}`);
      const received = await shares(consumers, texts, sending);
      for (const user of users) {
        const owners = received.filter((consumerTexts) => consumerTexts.some((text) => keyOf(text) === user));
        const expected = texts.filter((text) => keyOf(text) === user);
        equal(
          owners.map((consumerTexts) => consumerTexts.filter((text) => keyOf(text) === user)),
          [expected],
          user,
        );
      }
    },
  },
  {
    name: "key-shared: assigns keys to a joining consumer without losing messages",
    async run(context) {
      const { subscribe, sendAll } = await keyed(context, "reliable");
      const handled: string[] = [];
      const first = await subscribe();
      const runs = [first.run(({ text }) => void handled.push(text()), { forMs: 120_000 })];
      const before = sendAll(users);
      await until(before, () => users.every((user, i) => handled.includes(`${user} ${i}`)));
      const second = await subscribe();
      let secondCount = 0;
      const handle = ({ text }: Message) => {
        secondCount++;
        handled.push(text());
      };
      runs.push(second.run(handle, { forMs: 120_000 }));
      const keys = Array.from({ length: 30 }, (_, i) => `order-${i}`);
      const after = sendAll(keys);
      await until(after, () => keys.every((key, i) => handled.includes(`${key} ${i}`)));
      ok(secondCount > 0, "the second consumer to receive messages");
      first.stop();
      second.stop();
      await Promise.all(runs);
      equal(handled.length, users.length + keys.length, "each once");
    },
  },
  {
    name: "key-shared: redelivers a nacked message before later messages with the same key",
    async run(context) {
      const { subscribe, sendAll } = await keyed(context, "reliable");
      const consumer = await subscribe();
      const handled: string[] = [];
      const done = consumer.run(
        (message) => {
          if (message.text() === "bad 0" && message.attempt < 3) {
            message.nack({ delayMs: 200 });
          } else {
            handled.push(message.text());
          }
          if (handled.length === 5) {
            consumer.stop();
          }
        },
        { concurrency: 4, forMs: 20_000 },
      );
      const sending = sendAll(["bad", "good", "bad", "good", "fine"]);
      await Promise.all([done, sending]);
      equal(
        handled.filter((text) => keyOf(text) === "bad"),
        ["bad 0", "bad 2"],
      );
      equal(handled.toSorted(), ["bad 0", "bad 2", "fine 4", "good 1", "good 3"]);
    },
  },
  {
    name: "a failover subscription keeps its first consumer, and switches to the next when that one closes",
    async run({ connect, topic, subscription }) {
      const options = { topic: topic(), subscription: subscription(), type: "failover" } as const;
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable" });
      const first = await connect().subscribe(options);
      const second = await connect().subscribe(options);
      const texts = numberedTexts(6);
      for (const text of texts.slice(0, 3)) {
        await send(text);
      }
      equal(textsOf(await take(first, 3)), texts.slice(0, 3));
      equal(second.status().received, 0);
      await first.close();
      const collector = collect([second]);
      for (const text of texts.slice(3)) {
        await send(text);
      }
      await collector.until(3);
      equal(collector.texts(), [texts.slice(3)]);
    },
  },
];
