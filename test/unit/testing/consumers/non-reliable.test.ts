import { expect, test } from "vitest";
import { connection, numbered, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker();

test.concurrent("accepts and ignores acks and nacks", async () => {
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

test.concurrent("drops messages published while the consumer is disconnected", async () => {
  const { topic, send } = await publisher("non-reliable");
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await stream.accepted;
  stream.leave();
  await stream.ended;
  await send("0", "1");
  const newStream = (await subscriber({ topic })).receive();
  await newStream.accepted;
  await send("2");
  await newStream.count(1);
  expect(newStream.texts()).toEqual(["2"]);
});

test.concurrent("drops unread messages once the buffers are full", async () => {
  const { topic, send } = await publisher("non-reliable");
  const conn = connection();
  const { id: consumerId } = await subscriber({ topic, over: conn });
  let onHeader = () => {};
  const accepted = new Promise<void>((resolve) => (onHeader = resolve));
  const iterator = conn.consumers.receiveMessages({ consumerId }, { onHeader })[Symbol.asyncIterator]();
  const first = iterator.next();
  await accepted;
  await send("first");
  await first;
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
