import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { type BrokerOptions, startBroker } from "../../../../src/entries/testing.ts";
import { connection, failure, type Stream, sleep, subscriber } from "./fixture.ts";

// Deadlines, task cancellation and checkpoints.

const topic = "/default/orders";

async function start(options: BrokerOptions = {}) {
  const broker = await startBroker({ loadMs: 1, ...options });
  await broker.createTopic(topic);
  const owner = () => broker.topics()[0]?.owner ?? 0;
  const openConnection = () => connection(broker.urls[owner()]);
  return {
    broker,
    owner,
    openConnection,
    subscribe: (type: Type = Type.Exclusive, name = "c", subscription = "s") =>
      subscriber({ topic, type, name, subscription, over: openConnection() }),
    publish: (text: string, attributes: Record<string, string> = {}, key?: string) =>
      broker.publish(topic, text, { attributes, key }),
    [Symbol.asyncDispose]: () => broker.close(),
  };
}

const offsetsOf = ({ messages }: Stream) => messages.map(({ msgId }) => Number(msgId?.topicOffset));

test.concurrent.each([
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
  ["key-shared", Type.KeyShared],
] as const)("%s: skips messages whose deadline has expired", async (_, type) => {
  await using fixture = await start();
  const consumer = await fixture.subscribe(type);
  const past = { "x-danube-deadline-ms": String(Date.now() - 1) };
  await fixture.publish("0", past, "a");
  await fixture.publish("1", { "x-danube-deadline-ms": String(Date.now() + 60_000) }, "b");
  await fixture.publish("2", past, "b");
  await fixture.publish("3", { "x-danube-deadline-ms": "soon" }, "c");
  const stream = consumer.receive();
  await consumer.ack(...(await stream.count(2)));
  await fixture.broker.acknowledged(topic, "s");
  expect(stream.texts().sort()).toEqual(["1", "3"]);
  expect(offsetsOf(stream).sort()).toEqual([1, 3]);
});

test.concurrent("stops delivering the messages of a canceled task to any subscription", async () => {
  await using fixture = await start({ maxUnackedMessages: 3 });
  const consumers = [await fixture.subscribe(), await fixture.subscribe(Type.Shared, "d", "other")];
  const streams = consumers.map((consumer) => consumer.receive());
  await fixture.publish("task");
  await fixture.publish("child", { "x-danube-root-msg-id": "0" });
  await fixture.publish("stranger", { "x-danube-root-msg-id": "7" });
  await fixture.publish("later child", { "x-danube-parent-msg-id": "0" });
  await fixture.publish("last");
  await Promise.all(streams.map((stream) => stream.count(3)));
  const cancel = () =>
    fixture.openConnection().consumers.cancelTaskTree({ requestId: 7n, topicName: topic, rootMsgId: "0" });
  expect(await cancel()).toMatchObject({ requestId: 7n, cancelled: true, evictedInFlight: 4 });
  expect(await cancel()).toMatchObject({ cancelled: true, evictedInFlight: 0 });
  for (const [i, stream] of streams.entries()) {
    await stream.count(4);
    await consumers[i]?.ack(...stream.messages.slice(2));
    expect(stream.texts()).toEqual(["task", "child", "stranger", "last"]);
  }
  // Nothing is left to redeliver.
  await fixture.broker.acknowledged(topic, "s");
  await fixture.broker.acknowledged(topic, "other");
  const missingTopic = { topicName: "/default/none", rootMsgId: "0" };
  expect(await failure(fixture.openConnection().consumers.cancelTaskTree(missingTopic))).toBe(
    "NotFound: topic /default/none does not exist",
  );
});

const checkpointsOf = ({ messages }: Stream) =>
  messages.map(
    ({ attributes }) => attributes["x-danube-checkpoint-b64"] && atob(attributes["x-danube-checkpoint-b64"]),
  );

test.concurrent("includes the latest checkpoint when redelivering a message", async () => {
  await using fixture = await start({ brokers: 2, failoverMs: 50 });
  const consumer = await fixture.subscribe();
  const stream = consumer.receive();
  await fixture.publish("0");
  await fixture.publish("1");
  const [first] = await stream.count(2);
  const report = (text: string) =>
    fixture.openConnection().consumers.reportProgress({
      requestId: 7n,
      subscriptionName: "s",
      checkpoint: new TextEncoder().encode(text),
      ...(first?.msgId && { msgId: first.msgId }),
    });
  await report("step 1");
  expect(await report("step 2")).toMatchObject({ requestId: 7n, accepted: true });
  const next = consumer.receive();
  await next.count(2);
  expect([stream, next].map(checkpointsOf)).toEqual([
    [undefined, undefined],
    ["step 2", undefined],
  ]);
  const subscribed = async () => {
    for (;;) {
      const resubscribed = await fixture.subscribe().catch(() => sleep(5));
      if (resubscribed) {
        const stream = resubscribed.receive();
        await stream.count(2);
        return { ...resubscribed, stream };
      }
    }
  };
  await fixture.broker.moveTopic(topic, 1 - fixture.owner());
  expect(checkpointsOf((await subscribed()).stream)).toEqual(["step 2", undefined]);
  await fixture.broker.kill(fixture.owner());
  const last = await subscribed();
  expect(checkpointsOf(last.stream)).toEqual([undefined, undefined]);
  await last.ack(...last.stream.messages);
  expect(await report("too late")).toMatchObject({ accepted: false });
});

test.concurrent("ReportProgress limits checkpoints to 64 KiB", async () => {
  await using fixture = await start();
  const stream = (await fixture.subscribe()).receive();
  await fixture.publish("0");
  const [message] = await stream.count(1);
  const { consumers } = fixture.openConnection();
  const request = { subscriptionName: "s", ...(message?.msgId && { msgId: message.msgId }) };
  await consumers.reportProgress({ ...request, checkpoint: new Uint8Array(65_536), extensionMs: 500n });
  expect(await failure(consumers.reportProgress({ checkpoint: new Uint8Array(65_537) }))).toBe(
    "InvalidArgument: checkpoint exceeds 64 KiB limit",
  );
  expect(await failure(consumers.reportProgress(request).then(() => consumers.reportProgress({})))).toBe(
    "InvalidArgument: missing msg_id",
  );
});
