import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { connection, eventually, numbered, publisher, type Stream, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker();

/** Consumers of one subscription, each with an open stream. */
async function group(topic: string, type: Type, names: readonly string[], keyFilters: string[][] = []) {
  const consumers = [];
  for (const [i, name] of names.entries()) {
    const conn = connection();
    const consumer = await subscriber({
      topic,
      type,
      name,
      over: conn,
      ...(keyFilters[i] && { keyFilters: keyFilters[i] }),
    });
    const stream = consumer.receive();
    await stream.accepted;
    consumers.push({ ...consumer, stream, over: conn });
  }
  return consumers;
}

const textsOf = (streams: { stream: Stream }[]) => streams.flatMap(({ stream }) => stream.texts());

test.concurrent("shared: distributes messages evenly between consumers", async () => {
  const { topic, send } = await publisher();
  const consumers = await group(topic, Type.Shared, ["a", "b"]);
  await send(...numbered(10));
  await eventually(() => textsOf(consumers).length, 10);
  expect(consumers.map(({ stream }) => stream.messages.length)).toEqual([5, 5]);
  expect(textsOf(consumers).sort()).toEqual(numbered(10));
});

test.concurrent("shared: redelivers a disconnected consumer's messages to the remaining consumers", async () => {
  const { topic, send } = await publisher();
  const [a, b] = await group(topic, Type.Shared, ["a", "b"]);
  await send(...numbered(4));
  await a?.stream.count(2);
  const messages = (await b?.stream.count(2)) ?? [];
  a?.over.cut();
  await a?.stream.ended;
  // Brokers may not redeliver until the next publish.
  await sleep(500);
  await send("4");
  await b?.stream.count(5);
  expect(new Set(b?.stream.texts())).toEqual(new Set(numbered(5)));
  await b?.ack(...messages);
});

test.concurrent("failover: the standby consumer receives messages only after the active consumer leaves", async () => {
  const { topic, send } = await publisher();
  const [a, b] = await group(topic, Type.Failover, ["a", "b"]);
  await send("0", "1");
  await a?.ack(...((await a?.stream.count(2)) ?? []));
  a?.over.cut();
  await a?.stream.ended;
  await send("2");
  await b?.stream.count(1);
  expect(b?.stream.texts()).toEqual(["2"]);
});

test.concurrent("key-shared: delivers messages with the same key to one consumer, one at a time", async () => {
  const { topic, sendOne } = await publisher();
  const consumers = await group(topic, Type.KeyShared, ["a", "b"]);
  const keys = numbered(5);
  for (const round of ["x", "y"]) {
    for (const key of keys) {
      await sendOne(`${key}${round}`, { key });
    }
  }
  await eventually(
    () => textsOf(consumers).sort(),
    keys.map((key) => `${key}x`),
  );
  await sleep(500);
  expect(textsOf(consumers)).toHaveLength(5);
  for (const { ack, stream } of consumers) {
    await ack(...stream.messages);
  }
  await eventually(() => textsOf(consumers).length, 10);
  for (const { stream } of consumers) {
    const texts = stream.texts();
    expect(texts.filter((text) => text.endsWith("y")).sort()).toEqual(
      texts
        .filter((text) => text.endsWith("x"))
        .map((text) => text.replace("x", "y"))
        .sort(),
    );
  }
});

test.concurrent("key-shared: delivers only messages whose key matches a consumer's key filter", async () => {
  const { topic, sendOne } = await publisher();
  const [a, b] = await group(topic, Type.KeyShared, ["a", "b"], [["user-*"], ["order-??", "p"]]);
  const keys = ["user-", "user-17", "order-1", "order-12", "other", "other", "User-1"];
  for (const key of keys) {
    await sendOne(key, { key });
  }
  // A message without a key is routed by the producer name.
  await sendOne("none");
  await a?.stream.count(2);
  await b?.stream.count(2);
  await sleep(300);
  expect([a?.stream.texts().sort(), b?.stream.texts().sort()]).toEqual([
    ["user-", "user-17"],
    ["none", "order-12"],
  ]);
});

test.concurrent("key-shared: reassigns the keys of a disconnected consumer", async () => {
  const { topic, sendOne } = await publisher();
  const consumers = await group(topic, Type.KeyShared, ["a", "b"]);
  const keys = numbered(8);
  const sendAll = async (round: string) => {
    for (const key of keys) {
      await sendOne(`${key}${round}`, { key });
    }
  };
  await sendAll("x");
  await eventually(() => textsOf(consumers).length, 8);
  for (const { ack, stream } of consumers) {
    await ack(...stream.messages);
  }
  const [a, b] = consumers;
  a?.over.cut();
  await a?.stream.ended;
  await sleep(4_500);
  await sendAll("y");
  await eventually(() => b?.stream.texts().filter((text) => text.endsWith("y")).length, 8);
});
