import { deepEqual, equal } from "node:assert/strict";
import { connect, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { type BrokerFault, startBroker } from "@danube-messaging/client/testing";

const faults: BrokerFault[] = ["unload-skips-similar-names"];
const broker = await startBroker({ generation: "0.15", brokers: 3, faults });
const danube = connect(broker.urls);
const admin = connectAdmin(broker.adminUrl);

// Unloading a broker reports the topic that a similar name has kept in place.
const topic = "/default/orders";
for (const [name, index] of Object.entries({ [topic]: 1, [`${topic}-archive`]: 0 })) {
  await broker.createTopic(name);
  await broker.moveTopic(name, index);
}
equal((await admin.brokers.unload("1")).failed.length, 1);
await admin.brokers.activate("1");

// Consumers call the `decode` of a schema that wraps a built-in one.
const schema = json<{ id: number }>("orders-value", { schema: { type: "object", required: ["id"] } });
const wrapper = { ...schema, decode: (bytes: Uint8Array) => ({ id: 100 + Number(schema.decode?.(bytes).id) }) };
const producer = await danube.createProducer({ topic: "/default/invoices", schema, dispatch: "reliable" });
const billing = await danube.subscribe({ topic: producer.topic, subscription: "billing", schema: wrapper });
await producer.send({ id: 1 });
const ids: number[] = [];
await billing.run(({ payload }) => ids.push(payload.id), { limit: 1 });
deepEqual(ids, [101]);

await danube.close();
await admin.close();
await broker.close();
