import type { Reader } from "@danube-messaging/client/testing";
import { seeded } from "../support/random.ts";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";
import { textsOf } from "./support.ts";

/**
 * Creates the topics in order, publishes to each through every seed, and reads the messages back. The first name is a
 * prefix of the others. In the reverse order, a broker would mistake the others for its partitions and reject it.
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

/** Topics with a common prefix, which brokers confuse in owner lookups. */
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
    needs: ["topicPaths"],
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
    needs: ["topicPaths"],
    knowsBrokers: true,
    async run(context) {
      const inner = context.topic("inner");
      const names = [inner, `${context.topic("plant")}${inner}`, `${context.topic("a")}${inner}.v2`];
      // Brokers match the first name inside the others without reporting those, so the client must know every broker.
      await checkFamily(context, names, (url) => [url, ...context.urls.filter((other) => other !== url)]);
    },
  },
  {
    name: "fails with TOPIC_CONFLICT if the name of a new topic is a prefix of an existing topic's name",
    needs: ["layoutCheck"],
    async run({ connect, topic }) {
      const danube = connect();
      await danube.createProducer({ topic: topic("conflict-long") });
      const rejected = danube.createProducer({ topic: topic("conflict") });
      equal(await codeOf(rejected), "TOPIC_CONFLICT");
      const { message } = await rejection(rejected);
      ok(message.includes("or another name"), `the hint in: ${message}`);
    },
  },
];
