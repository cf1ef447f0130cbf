import { deepEqual, equal, rejects } from "node:assert/strict";
import { connect, json, lazyProducer, type RegisterSchemaOptions, registerSchema } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.15", brokers: 3 });
const warnings: string[] = [];
const danube = connect({
  brokers: broker.urls,
  onEvent: (event) => event.type === "warning" && warnings.push(event.code),
});
const admin = connectAdmin(broker.adminUrl);

// A deployment job accepts an optional field and a rollback, and refuses a required field.
const release = (properties: object, required: string[]) =>
  json<{ id: string }>("orders-value", {
    schema: { type: "object", properties: { id: { $ref: "#/$defs/id" }, ...properties }, required, $defs },
    validate: true,
    register: false,
  });
const $defs = { id: { type: "string", minLength: 1 } };
const note = { note: { type: "string" } };
const options: RegisterSchemaOptions = { strict: true };
const schema = release(note, ["id"]);
equal((await registerSchema(danube, release({}, ["id"]), options)).version, 1);
equal((await registerSchema(danube, schema, options)).version, 2);
equal((await registerSchema(danube, release({}, ["id"]), options)).version, 1);
await rejects(registerSchema(danube, release(note, ["id", "note"]), options), { code: "SCHEMA_INCOMPATIBLE" });

// A service validates its messages, and keeps working when an operator unloads its topic.
const topic = "/default/orders";
await admin.topics.create(topic, { dispatch: "reliable", partitions: 2 });
await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 600_000 });
const billing = await danube.subscribe({ topic, subscription: "billing", schema });
const orders = lazyProducer(danube, { topic, schema, create: false });
await rejects(orders.send({ id: "" }), { code: "SCHEMA_REJECTED" });

const ids = new Set<string>();
async function sendAndReceive(id: string): Promise<void> {
  await orders.send({ id });
  for await (const message of billing.messages()) {
    ids.add(message.payload.id);
    message.ack();
    if (ids.has(id)) {
      break;
    }
  }
}
await sendAndReceive("o-1");
await broker.acknowledged(topic, "billing");
await admin.topics.unload(topic);
await sendAndReceive("o-2");
deepEqual([...ids], ["o-1", "o-2"]);
deepEqual(warnings, []);

await danube.close();
await admin.close();
await broker.close();
