import { deepEqual, equal } from "node:assert/strict";
import { connect } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);

// A dead letter has the ID of its message, and a replay that passes it as the `deduplicationId` keeps it.
{
  const [topic, subscription, deadLetter] = ["/default/orders", "billing", "/default/rejected"];
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: subscription }] });
  await send("order");

  const ids: string[] = [];
  const billing = await danube.subscribe({ topic, subscription, deadLetter });
  await billing.run(({ id }) => ids.push(id) && Promise.reject(new Error("declined")), { limit: 1, retries: 0 });
  const letters = await danube.subscribe({ topic: deadLetter, subscription: "dead-letters" });
  await letters.run(({ text, deadLetter }) => send(text(), { deduplicationId: deadLetter?.id }), { limit: 1 });
  await billing.run(({ id }) => ids.push(id), { limit: 1 });
  equal(ids.length, 2);
  equal(ids[1], ids[0]);
  deepEqual(await admin.subscriptions.list(deadLetter), ["dead-letters"]);
}

await danube.close();
await admin.close();
await broker.close();
