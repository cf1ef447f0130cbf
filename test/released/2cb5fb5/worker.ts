import { deepEqual, equal } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json, type Message } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";
import { z } from "zod";

const broker = await startBroker();
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);
const topic = "/default/orders";
equal(await admin.topics.create(topic, { dispatch: "reliable" }), true);

const schema = json<{ id: string }>("orders", { schema: z.toJSONSchema(z.object({ id: z.string() })) });
const dead: string[] = [];
const deadLetter = (message: Message<{ id: string }>) => void dead.push(message.text());
const orders = await danube.subscribe({ topic, subscription: "billing", schema, deadLetter });
deepEqual(await admin.subscriptions.list(topic), ["billing"]);

const { send } = await danube.createProducer({ topic, schema, deduplicate: true });
await send({ id: "a" });
await broker.publish(topic, "not JSON");
await broker.publish(topic, '{"id":"b","note":"from a newer producer"}');

const log: object[] = [];
const received: unknown[] = [];
async function handle(message: Message<{ id: string }>): Promise<void> {
  log.push({ ...message });
  received.push(message.payload);
  if (message.payload.id === "b") {
    await sleep(700);
    orders.stop();
  }
}
while ((await orders.run(handle, { forMs: 500 })).reason !== "stopped") {}

equal(log.length, 3);
deepEqual(received, [{ id: "a" }, { id: "b", note: "from a newer producer" }]);
deepEqual(dead, ["not JSON"]);
await broker.acknowledged(topic, "billing");
await danube.close();
await admin.close();
await broker.close();
