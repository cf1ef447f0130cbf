import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { brokerMs, eventually, numbered, publisher, realUrl, sleep, subscriber, useBroker } from "./fixture.ts";

// Against a real broker, these tests take four minutes.
useBroker({ times: 50 });

const timeout = { timeout: 300_000 };

test.concurrent("delivers an unacknowledged message six times in total", timeout, async () => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  const startedAt = performance.now();
  await send("0", "1");
  const [, second] = await stream.count(2);
  await consumer.ack(...(second ? [second] : []));
  // Brokers check twice a second, and only while there are new messages.
  const arrivals: number[] = [];
  for (let deliveries = 2; deliveries <= 6; deliveries++) {
    await send(`new ${deliveries}`);
    await eventually(() => stream.texts().filter((text) => text === "0").length, deliveries, 70_000);
    arrivals.push((performance.now() - startedAt) * (realUrl ? 1 : 50));
    const open = stream.messages.slice(2).filter(({ msgId }) => msgId?.topicOffset !== 0n);
    await consumer.ack(...open);
  }
  for (const [i, earliest] of [31_000, 63_000, 97_000, 135_000, 181_000].entries()) {
    expect(arrivals[i]).toBeGreaterThanOrEqual(earliest - 50);
  }
  await sleep(brokerMs(32_000));
  const count = stream.messages.length;
  await send(...numbered(3));
  await sleep(brokerMs(5_000));
  // The subscription has stalled.
  expect(stream.messages).toHaveLength(count);
  const newStream = (await subscriber({ topic })).receive();
  await sleep(brokerMs(5_000));
  expect(newStream.messages).toEqual([]);
});

test.concurrent.each([
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
] as const)("%s: redelivers a nacked message with exponential backoff", timeout, async (_, type) => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic, type });
  const stream = consumer.receive();
  await send("0");
  let nackedAt = 0;
  for (const [i, delayMs] of [0, 1_000, 2_000, 4_000, 8_000, 16_000].entries()) {
    const message = (await stream.count(i + 1, 30_000))[i];
    expect(performance.now() - nackedAt).toBeGreaterThanOrEqual(brokerMs(delayMs) - 5);
    nackedAt = performance.now();
    await consumer.nack(message as NonNullable<typeof message>);
  }
  await send("1");
  await sleep(brokerMs(35_000));
  expect(stream.texts()).toEqual(Array(6).fill("0"));
});

test.concurrent("delays redelivery for the duration specified in a nack", async () => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await send(...numbered(11));
  const open = await stream.count(10);
  const nackedAt = performance.now();
  for (const message of open) {
    await consumer.nack(message, 3_000);
  }
  await sleep(500);
  expect(stream.messages).toHaveLength(10);
  await stream.count(20);
  expect(performance.now() - nackedAt).toBeGreaterThanOrEqual(2_995);
  expect(new Set(stream.texts().slice(10))).toEqual(new Set(numbered(10)));
});
