// Run directly by each runtime, without vitest. Imports the package by name, and must exit by itself. Prints one line
// of JSON for smoke.test.ts.
import { connect, json } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const topic = "/default/smoke";
const broker = await startBroker({ brokers: 3, failoverMs: 200 });
const danube = connect({ brokers: broker.urls, onEvent: () => {} });
await danube.ready();

const orders = {
  topic: "/default/orders",
  schema: json<{ id: number }>("orders-value", { schema: { type: "object" } }),
};
const { send } = await danube.createProducer({ ...orders, partitions: 3, dispatch: "reliable" });
const subscription = await danube.subscribe({ ...orders, subscription: "billing" });
await Promise.all([1, 2, 3].map((id) => send({ id })));
const orderIds: number[] = [];
for await (const { payload } of subscription) {
  orderIds.push(payload.id);
  if (orderIds.length === 3) {
    break;
  }
}
await subscription.close();

const producer = await danube.createProducer({ topic, dispatch: "reliable" });
await producer.send("one");
await broker.kill(broker.topics().find((state) => state.topic === topic)?.owner ?? 0);
await producer.send("two");
const texts = broker.messages(topic).map(({ text }) => text);
await producer.close();
await danube.close();
await broker.close();
console.log(
  JSON.stringify({ resolved: import.meta.resolve("@danube-messaging/client"), texts, orderIds: orderIds.sort() }),
);
