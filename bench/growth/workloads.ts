import { setTimeout as sleep } from "node:timers/promises";
import type * as admin from "../../src/entries/admin.ts";
import type * as main from "../../src/entries/main.ts";

/** What one run of a workload may use. */
export interface Context {
  library: typeof main & typeof admin;
  admin: admin.Admin;
  /** A new topic name. Every topic that starts with it is deleted after the run. */
  topic: string;
  /** Creates a client, which is closed at the end of the preparation or the run. */
  connect(): main.Danube;
}

/** Work that has a size. */
export interface Workload {
  name: string;
  /** The usual size, in `unit`. */
  size: number;
  unit: string;
  /** Returns the measured part, which throws unless it has done all of the work. */
  prepare(context: Context, size: number): Promise<() => Promise<unknown>>;
}

interface Load {
  messages: number;
  /** Default: 1. */
  kilobytes?: number;
  /** Number of distinct keys. Default: the messages have no key. */
  keys?: number;
  partitions?: number;
}

interface Consumers {
  /** Each replica has its own client. Default: 1. */
  replicas?: number;
  type?: main.SubscriptionType;
  concurrency?: number;
  /** Duration of the handler. Default: it is synchronous. */
  jobMs?: number;
}

const subscription = "billing";
const timeLimitMs = 120_000;

/** Sends messages that start with their number. */
async function publish({ connect, topic }: Context, load: Load, type?: main.SubscriptionType): Promise<void> {
  const { messages, kilobytes = 1, keys, partitions } = load;
  const subscriptions = [{ name: subscription, type }];
  const producer = await connect().createProducer({ topic, partitions, subscriptions, order: "none" });
  let sent = 0;
  async function sendInTurn(): Promise<void> {
    while (sent < messages) {
      const [number, payload] = [sent++, new Uint8Array(1_000 * kilobytes)];
      new DataView(payload.buffer).setUint32(0, number);
      await producer.send(payload, { key: keys === undefined ? undefined : `customer-${number % keys}` });
    }
  }
  await Promise.all(Array.from({ length: 64 }, sendInTurn));
}

/** Handles messages until each number that `publish` has sent has arrived. */
async function consume({ connect, topic }: Context, messages: number, consumers: Consumers = {}): Promise<void> {
  const { replicas = 1, type, concurrency, jobMs } = consumers;
  const hasArrived = new Uint8Array(messages);
  const done = new AbortController();
  let missing = messages;
  function record({ bytes }: main.Message): void {
    const number = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
    missing -= hasArrived[number] ? 0 : 1;
    hasArrived[number] = 1;
    if (missing === 0) {
      done.abort();
    }
  }
  const handler = jobMs === undefined ? record : (message: main.Message) => sleep(jobMs, message).then(record);
  async function runReplica(): Promise<void> {
    const { run } = await connect().subscribe({ topic, subscription, type });
    await run(handler, { concurrency, signal: done.signal, forMs: timeLimitMs });
  }
  await Promise.all(Array.from({ length: replicas }, runReplica));
  checkCount("messages", messages - missing, messages);
}

function checkCount(name: string, actual: number, expected: number): void {
  if (actual !== expected) {
    throw new Error(`expected ${expected} ${name}, counted ${actual}`);
  }
}

function sending(loadOf: (size: number) => Load): Workload["prepare"] {
  return async (context, size) => () => publish(context, loadOf(size));
}

function draining(loadOf: (size: number) => Load & Consumers): Workload["prepare"] {
  return async (context, size) => {
    const load = loadOf(size);
    await publish(context, load, load.type);
    return () => consume(context, load.messages, load);
  };
}

/** Deploys a topic whose subscriptions have a window. `deployed` says whether an earlier call has done so. */
function deploying(
  layoutOf: (size: number) => { partitions: number; subscriptions: number; deployed?: true },
): Workload["prepare"] {
  return async ({ library, admin, topic, connect }, size) => {
    const { partitions, subscriptions: length, deployed } = layoutOf(size);
    const subscriptions = Array.from({ length }, (_, i) => ({ name: `service-${i}`, window: 100 }));
    const deploy = () =>
      library.deployTopic(connect(), admin, library.defineTopic({ topic, partitions, subscriptions }));
    if (deployed) {
      await deploy();
    }
    return async () => checkCount("changes", (await deploy()).changes.length, deployed ? 0 : 1 + length);
  };
}

const deadLetterTopicOf = ({ topic }: Context) => `${topic}-dead`;

async function failAll(context: Context, limit: number): Promise<void> {
  const { connect, topic } = context;
  const { run } = await connect().subscribe({ topic, subscription, deadLetter: deadLetterTopicOf(context) });
  const { failed } = await run(() => Promise.reject(new Error("declined")), { limit, retries: 0, forMs: timeLimitMs });
  checkCount("dead letters", failed, limit);
}

/** Ends the replay after the last dead letter, which avoids the wait for further ones. */
function replayWithClient(context: Context, count: number): Promise<unknown> {
  const done = new AbortController();
  let replayed = 0;
  const onLetter = () => ++replayed === count && done.abort();
  return context.library.replayDeadLetters(context.connect(), deadLetterTopicOf(context), {
    onLetter,
    signal: done.signal,
  });
}

function replayWithAdmin(context: Context): Promise<unknown> {
  const deadLetterTopic = deadLetterTopicOf(context);
  return context.admin.subscriptions.replayDeadLetters(context.topic, subscription, { deadLetterTopic });
}

/** Measures a replay together with the consumer that handles its messages. */
function replaying(replay: (context: Context, count: number) => Promise<unknown>): Workload["prepare"] {
  return async (context, messages) => {
    await publish(context, { messages });
    await failAll(context, messages);
    return () => Promise.all([replay(context, messages), consume(context, messages)]);
  };
}

const keyShared = { type: "key-shared", concurrency: 10 } as const;

export const workloads: readonly Workload[] = [
  { name: "backlog", size: 10_000, unit: "messages", prepare: draining((messages) => ({ messages })) },
  {
    name: "key-shared: keys",
    size: 100,
    unit: "keys",
    prepare: draining((keys) => ({ ...keyShared, messages: 10 * keys, keys, replicas: 2 })),
  },
  {
    name: "key-shared: consumers",
    size: 2,
    unit: "consumers",
    prepare: draining((replicas) => ({ ...keyShared, messages: 500 * replicas, keys: 1_000, replicas })),
  },
  {
    name: "replicas",
    size: 2,
    unit: "replicas",
    prepare: draining((replicas) => ({ messages: 500 * replicas, replicas })),
  },
  {
    name: "replicas: jobs of 20 ms",
    size: 2,
    unit: "replicas",
    prepare: draining((replicas) => ({ messages: 50 * replicas, replicas, jobMs: 20 })),
  },
  {
    name: "partitions: send",
    size: 8,
    unit: "partitions",
    prepare: sending((partitions) => ({ messages: 10 * partitions, partitions })),
  },
  {
    name: "partitions: consume",
    size: 8,
    unit: "partitions",
    prepare: draining((partitions) => ({ messages: 10 * partitions, partitions })),
  },
  {
    name: "deployTopic: partitions",
    size: 8,
    unit: "partitions",
    prepare: deploying((partitions) => ({ partitions, subscriptions: 3 })),
  },
  {
    name: "deployTopic: subscriptions",
    size: 3,
    unit: "subscriptions",
    prepare: deploying((subscriptions) => ({ partitions: 3, subscriptions })),
  },
  {
    name: "deployTopic: unchanged",
    size: 8,
    unit: "partitions",
    prepare: deploying((partitions) => ({ partitions, subscriptions: 3, deployed: true })),
  },
  {
    name: "dead letters: write",
    size: 40,
    unit: "dead letters",
    async prepare(context, messages) {
      await publish(context, { messages });
      return () => failAll(context, messages);
    },
  },
  { name: "dead letters: replay", size: 40, unit: "dead letters", prepare: replaying(replayWithClient) },
  { name: "dead letters: admin replay", size: 40, unit: "dead letters", prepare: replaying(replayWithAdmin) },
  {
    name: "large messages: send",
    size: 50,
    unit: "kB",
    prepare: sending((kilobytes) => ({ messages: 200, kilobytes })),
  },
  {
    name: "large messages: consume",
    size: 50,
    unit: "kB",
    prepare: draining((kilobytes) => ({ messages: 200, kilobytes })),
  },
];
