import { deepEqual, equal } from "node:assert/strict";
import { connect, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19", brokers: 3 });
const warnings: string[] = [];
const danube = connect({
  brokers: broker.urls,
  onEvent: (event) => void (event.type === "warning" && warnings.push(event.code)),
});
const admin = connectAdmin(broker.adminUrl);

// A producer per request, on topics with similar names. Each topic deduplicates its own IDs.
const schema = json<{ id: number }>("orders-value");
const subscription = "billing";
for (const topic of ["/default/orders", "/default/orders-archive"]) {
  for (const id of [1, 1, 2]) {
    const { send, close } = await danube.createProducer({ topic, schema, subscriptions: [{ name: subscription }] });
    await send({ id }, { deduplicationId: `order-${id}` });
    await close();
  }
  const ids: number[] = [];
  const billing = await danube.subscribe({ topic, subscription, schema });
  await billing.run(({ payload }) => ids.push(payload.id), { limit: 2 });
  deepEqual(ids, [1, 2]);
  equal(await admin.subscriptions.exists(topic, subscription), true);
}
deepEqual(warnings, []);

await danube.close();
await admin.close();
await broker.close();
