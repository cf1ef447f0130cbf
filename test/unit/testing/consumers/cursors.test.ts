import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { TopicAdmin } from "../../../../gen/danube_admin/danube_admin_pb.ts";
import { connectAdmin } from "../../../../src/entries/admin.ts";
import { connect } from "../../../../src/entries/main.ts";
import { startBroker } from "../../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../../src/testing/types.ts";
import { connection, eventually, numbered, subscriber } from "./fixture.ts";

const topic = "/default/orders";

/** Kills a broker whose subscription has acknowledged 53 messages, with its cursor last stored at 50. */
async function killedAt53(options: BrokerOptions) {
  const broker = await startBroker({ ...options });
  const subscribe = () => subscriber({ topic, over: connection(broker.urls[0]) });
  await broker.createTopic(topic);
  for (const texts of [numbered(50), numbered(3, 50)]) {
    await eventually(() => broker.topics()[0]?.servedBy.length, 1);
    const consumer = await subscribe();
    const stream = consumer.receive();
    for (const [i, text] of texts.entries()) {
      await broker.publish(topic, text);
      await consumer.ack(...(await stream.count(i + 1)).slice(i));
    }
    await (texts.length === 50 ? broker.moveTopic(topic, 0) : broker.restart(0));
  }
  return { broker, stream: (await subscribe()).receive(), [Symbol.asyncDispose]: broker.close };
}

test.each([
  [[], ["next"]],
  [["cursor-is-stored-late"], ["50", "51", "52", "next"]],
] as const)("with the faults %j, delivers the messages %j after a broker crash", async (faults, expected) => {
  await using fixture = await killedAt53({ faults });
  await fixture.broker.publish(topic, "next");
  await eventually(fixture.stream.texts, [...expected]);
});

test("a broker that restarts before the failover keeps its log", async () => {
  await using fixture = await killedAt53({ brokers: 2, failoverMs: 60_000, faults: "0.23" });
  await eventually(fixture.stream.texts, ["50", "51", "52"]);
});

test("reports no backlog after ten messages are acknowledged", async () => {
  await using broker = await startBroker();
  await using danube = connect(broker.urls);
  await using admin = connectAdmin(broker.adminUrl);
  const orders = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  await Promise.all(numbered(10).map((text) => broker.publish(topic, text)));
  await orders.run(() => {}, { limit: 10 });
  await broker.acknowledged(topic, "s");
  expect(await admin.subscriptions.explain(topic, "s")).toMatchObject([{ backlog: 0, consumers: 1 }]);
});

test.each([
  [[], "customer"],
  [["replay-drops-key-and-schema"], undefined],
] as const)("with faults %j, a replayed dead letter has the key %s", async (faults, key) => {
  await using broker = await startBroker({ faults });
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  await Promise.all([topic, "/default/dead"].map((name) => broker.createTopic(name)));
  await broker.publish("/default/dead", "order", { key: "customer" });
  await admin.replayDlq({ topic, subscription: "s", dlqTopic: "/default/dead", maxMessages: 1 });
  expect(broker.messages(topic)).toMatchObject([{ text: "order", key }]);
});

test("a name with a trailing slash shares the stored cursor, and overwrites it only if it has advanced", async () => {
  await using broker = await startBroker({ faults: ["cursor-is-stored-late"] });
  await broker.createTopic(topic);
  async function open(subscription: string) {
    await eventually(() => broker.topics()[0]?.servedBy.length, 1);
    const consumer = await subscriber({ topic, subscription, over: connection(broker.urls[0]) });
    return { consumer, stream: consumer.receive() };
  }
  for (const text of ["first", "second"]) {
    const { consumer, stream } = await open("billing");
    await broker.publish(topic, text);
    await consumer.ack(...(await stream.count(1)));
    if (text === "second") {
      await eventually((await open("billing/")).stream.texts, ["second"]);
    }
    await broker.moveTopic(topic, 0);
  }
  const { stream } = await open("billing");
  await broker.publish(topic, "third");
  await eventually(stream.texts, ["third"]);
});
