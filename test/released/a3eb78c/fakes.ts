import { deepEqual, equal } from "node:assert/strict";
import {
  type CacheStore,
  cacheIn,
  connect,
  type MessageId,
  ownSchema,
  type Producer,
  type Route,
  type Schema,
} from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const sent: string[] = [];
const producer: Producer<string> = {
  async send(payload): Promise<MessageId> {
    return { topic: "/default/a", producer: "fake", session: "0", sequence: BigInt(sent.push(payload)) };
  },
  ready: async () => {},
  writable: () => new WritableStream(),
  flush: async () => {},
  close: async () => {},
  topic: "/default/a",
  name: "fake",
  partitions: 0,
  dispatch: "reliable",
  [Symbol.asyncDispose]: async () => {},
};
equal((await producer.send("x")).sequence, 1n);

const stored = new Map<string, string>();
const store: CacheStore = { get: (key) => stored.get(key), put: (key, value) => stored.set(key, value) };
const schema: Schema<number[]> = ownSchema({
  subject: "csv",
  type: "string",
  encode: (row) => new TextEncoder().encode(row.join()),
});
const route: Route = () => 1;

const broker = await startBroker();
const danube = connect({ brokers: broker.urls, cache: cacheIn(store), onEvent() {} });
const { send } = await danube.createProducer({ topic: "/default/rows", schema, partitions: 2, route });
await send([1, 2]);
deepEqual(
  broker.messages("/default/rows-part-1").map(({ text }) => text),
  ["1,2"],
);
await danube.createProducer({ topic: "/default/plain" });
await danube.close();
equal(stored.size, 1);
await broker.close();
