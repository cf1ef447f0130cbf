import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { connection, failure, numbered, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker("0.15.1");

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
