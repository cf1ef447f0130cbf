import { AckPolicy, jetstream, jetstreamManager, StorageType } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Danube, Message, Producer, Subscription } from "../../src/entries/main.ts";
import { window } from "../backlog.ts";
import { traceHandler, traceSends } from "./manual-telemetry.ts";
import { zodOrder } from "./orders.ts";
import { jsonCodec, type Program } from "./programs.ts";

/** Handles a batch of messages. Only `run` is measured. */
export interface Workload {
  prepare?(count: number): Promise<unknown>;
  run(count: number): Promise<unknown>;
}

const sendsInFlight = 64;
const requestsInFlight = 8;
export const newTopic = (): string => `/default/bench-${crypto.randomUUID()}`;

function repeat(count: number, concurrency: number, action: () => Promise<unknown>): Promise<unknown> {
  let started = 0;
  async function work(): Promise<void> {
    while (started++ < count) {
      await action();
    }
  }
  return Promise.all(Array.from({ length: concurrency }, work));
}

export async function sending(danube: Danube, program: Program, topic: string = newTopic()): Promise<Workload> {
  const { payload, schema, codec, key, isTracedByHand } = program;
  const order = key ? undefined : "none";
  const options = { topic, schema, order, partitions: 3, dispatch: "reliable", ...program.producer } as const;
  const producer = (await danube.createProducer(options)) as Producer<unknown>;
  const send = isTracedByHand ? traceSends(producer) : producer.send;
  const sendOne = () => send(codec ? codec.encode(payload) : payload, key ? { key } : undefined);
  return { run: (count) => repeat(count, key ? 1 : sendsInFlight, sendOne) };
}

/** Publishes each batch in this process, before it is consumed. */
export async function consuming(danube: Danube, program: Program): Promise<Workload> {
  const topic = newTopic();
  const { run: prepare } = await sending(danube, program, topic);
  return { ...(await receiving(danube, program, topic)), prepare };
}

export async function receiving(danube: Danube, program: Program, topic: string): Promise<Workload> {
  const { schema, codec, isTracedByHand } = program;
  const subscription = await danube.subscribe<unknown>({ topic, subscription: "billing", schema, window });
  const read = (message: Message<unknown>) => (codec ? codec.decode(message.bytes) : message.payload);
  const handler = isTracedByHand ? traceHandler(topic, read) : read;
  return { run: (limit) => handleAll(subscription, handler, limit) };
}

/** Handles and acknowledges `limit` messages, and throws if they do not arrive. */
export async function handleAll<T>(
  subscription: Subscription<T>,
  handler: (message: Message<T>) => unknown,
  limit: number,
): Promise<void> {
  const { handled } = await subscription.run(handler, { limit, forMs: 60_000 });
  await subscription.flush();
  if (handled !== limit) {
    throw new Error(`expected ${limit} messages, handled ${handled}`);
  }
}

async function serve(danube: Danube, topic: string, handler: (message: Message) => unknown): Promise<void> {
  const { run } = await danube.subscribe({ topic, subscription: "service", create: { dispatch: "reliable" } });
  void run(handler, { concurrency: 10, order: "none" });
}

export async function requesting(danube: Danube, payload: Uint8Array): Promise<Workload> {
  const topic = newTopic();
  await serve(danube, topic, ({ reply }) => reply("done"));
  const { request } = await danube.createRequester({ topic, replyTopic: newTopic() });
  return { run: (count) => repeat(count, requestsInFlight, () => request(payload)) };
}

/** Two sends and two deliveries with a correlation ID, but without deadlines. */
export async function requestingByHand(danube: Danube, payload: Uint8Array): Promise<Workload> {
  const createProducer = () => danube.createProducer({ topic: newTopic(), dispatch: "reliable", order: "none" });
  const [requests, replies] = await Promise.all([createProducer(), createProducer()]);
  const pending = new Map<string | undefined, () => void>();
  await serve(danube, requests.topic, ({ attributes }) => replies.send("done", { attributes }));
  await serve(danube, replies.topic, ({ attributes }) => pending.get(attributes["id"])?.());
  async function request(): Promise<void> {
    const id = crypto.randomUUID();
    await Promise.all([
      new Promise<void>((resolve) => pending.set(id, resolve)),
      requests.send(payload, { attributes: { id } }),
    ]);
    pending.delete(id);
  }
  return { run: (count) => repeat(count, requestsInFlight, request) };
}

const natsCodec = jsonCodec(zodOrder.parse);

/** Creates an in-memory stream with a consumer and a subject of the same name, and returns that name. */
export async function createNatsStream(connection: NatsConnection): Promise<string> {
  const name = crypto.randomUUID();
  const manager = await jetstreamManager(connection);
  await manager.streams.add({ name, subjects: [name], storage: StorageType.Memory, max_msgs: 1_000 });
  await manager.consumers.add(name, { name, durable_name: name, ack_policy: AckPolicy.Explicit });
  return name;
}

/** Publishes to JetStream with the Zod schema. */
export function natsSending(connection: NatsConnection, name: string, payload: object): Workload {
  const client = jetstream(connection);
  return { run: (count) => repeat(count, sendsInFlight, () => client.publish(name, natsCodec.encode(payload))) };
}

/** Validates and acknowledges each message of a stream. */
export async function natsConsuming(connection: NatsConnection, name: string): Promise<Workload> {
  const consumer = await jetstream(connection).consumers.get(name, name);
  return {
    async run(count) {
      for await (const message of await consumer.fetch({ max_messages: count })) {
        natsCodec.decode(message.data);
        message.ack();
      }
      await connection.flush();
    },
  };
}
