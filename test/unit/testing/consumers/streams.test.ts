import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { connection, numbered, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker();

const types = [
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
  ["failover", Type.Failover],
] as const;

test.concurrent("starts a new subscription at the next published message", async () => {
  const { topic, send } = await publisher();
  await send("before");
  const consumer = await subscriber({ topic });
  await send("0", "1");
  const stream = consumer.receive();
  await stream.count(2);
  expect(stream.texts()).toEqual(["0", "1"]);
});

test.concurrent("accepts a stream before any message is available", async () => {
  const { topic } = await publisher();
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await stream.accepted;
  expect(stream.messages).toEqual([]);
  stream.leave();
  expect(await stream.ended).toMatch(/^Canceled/);
});

test.concurrent("delivers each message with its offset, key and attributes", async () => {
  const { topic, producerId, sendOne } = await publisher();
  const consumer = await subscriber({ topic });
  await sendOne("a", { key: "k", attributes: { a: "1" } });
  await sendOne("b");
  const [first, second] = await consumer.receive().count(2);
  expect(first).toMatchObject({
    msgId: { producerId, topicName: topic, brokerAddr: "here", topicOffset: 0n },
    producerName: "p",
    subscriptionName: "",
    attributes: { a: "1" },
    routingKey: "k",
  });
  expect(second).toMatchObject({ msgId: { topicOffset: 1n }, attributes: {} });
  expect(second?.routingKey).toBeUndefined();
});

test.concurrent.each(types)("%s: allows ten unacknowledged messages at a time", async (_, type) => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic, type });
  const stream = consumer.receive();
  // A real broker repeats a message that is published while the stream is opening.
  await stream.accepted;
  await send(...numbered(15));
  const open = await stream.count(10);
  await sleep(200);
  expect(stream.texts()).toEqual(numbered(10));
  await consumer.ack(...open.slice(0, 3));
  await stream.count(13);
  await sleep(200);
  expect(stream.texts()).toEqual(numbered(13));
});

test.concurrent.each(types)(
  "%s: keeps the consumer ID when a consumer resubscribes with the same name",
  async (_, type) => {
    const { topic, send } = await publisher();
    const first = await subscriber({ topic, type });
    const old = first.receive();
    await send("0", "1", "2");
    const [done] = await old.count(3);
    await first.ack(...(done ? [done] : []));
    const second = await subscriber({ topic, type });
    expect(second.id).toBe(first.id);
    expect(await old.ended).toBe("end");
    // The new stream receives the messages that the first did not acknowledge.
    const stream = second.receive();
    await stream.count(2);
    expect(new Set(stream.texts())).toEqual(new Set(["1", "2"]));
    expect([await first.health(), await second.health()]).toEqual(["OK", "OK"]);
  },
);

test.concurrent.each(types)("%s: redelivers unacknowledged messages after a reconnect", async (_, type) => {
  const { topic, send } = await publisher();
  const first = await subscriber({ topic, type });
  const stream = first.receive();
  await send("0", "1", "2");
  await stream.count(3);
  stream.leave();
  await stream.ended;
  const newStream = (await subscriber({ topic, type })).receive();
  await newStream.count(3);
  expect(new Set(newStream.texts())).toEqual(new Set(["0", "1", "2"]));
});

test.concurrent("reports a subscribed consumer as healthy, with or without a stream", async () => {
  const { topic } = await publisher();
  const conn = connection();
  const consumer = await subscriber({ topic, over: conn });
  expect(await consumer.health()).toBe("OK");
  const stream = consumer.receive();
  await stream.accepted;
  expect(await consumer.health()).toBe("OK");
  conn.cut();
  expect(await stream.ended).not.toBe("end");
  expect(await consumer.health()).toBe("OK");
  // Another connection can resume the stream using the consumer ID.
  await consumer.receive(connection()).accepted;
  expect(await consumer.health()).toBe("OK");
});

test.concurrent("ends a consumer's first stream when the consumer opens a second stream", async () => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic });
  const first = consumer.receive();
  await first.accepted;
  const second = consumer.receive(connection());
  expect(await first.ended).toBe("end");
  await second.accepted;
  await send("0");
  await second.count(1);
  expect(first.messages).toEqual([]);
});
