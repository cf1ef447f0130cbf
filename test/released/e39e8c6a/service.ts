import { deepEqual, equal, rejects } from "node:assert/strict";
import { cacheIn, connect, type DanubeEvent, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19" });
const warnings: string[] = [];
const onEvent = (event: DanubeEvent) => void (event.type === "warning" && warnings.push(event.code));
const danube = connect({ brokers: broker.urls, onEvent });
const admin = connectAdmin(broker.adminUrl);

// Bytes in JSON cause a warning, and are still sent.
{
  const topic = "/default/uploads";
  const { send } = await danube.createProducer({
    topic,
    schema: json("uploads-value", { schema: { type: "object" } }),
  });
  await send({ data: new Uint8Array([1, 2]) });
  equal(broker.messages(topic)[0]?.text, '{"data":{"0":1,"1":2}}');
  deepEqual(warnings.splice(0), ["BYTES_IN_JSON"]);
}

// A producer creates a subscription that has only a failure policy, and a replay gives a message a new ID.
{
  const [topic, subscription, deadLetterTopic] = ["/default/orders", "team/billing", "/default/rejected"];
  await admin.topics.create(topic, { dispatch: "reliable" });
  await admin.subscriptions.setFailurePolicy(topic, subscription, { ackTimeoutMs: 600_000 });
  const { send } = await danube.createProducer({ topic, admin, subscriptions: [{ name: subscription }] });
  await send("order");

  const ids = new Set<string>();
  const billing = await danube.subscribe({ topic, subscription, deadLetter: deadLetterTopic });
  await billing.run(({ id }) => ids.add(id) && Promise.reject(new Error("declined")), { limit: 1, retries: 0 });
  await admin.subscriptions.replayDeadLetters(topic, subscription, { deadLetterTopic });
  await billing.run(({ id }) => ids.add(id), { limit: 1 });
  equal(ids.size, 2);
}

// After a send without a response, the next client of a cache registers again.
{
  const entries = new Map<string, string>();
  const cache = cacheIn({ get: (key) => entries.get(key), put: (key, value) => entries.set(key, value) });
  async function publish(timeoutMs: number): Promise<void> {
    const client = connect({ brokers: broker.urls, cache, onEvent });
    const { send } = await client.createProducer({ topic: "/default/clicks" });
    await send("click", { timeoutMs }).finally(() => client.close());
  }
  broker.fault({ rpc: "SendMessage", delayMs: 2_000 });
  await rejects(publish(500), { code: "TIMEOUT" });
  const registrations = broker.calls("CreateProducer");
  await publish(30_000);
  equal(broker.calls("CreateProducer") > registrations, true);
}

await danube.close();
await admin.close();
await broker.close();
