import { defineTopic, type Message, replayDeadLetters, type Subscription } from "@danube-messaging/client";
import { protobuf } from "@danube-messaging/client/protobuf";
import type { Reader } from "@danube-messaging/client/testing";
import { MsgIDSchema } from "../../gen/danube/danube_api_pb.ts";
import { seeded } from "../support/random.ts";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";
import { textsOf } from "./support.ts";

/**
 * Creates the topics in order, publishes to each through every seed, and reads the messages back. Without `exactNames`,
 * a name that is a prefix of others must come first, or a broker mistakes the others for its partitions and rejects it.
 */
async function checkFamily(
  context: CaseContext,
  names: readonly string[],
  seedsOf = (url: string): string | string[] => url,
): Promise<void> {
  const { urls, connect, read } = context;
  const readers: Reader[] = [];
  for (const [i, name] of names.entries()) {
    const brokers = urls.map((_, k) => urls[(i + k) % urls.length] as string);
    await connect({ brokers }).createProducer({ topic: name, dispatch: "reliable" });
    readers.push(await read(name));
  }
  for (const url of urls) {
    const danube = connect({ brokers: seedsOf(url) });
    for (const name of names) {
      const { send } = await danube.createProducer({ topic: name, name: `from ${url}` });
      await send(`${name} by ${url}`);
    }
  }
  for (const [i, name] of names.entries()) {
    const messages = (await readers[i]?.take(urls.length)) ?? [];
    equal(
      textsOf(messages),
      urls.map((url) => `${name} by ${url}`),
    );
  }
  await oneOwnerEach(context, names);
}

/**
 * A client with one seed learns of another broker only through a topic that lookups cannot confuse. Concurrent cases
 * can leave a broker without one.
 */
async function makeBrokersDiscoverable({ urls, connect, topic, findOwners }: CaseContext): Promise<void> {
  const danube = connect();
  const owners = new Set<string>();
  for (let round = 0; urls.length > 1 && owners.size < urls.length && round < 10; round++) {
    const names = [...urls, ...urls].map((_, i) => topic(`beside-${round}-${i}x`));
    await Promise.all(names.map((name) => danube.createProducer({ topic: name })));
    for (const owner of (await findOwners(names)).flat()) {
      owners.add(owner);
    }
  }
}

async function oneOwnerEach({ findOwners }: CaseContext, topics: readonly string[]): Promise<void> {
  const owners = await findOwners(topics);
  for (const [i, topic] of topics.entries()) {
    equal(owners[i]?.length, 1, `number of owners of ${topic} (${owners[i]})`);
  }
}

/** Returns the next `count` messages, which are acknowledged. */
async function take(subscription: Subscription, count: number): Promise<Message[]> {
  const messages: Message[] = [];
  for await (const message of subscription.messages({ limit: count, forMs: 30_000 })) {
    messages.push(message);
  }
  return messages;
}

/** The other spellings of a topic name in the namespace `default`. */
function spellingsOf(topic: string): [bare: string, ...others: string[]] {
  const bare = topic.slice("/default/".length);
  return [bare, `/${bare}`, `default/${bare}`, ` ${topic}\r\n`];
}

/** The names that brokers accept, and topics whose names resemble each other. */
export const nameCases: Case[] = [
  {
    name: "topics with a common name prefix receive only their own messages",
    async run(context) {
      const { next } = seeded(1);
      const random = () => `x${next().toString(36).slice(2, 6)}`;
      await makeBrokersDiscoverable(context);
      const bases = ["orders", `${random()}-${random()}`];
      await Promise.all(
        bases.map((base, i) => {
          const family = [base, `${base}-eu`, `${base}-eu-${random()}`, `${base}${random()}`];
          return checkFamily(
            context,
            family.map((name) => context.topic(`${i}-${name}`)),
          );
        }),
      );
    },
  },
  {
    name: "publishes to a topic with 14 partitions through every seed broker",
    async run(context) {
      const { urls, connect, topic, readPartitions } = context;
      const name = topic("many");
      const numbers = Array.from({ length: 14 }, (_, i) => i);
      await connect({ brokers: urls }).createProducer({ topic: name, partitions: 14, dispatch: "reliable" });
      const readers = await readPartitions(name, 14);
      for (const url of urls) {
        const { send } = await connect({ brokers: url }).createProducer({ topic: name, name: `from ${url}` });
        await Promise.all(numbers.map(() => send(url)));
      }
      for (const [i, reader] of readers.entries()) {
        equal(textsOf(await reader.take(urls.length)), urls, `partition ${i}`);
      }
      await oneOwnerEach(
        context,
        numbers.map((i) => `${name}-part-${i}`),
      );
    },
  },
  {
    name: "supports topic names with dots and multiple path segments",
    subscribes: true,
    async run({ connect, topic, subscription, read, readPartitions }) {
      const danube = connect();
      const plainTopic = `${topic("plant")}/sensors.v2/temp.c`;
      const { send } = await danube.createProducer({ topic: plainTopic });
      const reader = await read(plainTopic);
      const subscribed = await danube.subscribe({ topic: plainTopic, subscription: subscription() });
      equal((await send("21.5")).topic, plainTopic);
      equal(textsOf(await reader.take(1)), ["21.5"]);
      for await (const message of subscribed) {
        equal([message.text(), message.topic], ["21.5", plainTopic]);
        break;
      }
      const partitioned = `${topic("parts")}/a.b`;
      await danube.createProducer({ topic: partitioned, partitions: 2, dispatch: "reliable" });
      const readers = await readPartitions(partitioned, 2);
      const producer = await connect().createProducer({ topic: partitioned, name: "finds them" });
      equal([producer.partitions, producer.dispatch], [2, "reliable"]);
      await producer.send("one");
      await producer.send("two");
      equal(textsOf((await Promise.all(readers.map((reader) => reader.take(1)))).flat()).sort(), ["one", "two"]);
    },
  },
  {
    name: "keeps two topics separate when one name contains the other",
    knowsBrokers: true,
    async run(context) {
      const inner = context.topic("inner");
      const names = [inner, `${context.topic("plant")}${inner}`, `${context.topic("a")}${inner}.v2`];
      // Brokers match the first name inside the others without reporting those, so the client must know every broker.
      await checkFamily(context, names, (url) => [url, ...context.urls.filter((other) => other !== url)]);
    },
  },
  {
    name: "creates a topic whose name is a prefix of an existing topic's name",
    run: (context) =>
      checkFamily(context, ["spare-part-orders", "spare-part-0-dlq", "spare-part", "spare"].map(context.topic)),
  },
  ...[undefined, 2].map(
    (partitions): Case => ({
      name: `creates, uses and deletes ${partitions ? "partitioned" : "plain"} topics with "-part-" or non-ASCII letters in their names`,
      needsAdmin: true,
      async run(context) {
        const [danube, admin] = [context.connect(), context.admin()];
        const names = ["spare-part-orders", "a-part-1-b", "a-part-", "größe-漢𠮷"].map(context.topic);
        const check = async (topic: string) => {
          const producer = await danube.createProducer({ topic, partitions, dispatch: "reliable" });
          const subscription = await context.connect().subscribe({ topic, subscription: "s" });
          await Promise.all([producer.send("a"), producer.send("b")]);
          const received = (await take(subscription, 2)).map((message) => `${message.topic} ${message.text()}`);
          equal(received.sort(), [`${topic} a`, `${topic} b`]);
          await Promise.all([producer.close(), subscription.close()]);
          equal(await admin.subscriptions.list(topic), ["s"]);
          equal(await admin.topics.delete(topic), true);
          equal(await codeOf(admin.topics.describe(topic)), "TOPIC_NOT_FOUND");
        };
        await Promise.all(names.map(check));
      },
    }),
  ),
  {
    name: "treats every spelling of a topic name as one topic",
    subscribes: true,
    async run({ connect, topic: topicOf }) {
      const danube = connect();
      const topic = topicOf("spelling");
      const spellings = spellingsOf(topic);
      const [bare] = spellings;
      await danube.createProducer({ topic: bare, partitions: 2, dispatch: "reliable" });
      const subscription = await danube.subscribe({ topic: bare, subscription: "s" });
      for (const spelling of spellings) {
        const producer = await danube.createProducer({ topic: spelling });
        equal([producer.topic, producer.partitions], [topic, 2]);
        await producer.send(spelling);
      }
      const messages = await take(subscription, spellings.length);
      equal(messages.map((message) => message.text()).sort(), [...spellings].sort());
      equal([...new Set([subscription.topic, ...messages.map((message) => message.topic)])], [topic]);
      equal(await codeOf(danube.createProducer({ topic, access: "exclusive" })), "EXCLUSIVE_PRODUCER");
      const sameTopic = await rejection(danube.subscribe({ topic, subscription: "t", deadLetter: bare }));
      ok(sameTopic.message.includes("must be different"), sameTopic.message);
    },
  },
  {
    name: "accepts short topic names in the admin API and the registry",
    needsAdmin: true,
    async run(context) {
      const [{ schemas }, { topics, subscriptions }] = [context.connect(), context.admin()];
      const [topic, subject] = [context.topic("short"), context.subject()];
      const [bare] = spellingsOf(topic);
      await topics.create(bare, { dispatch: "reliable", partitions: 2 });
      await context.connect().subscribe({ topic, subscription: "s" });
      await schemas.register(subject, { type: "string" });
      await schemas.configureTopic(bare, { subject, policy: "warn" });
      for (const spelling of spellingsOf(topic)) {
        equal((await topics.describe(spelling)).topic, topic);
        equal(await subscriptions.list(spelling), ["s"]);
        equal((await schemas.ofTopic(spelling))?.subject, subject);
      }
      equal(await subscriptions.list(`${bare}-part-1`), ["s"]);
      await subscriptions.setFailurePolicy(bare, "s", { poisonPolicy: "dead-letter", deadLetterTopic: `${bare}-dead` });
      equal((await subscriptions.failurePolicy(bare, "s"))?.deadLetterTopic, `${topic}-dead`);
      equal([await subscriptions.exists(bare, "s"), await topics.peek(bare)], [true, []]);
      const { backlog, explain, seek } = subscriptions;
      for (const rows of [
        await topics.timeRange(bare),
        await backlog(bare),
        await explain(bare, "s"),
        await seek(bare, "t", "beginning"),
      ]) {
        equal(
          rows.map((row) => row.topic),
          [`${topic}-part-0`, `${topic}-part-1`],
        );
      }
      equal(await subscriptions.unsubscribe(bare, "t"), true);
      equal(await topics.delete(bare), true);
    },
  },
  {
    name: "creates topics in a namespace whose name has non-ASCII letters",
    needsAdmin: true,
    async run(context) {
      const namespace = context.subject("größe-part-1");
      await context.admin().namespaces.create(namespace);
      const { send } = await context.connect().createProducer({ topic: `${namespace}/orders`, dispatch: "reliable" });
      equal((await send("a")).topic, `/${namespace}/orders`);
    },
  },
  {
    name: "refuses to delete a topic that has a reliable topic nested below it",
    needsAdmin: true,
    async run(context) {
      const { topics } = context.admin();
      const plant = context.topic("plant");
      for (const topic of [plant, `${plant}/temp`, `${plant}-2`]) {
        await topics.create(topic, { dispatch: "reliable" });
      }
      await topics.create(`${plant}/ticks`, { dispatch: "non-reliable" });
      equal(await codeOf(topics.delete(plant)), "TOPIC_CONFLICT");
      equal([await topics.delete(`${plant}/temp`), await topics.delete(plant)], [true, true]);
      equal((await topics.describe(`${plant}/ticks`)).dispatch, "non-reliable");
    },
  },
  {
    name: "replies to a reply topic whose name has no namespace",
    subscribes: true,
    async run({ connect, topic: topicOf, read }) {
      const danube = connect();
      const [topic, replyTopic] = [topicOf("quotes"), topicOf("answers")];
      const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
      await danube.createProducer({ topic: replyTopic, dispatch: "reliable" });
      const [service, replies] = [await danube.subscribe({ topic, subscription: "s" }), await read(replyTopic)];
      for (const name of [replyTopic, topic]) {
        await send("price?", { attributes: { "x-danube-reply-to": spellingsOf(name)[0] } });
      }
      const [request, circular] = (await take(service, 2)) as [Message, Message];
      await request.reply("3 EUR");
      equal(textsOf(await replies.take(1)), ["3 EUR"]);
      equal(await codeOf(circular.reply("3 EUR")), "TOPIC_CONFLICT");
    },
  },
  {
    name: "requests, dead-letters and replays Protobuf messages with short topic names",
    subscribes: true,
    async run({ connect, topic: topicOf, subject }) {
      const danube = connect();
      const [topic, deadLetter] = [topicOf("a-part-b"), topicOf("a-part-b-dead")];
      const [[bare], [bareDeadLetter]] = [spellingsOf(topic), spellingsOf(deadLetter)];
      const schema = protobuf(subject(), MsgIDSchema);
      const subscriptions = [{ name: "s", deadLetter: bareDeadLetter }] as const;
      const { producer, consumers } = defineTopic({ topic: bare, partitions: 2, schema, subscriptions });
      equal([producer.topic, consumers.s.deadLetter], [topic, deadLetter]);
      const service = await danube.subscribe({ ...consumers.s, deadLetter: bareDeadLetter });
      await (await danube.createProducer(producer)).send({ topicName: "poison" });
      await service.run(() => Promise.reject(new Error("poison")), { limit: 1, retries: 0 });
      equal((await replayDeadLetters(danube, bareDeadLetter)).replayed, 1);

      const requester = await danube.createRequester({ topic: bare, schema, replyTopic: `${bare}-answers` });
      const handled: string[] = [];
      const running = service.run(
        async ({ payload: { topicName }, reply }) => {
          handled.push(topicName);
          await (topicName === "question" && reply("answer"));
        },
        { limit: 2 },
      );
      equal((await requester.request({ topicName: "question" })).text(), "answer");
      await running;
      equal(handled.sort(), ["poison", "question"]);
    },
  },
  {
    name: "supports any characters in the names of subscriptions, consumers and producers",
    subscribes: true,
    async run({ connect, topic: topicOf }) {
      const danube = connect();
      const topic = topicOf("free-names");
      const names = ["team/billing", "größe 漢 😀", "a-part-0", "..", '%2F"#?:*'];
      const { send } = await danube.createProducer({ topic, name: names.join(), dispatch: "reliable" });
      const subscriptions = await Promise.all(
        names.map((name) => danube.subscribe({ topic, subscription: name, name })),
      );
      await send("hello");
      for (const subscription of subscriptions) {
        const received = (await take(subscription, 1)).map((message) => [message.producer, message.text()]);
        equal(received, [[names.join(), "hello"]], subscription.subscription);
      }
    },
  },
];
