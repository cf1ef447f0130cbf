import { fork } from "node:child_process";
import { once } from "node:events";
import { connect, type Danube, type Producer, type Subscription } from "../../../src/entries/main.ts";
import type { Rpc } from "../../../src/entries/testing.ts";
import { heldBytes } from "./held-bytes.ts";
import type { Question } from "./idle-broker.ts";
import { memoryBroker, type SimulatedBrokers } from "./simulated-brokers.ts";

// The two measurements of memory, for the tests and, at greater length, for bench/.

const payload = new Uint8Array(1024);

/** Sends so many messages in ten tenths. Gives the bytes held after each. */
export async function heldByTenths(messages: number): Promise<number[]> {
  const broker = memoryBroker();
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

/** Receives so many messages by a loop, which acknowledges each, in ten tenths. Gives the bytes held after each. */
export async function heldByTenthsReceived(messages: number): Promise<number[]> {
  const broker = memoryBroker();
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport });
  broker.owners.set("/default/memory", "http://memory:1");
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

/** How much the last tenth holds, beside the second: the first is warming up. */
export function growth(held: readonly number[]): number {
  return (held.at(-1) as number) / (held[1] as number);
}

export interface Idle {
  danube: Danube;
  broker: SimulatedBrokers;
  /** What each holds now. */
  bytesEach(): Promise<number>;
}

/** Creates so many producers on so many topics, lets each send so many messages, and leaves them alone. */
export async function idleProducers(count: number, topics: number, messages = 0): Promise<Idle> {
  const broker = memoryBroker();
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport });
  // By what programs take out of them: a producer that nobody has any more is let go.
  const kept: Producer["send"][] = [];
  const start = async (topic: string, name: string) => {
    const producer = await danube.createProducer({ topic, name });
    kept.push(producer.send);
    for (let i = 0; i < messages; i++) {
      await producer.send(payload);
    }
  };
  // The first has what all share, and what is compiled on the way.
  await start("/default/first", "first");
  const before = await heldBytes();
  // In groups: what is under way at once is not what is measured.
  for (let i = 0; i < count; i += 100) {
    const group = Array.from({ length: Math.min(100, count - i) }, (_, j) => i + j);
    await Promise.all(group.map((n) => start(`/default/topic-${n % topics}`, `producer-${n}`)));
  }
  return { danube, broker, bytesEach: async () => ((await heldBytes()) - before) / (kept.length - 1) };
}

/** Creates so many producers, each on a topic of its own, and closes them at once. Gives what each has left behind. */
export async function leftByClosedProducers(count: number): Promise<number> {
  const danube = connect({ brokers: "http://memory:1", transport: memoryBroker().transport });
  const createAndClose = async (topic: string) => (await danube.createProducer({ topic, name: "p" })).close();
  await createAndClose("/default/first");
  const before = await heldBytes();
  for (let i = 0; i < count; i++) {
    await createAndClose(`/default/topic-${i}`);
  }
  const left = (await heldBytes()) - before;
  await danube.close();
  return left / count;
}

export interface IdleSubscriptions {
  danube: Danube;
  /** What each holds now. */
  bytesEach(): Promise<number>;
  /** How often the brokers were called. */
  calls(rpc: Rpc): Promise<number>;
  end(): Promise<void>;
}

/**
 * Opens so many subscriptions on as many topics, to which no messages come, over sockets: a stream in memory would hold more than the client
 * does. `isRead`: each has a loop that waits.
 */
export async function idleSubscriptions(count: number, isRead = false): Promise<IdleSubscriptions> {
  const child = fork(new URL("./idle-broker.ts", import.meta.url), { execArgv: [] });
  const ask = async (question: Question): Promise<unknown> => {
    child.send(question);
    return (await once(child, "message"))[0];
  };
  const topics = Array.from({ length: count + 1 }, (_, i) => `/default/topic-${i}`);
  const danube = connect((await ask({ topics })) as string);
  const kept: Subscription[] = [];
  const start = async (topic: string) => {
    const subscription = await danube.subscribe({ topic, subscription: "s" });
    kept.push(subscription);
    if (isRead) {
      void subscription[Symbol.asyncIterator]().next();
    }
  };
  // The first has what all share, and what is compiled on the way.
  await start(topics.pop() as string);
  const before = await heldBytes();
  while (topics.length > 0) {
    await Promise.all(topics.splice(0, 100).map(start));
  }
  return {
    danube,
    bytesEach: async () => ((await heldBytes()) - before) / count,
    calls: async (callsOf) => (await ask({ callsOf })) as number,
    async end() {
      await danube.close();
      child.disconnect();
    },
  };
}
