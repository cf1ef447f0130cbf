import { connect, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";
import { messagesOf, save, versionsOf } from "../../record.mjs";

const broker = await startBroker();
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);

{
  const topic = "/default/payments";
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", deduplicate: true });
  const ids = [];
  const payments = await danube.subscribe({ topic, subscription: "billing" });
  broker.fault({ rpc: "SendMessage", drop: "response" });
  await send("retried");
  await send("sent once");
  await payments.run(({ id }) => ids.push(id), { limit: 2 });
  save("deduplicate.json", { ids, messages: messagesOf(broker, topic) });
}

{
  const [topic, deadLetter] = ["/default/orders", "/default/failed"];
  const schema = json("orders", { schema: { type: "object" } });
  const { send } = await danube.createProducer({ topic, schema, dispatch: "reliable", partitions: 2, route: () => 1 });
  const orders = await danube.subscribe({ topic, subscription: "billing", schema, deadLetter });
  await send({ id: 1 });
  await send({ id: 2 }, { key: "ada", attributes: { source: "web" } });
  const handle = ({ payload }) => payload.id === 1 || Promise.reject(new Error("no database"));
  await orders.run(handle, { retries: 1, limit: 2 });
  save("dead-letters.json", {
    schemas: await versionsOf(danube, "orders"),
    subscriptions: await admin.subscriptions.list(deadLetter),
    messages: messagesOf(broker, deadLetter),
  });
}

await Promise.all([danube.close(), admin.close()]);
await broker.close();
