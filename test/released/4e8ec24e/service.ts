import { deepEqual, equal } from "node:assert/strict";
import { connect } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19", brokers: 3, faults: ["overlapping-creations-assign-twice"] });
const connectReplica = () => connect({ brokers: broker.urls, onEvent() {} });
const danube = connectReplica();
const admin = connectAdmin(broker.adminUrl);
const dispatch = "reliable";
const subscriptions = [{ name: "billing" }];

async function receive(topic: string, limit: number): Promise<string[]> {
  const received: string[] = [];
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  await billing.run(({ text }) => received.push(text()), { limit });
  return received.sort();
}

// Replicas that create a topic concurrently lose no messages.
{
  const topic = "/default/orders";
  await Promise.all(
    ["a", "b", "c"].map(async (text) => {
      const replica = connectReplica();
      const { send } = await replica.createProducer({ topic, dispatch, subscriptions });
      await send(text);
      await replica.close();
    }),
  );
  deepEqual(await receive(topic, 3), ["a", "b", "c"]);
}

// The admin client extends subscriptions to the partitions that it adds, and deletes a topic that has a consumer.
{
  const topic = "/default/clicks";
  await (await danube.createProducer({ topic, dispatch, partitions: 2, subscriptions })).close();
  await admin.topics.create(topic, { dispatch, partitions: 3 });
  await broker.publish(`${topic}-part-2`, "click");
  deepEqual(await receive(topic, 1), ["click"]);
  await danube.subscribe({ topic, subscription: "audit" });
  equal(await admin.topics.delete(topic), true);
}

await danube.close();
await admin.close();
await broker.close();
