// Runs the programs in examples/producer-page on each runtime. Checks their output and what the broker received.
import { deepStrictEqual } from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { inject, test } from "vitest";
import type { RunResult } from "../../../scripts/run.ts";
import { runOn } from "../../../scripts/runtimes.ts";
import { connect } from "../../../src/entries/main.ts";
import { type AcceptedMessage, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";

const folder = "examples/producer-page";
/** The documentation page that the examples follow uses one topic name throughout. */
const topic = "/default/topic_test";

type Warning = "ACCESS_NOT_ENFORCED" | "SUBSCRIPTION_MISSING";

interface Message {
  text: string;
  attributes: Record<string, string>;
  producer: string;
}

/** The expected result of an example on every runtime. */
interface Example {
  prints: string[];
  warnings?: Warning[];
  /** The subject. */
  schema: string;
  /** The time to live of the messages. Only the reliable examples have one. */
  ttlSeconds?: number;
  /** The messages of the topic, or of each partition. */
  messages: Record<string, Message[]>;
  /** The name and access mode of each producer, by topic. */
  producers: Record<string, string[]>;
}

/** An example with partitions depends on the random partition of its first message. */
type ExampleSpec = Example | ((firstPartition: number) => Example);

const hello = (text = "Hello Danube", producer = "producer_test", attributes = {}) => ({ text, attributes, producer });
const numbers = Array.from({ length: 10 }, (_, i) => i);
const partitions = [0, 1, 2];

const unpartitioned = (messages: Message[]) => ({
  messages: { [topic]: messages },
  producers: { [topic]: ["producer_test shared"] },
});
const partitioned = (messagesFor: (partition: number, producer: string) => Message[]) => {
  const perPartition = <V>(value: (partition: number, producer: string) => V) =>
    Object.fromEntries(partitions.map((i) => [`${topic}-part-${i}`, value(i, `producer_test-${i}`)]));
  return { messages: perPartition(messagesFor), producers: perPartition((_, producer) => [`${producer} shared`]) };
};
// The examples create no subscriptions.
const withRetention = { ttlSeconds: 3_600, warnings: ["SUBSCRIPTION_MISSING"] } satisfies Partial<Example>;

const examples: Record<string, ExampleSpec> = {
  simple: {
    prints: ["sent message 1 of producer_test to /default/topic_test"],
    schema: "my_schema",
    ...unpartitioned([hello()]),
  },
  "simple-numbered": {
    prints: numbers.map((i) => `sent "Hello Danube ${i}" as message ${i + 1}`),
    schema: "test_schema",
    ...unpartitioned(numbers.map((i) => hello(`Hello Danube ${i}`))),
  },
  partitioned: (first) => ({
    prints: [`sent to partition ${first} of 3`],
    schema: "my_schema",
    ...partitioned((partition, producer) => (partition === first ? [hello("Hello Danube", producer)] : [])),
  }),
  "partitioned-numbered": (first) => ({
    prints: numbers.map((i) => `sent "Hello Danube ${i}" to partition ${(first + i) % 3}`),
    schema: "test_schema",
    ...partitioned((partition, producer) =>
      numbers.filter((i) => (first + i) % 3 === partition).map((i) => hello(`Hello Danube ${i}`, producer)),
    ),
  }),
  reliable: {
    prints: ["sent message 1, reliable"],
    schema: "my_schema",
    ...withRetention,
    ...unpartitioned([hello()]),
  },
  "reliable-numbered": {
    prints: numbers.map((i) => `sent "Hello Danube ${i}" as message ${i + 1}, reliable`),
    schema: "test_schema",
    ...withRetention,
    ...unpartitioned(numbers.map((i) => hello(`Hello Danube ${i}`))),
  },
  attributes: {
    prints: ["sent message 1 with source and language"],
    schema: "my_schema",
    ...unpartitioned([hello("Hello Danube", "producer_test", { source: "producer-page", language: "TypeScript" })]),
  },
  access: {
    prints: ["shared: both have sent", "exclusive: another producer was rejected, EXCLUSIVE_PRODUCER"],
    warnings: ["ACCESS_NOT_ENFORCED"],
    schema: "my_schema",
    messages: {
      [topic]: [hello("Hello from the first", "producer_1"), hello("Hello from the second", "producer_2"), hello()],
    },
    producers: { [topic]: ["producer_1 shared", "producer_2 shared", "producer_test exclusive"] },
  },
};

const { runtime = "node" } = inject("run");

test("every example has a test and is listed in the README", () => {
  const files = globSync(`${folder}/*.ts`).map((file) => basename(file));
  deepStrictEqual(
    files.sort(),
    Object.keys(examples)
      .map((name) => `${name}.ts`)
      .sort(),
  );
  const readme = readFileSync(`${folder}/README.md`, "utf8");
  deepStrictEqual(
    files.filter((file) => !readme.includes(`(${file})`)),
    [],
  );
});

for (const [name, example] of Object.entries(examples)) {
  test(`${name}.ts publishes the expected messages`, () => check(name, example));
}

async function check(name: string, spec: ExampleSpec): Promise<void> {
  await using broker = await startBroker();
  const url = broker.urls[0] as string;
  const finished = await runOn(runtime, [`${folder}/${name}.ts`], { env: { DANUBE_URL: url }, timeoutMs: 20_000 });
  const example = typeof spec === "function" ? spec(Number(/partition (\d)/.exec(finished.output)?.[1])) : spec;
  deepStrictEqual({ ...parseOutput(finished), ...(await arrived(broker)) }, expected(example));
}

function parseOutput({ code, output }: RunResult) {
  const lines = output.split("\n").filter((line) => line !== "");
  const isWarning = (line: string) => line.startsWith("danube: ");
  return {
    code,
    prints: lines.filter((line) => !isWarning(line)),
    // On a busy machine the broker may stall for over a second. That warning is unrelated to the example.
    warnings: lines.filter((line) => isWarning(line) && !line.startsWith("danube: NO_BROKER_ANSWERS: ")).map(warningOf),
  };
}

/** Warnings are matched by message, because that is what users see. */
const texts: readonly (readonly [Warning, RegExp])[] = [
  ["ACCESS_NOT_ENFORCED", /do not enforce exclusive access/],
  ["SUBSCRIPTION_MISSING", /new topic \S+ has no known subscriptions/],
];

function warningOf(line: string): string {
  return texts.find(([, text]) => text.test(line))?.[0] ?? line;
}

/** Returns the broker's state, and the topic's schema as another client sees it. */
async function arrived(broker: EmbeddedBroker) {
  const danube = connect({ brokers: broker.urls, onEvent: () => {} });
  try {
    // Partitions are created in any order.
    const topics = broker.topics().sort((a, b) => (a.topic < b.topic ? -1 : 1));
    const registry = await danube.schemas.subjects();
    const schemaTagOf = ({ schemaId, schemaVersion }: AcceptedMessage) =>
      schemaId === undefined
        ? undefined
        : `version ${schemaVersion} of ${registry.find((subject) => subject.schemaId === schemaId)?.subject}`;
    return {
      registry: registry.map(({ subject, type, latestVersion }) => ({ subject, type, latestVersion })),
      schema: await danube.schemas.ofTopic(topic).catch(String),
      topics: topics.map(({ topic, dispatch, producers }) => ({
        topic,
        dispatch,
        producers: producers.map(({ name, access }) => `${name} ${access}`),
        messages: broker.messages(topic).map((message) => {
          const { text, producer, publishTime } = message;
          const { "x-danube-deadline-ms": deadline, ...attributes } = withoutGeneratedId(message.attributes);
          const ttlSeconds = deadline && Math.round((Number(deadline) - Number(publishTime)) / 1_000);
          return { text, attributes, producer, ttlSeconds, mark: schemaTagOf(message) };
        }),
      })),
    };
  } finally {
    await danube.close();
  }
}

function expected({ prints, warnings, schema, ttlSeconds, messages, producers }: Example) {
  return {
    code: 0,
    prints,
    warnings: warnings ?? [],
    registry: [{ subject: schema, type: "string", latestVersion: 1 }],
    schema: { subject: schema, type: "string", definition: "" },
    topics: Object.keys(messages).map((topic) => ({
      topic,
      dispatch: ttlSeconds ? "reliable" : "non-reliable",
      producers: producers[topic],
      messages: messages[topic]?.map((message) => ({ ...message, ttlSeconds, mark: `version 1 of ${schema}` })),
    })),
  };
}
