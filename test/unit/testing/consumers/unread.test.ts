import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { connection, eventually, failure, numbered, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker();

const deadline = /^DeadlineExceeded/;

test.concurrent.each([
  ["exclusive", Type.Exclusive, 37],
  ["shared", Type.Shared, 37],
  ["failover", Type.Failover, 37],
  ["key-shared", Type.KeyShared, 133],
] as const)("%s: a consumer that never opens a stream blocks the topic", async (_, type, accepted) => {
  const { topic, sendOne } = await publisher();
  const consumer = await subscriber({ topic, type });
  for (let i = 0; i < accepted; i++) {
    await sendOne(String(i), { key: String(i) });
  }
  expect(await failure(sendOne("late", { timeoutMs: 500 }))).toMatch(deadline);
  expect(await consumer.health()).toBe("OK");
  // Opening a stream from any connection unblocks the topic.
  const stream = consumer.receive(connection());
  for (let i = 0; i < 20; i++) {
    await consumer.ack(...(await stream.count(i + 1)).slice(i));
  }
  await sendOne("free", { key: "free" });
});

test.concurrent("non-reliable: buffers up to four messages until the consumer opens a stream", async () => {
  const { topic, send } = await publisher("non-reliable");
  const consumer = await subscriber({ topic });
  await send(...numbered(7));
  const stream = consumer.receive();
  await stream.count(4);
  await send("7");
  await stream.count(5);
  await sleep(200);
  expect(stream.texts()).toEqual(["0", "1", "2", "3", "7"]);
});

test.concurrent("non-reliable: accepts and ignores acks and nacks", async () => {
  const { topic, send } = await publisher("non-reliable");
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await stream.accepted;
  await send("0", "1");
  const [first, second] = await stream.count(2);
  expect(first?.msgId?.topicOffset).toBe(0n);
  expect(second?.msgId?.topicOffset).toBe(0n);
  await consumer.ack(...(first ? [first] : []));
  await consumer.nack(second as NonNullable<typeof second>);
  await sleep(1_500);
  expect(stream.messages).toHaveLength(2);
});

test.concurrent("non-reliable: drops messages published while the consumer is disconnected", async () => {
  const { topic, send } = await publisher("non-reliable");
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await stream.accepted;
  stream.leave();
  await eventually(consumer.health, "CLOSE");
  await send("0", "1");
  const newStream = (await subscriber({ topic })).receive();
  await newStream.accepted;
  await send("2");
  await newStream.count(1);
  expect(newStream.texts()).toEqual(["2"]);
});

test.concurrent("non-reliable: drops unread messages once the buffers are full", async () => {
  const { topic, send } = await publisher("non-reliable");
  const conn = connection();
  const { id: consumerId } = await subscriber({ topic, over: conn });
  const iterator = conn.consumers.receiveMessages({ consumerId })[Symbol.asyncIterator]();
  await send("first");
  await iterator.next();
  const padding = " ".repeat(20_000);
  await send(...numbered(200).map((text) => text + padding));
  await sleep(500);
  await send("after");
  const texts: string[] = [];
  for (let idle = false; !idle;) {
    const next = iterator.next().then(({ value }) => new TextDecoder().decode(value.payload).trim());
    const text = await Promise.race([next, sleep(1_000)]);
    idle = text === undefined;
    texts.push(...(text === undefined ? [] : [text]));
  }
  expect(texts.length).toBeGreaterThanOrEqual(8);
  expect(texts.length).toBeLessThan(100);
  expect(texts).toEqual(numbered(texts.length));
  conn.cut();
});
