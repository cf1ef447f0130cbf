import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { eventually, numbered, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker("0.15.1");

const types = [
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
] as const;

test.concurrent.each(types)(
  "%s: delays redelivery until the next publish if the newest message is acknowledged",
  async (_, type) => {
    const { topic, send } = await publisher();
    const consumer = await subscriber({ topic, type });
    const stream = consumer.receive();
    await send("0", "1");
    const [older, newest] = await stream.count(2);
    await consumer.ack(...(newest ? [newest] : []));
    await consumer.nack(older as NonNullable<typeof older>);
    await sleep(3_000);
    expect(stream.texts()).toEqual(["0", "1"]);
    await send("2");
    await stream.count(4);
    expect(stream.texts().slice(2).sort()).toEqual(["0", "2"]);
  },
);

test.concurrent.for([
  ["an exclusive subscription receives only the newest 256", Type.Exclusive, numbered(256, 44)],
  ["a shared subscription also receives its window of 10", Type.Shared, [...numbered(10), ...numbered(256, 44)]],
] as const)("after 300 messages without a consumer, %s", { tags: "slow" }, async ([, type, expected]) => {
  const { topic, send } = await publisher();
  const consumer = await subscriber({ topic, type });
  const stream = consumer.receive();
  await send("first");
  await consumer.ack(...(await stream.count(1)));
  stream.leave();
  await eventually(consumer.health, "CLOSE");
  await send(...numbered(300));
  const resubscribed = await subscriber({ topic, type });
  const rest = resubscribed.receive();
  for (let i = 0; i < expected.length; i++) {
    await resubscribed.ack(...(await rest.count(i + 1)).slice(i));
  }
  expect(rest.texts()).toEqual(expected);
});
