import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { numbered } from "../../support/grpc-consumers.ts";
import { withBroker } from "./grpc-fixture.ts";

// Against a real broker, the longest test takes four minutes.
const timeout = { timeout: 300_000 };

test("delivers an unacknowledged message six times in total", timeout, () =>
  withBroker("0.23", async ({ publisher, subscriber, sleep, now }) => {
    const { topic, send } = await publisher();
    const consumer = await subscriber({ topic });
    const stream = consumer.receive();
    const startedAt = now();
    await send("0", "1");
    const [, second] = await stream.count(2);
    await consumer.ack(...(second ? [second] : []));
    // Brokers check twice a second.
    const arrivals: number[] = [];
    const deliveryCount = () => stream.texts().filter((text) => text === "0").length;
    for (let deliveries = 2; deliveries <= 6; deliveries++) {
      // Publish late, so that the new message does not time out too: brokers ignore an ack during the backoff.
      await sleep(20_000);
      await send(`new ${deliveries}`);
      const deadline = now() + 50_000;
      while (deliveryCount() < deliveries && now() < deadline) {
        await sleep(25);
      }
      expect(deliveryCount()).toBe(deliveries);
      arrivals.push(now() - startedAt);
      const open = stream.messages.slice(2).filter(({ msgId }) => msgId?.topicOffset !== 0n);
      await consumer.ack(...open);
    }
    for (const [i, earliest] of [31_000, 63_000, 97_000, 135_000, 181_000].entries()) {
      expect(arrivals[i]).toBeGreaterThanOrEqual(earliest - 50);
    }
    await sleep(32_000);
    const count = stream.messages.length;
    await send(...numbered(3));
    await sleep(5_000);
    // The subscription has stalled.
    expect(stream.messages).toHaveLength(count);
    const newStream = (await subscriber({ topic })).receive();
    await sleep(5_000);
    expect(newStream.messages).toEqual([]);
  }),
);

test.each([
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
] as const)("%s: redelivers a nacked message with exponential backoff", timeout, (_, type) =>
  withBroker("0.23", async ({ publisher, subscriber, sleep, now }) => {
    const { topic, send } = await publisher();
    const consumer = await subscriber({ topic, type });
    const stream = consumer.receive();
    await send("0");
    let nackedAt = 0;
    for (const [i, delayMs] of [0, 1_000, 2_000, 4_000, 8_000, 16_000].entries()) {
      const message = (await stream.count(i + 1, 30_000))[i];
      expect(now() - nackedAt).toBeGreaterThanOrEqual(delayMs - 5);
      nackedAt = now();
      await consumer.nack(message as NonNullable<typeof message>);
    }
    await send("1");
    await sleep(35_000);
    expect(stream.texts()).toEqual(Array(6).fill("0"));
  }),
);

test("delays redelivery for the duration specified in a nack", () =>
  withBroker("0.23", async ({ publisher, subscriber, sleep, now }) => {
    const { topic, send } = await publisher();
    const consumer = await subscriber({ topic });
    const stream = consumer.receive();
    await send(...numbered(11));
    const open = await stream.count(10);
    const nackedAt = now();
    for (const message of open) {
      await consumer.nack(message, 3_000);
    }
    await sleep(500);
    expect(stream.messages).toHaveLength(10);
    await stream.count(20);
    expect(now() - nackedAt).toBeGreaterThanOrEqual(2_995);
    expect(new Set(stream.texts().slice(10))).toEqual(new Set(numbered(10)));
  }));
