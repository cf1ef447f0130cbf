import { fork } from "node:child_process";
import { once } from "node:events";
import { connect, type Danube, type Producer, type Subscription } from "../../src/entries/main.ts";
import type { Rpc } from "../../src/entries/testing.ts";
import { heldBytes } from "./held-bytes.ts";
import type { BrokerQuery } from "./idle-broker.ts";
import { type MemoryBrokers, memoryBrokers } from "./memory-brokers.ts";

// Memory measurements, shared by the tests and by the longer runs in bench/.

const payload = new Uint8Array(1024);

/** Sends `messages` messages in ten equal parts. Returns the retained bytes after each part. */
export async function heldByTenths(messages: number): Promise<number[]> {
  const broker = memoryBrokers();
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport });
  const producer = await danube.createProducer({ topic: "/default/memory", maxQueuedMessages: 1_000 });
  const held: number[] = [];
  let failure: unknown;
  for (let tenth = 0; tenth < 10; tenth++) {
    for (let i = 0; i < messages / 10; i++) {
      await producer.ready();
      producer.send(payload, { attributes: { n: "1" }, key: "k" }).catch((error) => (failure = error));
    }
    await producer.flush();
    held.push(await heldBytes());
  }
  await danube.close();
  if (failure !== undefined || broker.calls("SendMessage") !== messages) {
    throw new Error(`${broker.calls("SendMessage")} of ${messages} messages arrived`, { cause: failure });
  }
  return held;
}

const consumedTopic = new Map([["/default/memory", "http://memory:1"]]);

/**
 * Consumes and acknowledges `messages` messages in a loop, which `producers` producers send one after another. Returns
 * the retained bytes after each tenth.
 */
export async function heldByTenthsReceived(messages: number, producers = 1): Promise<number[]> {
  const broker = memoryBrokers(consumedTopic, undefined, Math.ceil(messages / producers));
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport });
  const subscription = await danube.subscribe({ topic: "/default/memory", subscription: "s" });
  const held: number[] = [];
  let received = 0;
  for await (const { payload } of subscription) {
    received += payload.length / 1024;
    if (received % (messages / 10) === 0) {
      held.push(await heldBytes());
    }
    if (received === messages) {
      break;
    }
  }
  const { handled } = subscription.status();
  await danube.close();
  if (handled < messages - 1 || broker.calls("Ack") < messages - 1) {
    throw new Error(`${handled} of ${messages} messages were handled, and ${broker.calls("Ack")} acknowledged`);
  }
  return held;
}

/**
 * Opens `count` subscriptions with different names, one after another. Each handles one message, and is closed with
 * others in its queue. Returns the retained bytes after each tenth.
 */
export async function heldByTenthsSubscribed(count: number): Promise<number[]> {
  const danube = connect({ brokers: "http://memory:1", transport: memoryBrokers(consumedTopic).transport });
  const held: number[] = [];
  for (let i = 1; i <= count; i++) {
    const subscription = await danube.subscribe({ topic: "/default/memory", subscription: `s${i}` });
    await subscription.run(() => {}, { limit: 1 });
    await subscription.close();
    if (i % (count / 10) === 0) {
      held.push(await heldBytes());
    }
  }
  await danube.close();
  return held;
}

/** Returns the ratio of the last sample to the second. The first sample is warm-up. */
export function growth(held: readonly number[]): number {
  return (held.at(-1) as number) / (held[1] as number);
}

export interface IdleFixture {
  danube: Danube;
  broker: MemoryBrokers;
  /** Measures the retained bytes per producer. */
  bytesEach(): Promise<number>;
}

/** Creates `count` producers on `topics` topics, sends `messages` messages with each, and leaves them idle. */
export async function idleProducers(count: number, topics: number, messages = 0): Promise<IdleFixture> {
  const broker = memoryBrokers();
  // Each topic is new, and its SUBSCRIPTION_MISSING warning would be printed.
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport, onEvent() {} });
  // Keep only `send`, as applications do. An unreferenced producer would be garbage collected.
  const retained: Producer["send"][] = [];
  const start = async (topic: string, name: string) => {
    const producer = await danube.createProducer({ topic, name });
    retained.push(producer.send);
    for (let i = 0; i < messages; i++) {
      await producer.send(payload);
    }
  };
  // Warm up, so that shared state and compiled code are part of the baseline.
  await start("/default/first", "first");
  const before = await heldBytes();
  // Create them in batches, to keep the cost of concurrent calls out of the measurement.
  for (let i = 0; i < count; i += 100) {
    const group = Array.from({ length: Math.min(100, count - i) }, (_, j) => i + j);
    await Promise.all(group.map((n) => start(`/default/topic-${n % topics}`, `producer-${n}`)));
  }
  // A producer lists the subscriptions beside its first send. This lets those calls end.
  await heldBytes();
  return { danube, broker, bytesEach: async () => ((await heldBytes()) - before) / (retained.length - 1) };
}

/** Creates and immediately closes `count` producers, one per topic. Returns the retained bytes per producer. */
export async function leftByClosedProducers(count: number): Promise<number> {
  const danube = connect({ brokers: "http://memory:1", transport: memoryBrokers().transport });
  const createAndClose = async (topic: string) => (await danube.createProducer({ topic, name: "p" })).close();
  await createAndClose("/default/first");
  const before = await heldBytes();
  for (let i = 0; i < count; i++) {
    await createAndClose(`/default/topic-${i}`);
  }
  const retainedBytes = (await heldBytes()) - before;
  await danube.close();
  return retainedBytes / count;
}

export interface IdleSubscriptions {
  danube: Danube;
  /** Measures the retained bytes per subscription. */
  bytesEach(): Promise<number>;
  /** Number of calls to `rpc` that the broker has received. */
  calls(rpc: Rpc): Promise<number>;
  end(): Promise<void>;
}

/**
 * Opens `count` idle subscriptions, one per topic. Uses real sockets, because an in-memory stream would retain more
 * memory than the client. With `isRead`, each subscription has a waiting loop.
 */
export async function idleSubscriptions(count: number, isRead = false): Promise<IdleSubscriptions> {
  const child = fork(new URL("./idle-broker.ts", import.meta.url), { execArgv: [] });
  const query = async (query: BrokerQuery): Promise<unknown> => {
    child.send(query);
    return (await once(child, "message"))[0];
  };
  const topics = Array.from({ length: count + 1 }, (_, i) => `/default/topic-${i}`);
  const danube = connect((await query({ topics })) as string);
  const retained: Subscription[] = [];
  const start = async (topic: string) => {
    const subscription = await danube.subscribe({ topic, subscription: "s" });
    retained.push(subscription);
    if (isRead) {
      void subscription[Symbol.asyncIterator]().next();
    }
  };
  // Warm up, so that shared state and compiled code are part of the baseline.
  await start(topics.pop() as string);
  const before = await heldBytes();
  while (topics.length > 0) {
    await Promise.all(topics.splice(0, 100).map(start));
  }
  return {
    danube,
    bytesEach: async () => ((await heldBytes()) - before) / count,
    calls: async (callsOf) => (await query({ callsOf })) as number,
    async end() {
      await danube.close();
      child.disconnect();
    },
  };
}
