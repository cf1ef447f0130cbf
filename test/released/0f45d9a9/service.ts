import { deepEqual, equal, ok } from "node:assert/strict";
import { connect, json, lazyProducer, type SubscribeOptions } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";
import { z } from "zod";

const broker = await startBroker({ generation: "0.19", brokers: 3 });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);
const dispatch = "reliable";
const warnings = () => danube.status().warnings.map(({ code }) => code);

async function receive(options: SubscribeOptions, limit: number): Promise<string[]> {
  const received: string[] = [];
  await (await danube.subscribe(options)).run(({ text }) => received.push(text()), { limit });
  return received.sort();
}

// Closing the client delivers the first messages of a lazy producer, whose topic does not exist yet.
{
  const topic = "/default/orders";
  const script = connect({ brokers: broker.urls });
  const { send } = lazyProducer(script, { topic, dispatch, partitions: 2, subscriptions: [{ name: "billing" }] });
  await Promise.all([send("a"), send("b"), script.close()]);
  deepEqual(await receive({ topic, subscription: "billing" }, 2), ["a", "b"]);
}

// The admin client grows a topic if it is given a higher partition count.
{
  const topic = "/default/clicks";
  await admin.topics.create(topic, { dispatch, partitions: 2 });
  await admin.topics.create(topic, { dispatch, partitions: 3 });
  equal((await danube.createProducer({ topic, subscriptions: [] })).partitions, 3);
}

// A key-shared consumer warns if its subscription has another type.
{
  const topic = "/default/visits";
  const { send } = await danube.createProducer({ topic, dispatch, subscriptions: [{ name: "eu", type: "shared" }] });
  await send("visit", { key: "us-1" });
  deepEqual(await receive({ topic, subscription: "eu", type: "key-shared", keys: ["eu-*"] }, 1), ["visit"]);
  ok(warnings().includes("NOT_KEY_SHARED"));
}

// An enforcing topic accepts the IPv6 addresses that Zod accepts.
{
  const topic = "/default/hosts";
  const schema = json("hosts", { schema: z.object({ address: z.ipv6() }) });
  const { send } = await danube.createProducer({ topic, schema });
  await danube.schemas.configureTopic(topic, { subject: "hosts", policy: "enforce", payloadValidation: true });
  await send({ address: "::ffff:192.0.2.1" });
  equal(broker.messages(topic)[0]?.text, '{"address":"::ffff:192.0.2.1"}');
}

await danube.close();
await admin.close();
await broker.close();
