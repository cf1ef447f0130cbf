import { deepEqual, equal, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json, type LazyProducer, lazyProducer } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { type SuspendableBroker, startBroker } from "@danube-messaging/client/testing";
import { z } from "zod";

const broker: SuspendableBroker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const dispatch = "reliable";
const texts = (topic: string) => broker.messages(topic).map(({ text }) => text);

// The first send of a lazy producer creates the topic and its subscriptions. Waiting sends keep their order.
{
  const topic = "/default/orders";
  const orders = lazyProducer(danube, {
    topic,
    dispatch,
    subscriptions: [{ name: "billing", type: "exclusive" }, { name: "mail" }],
    failoverHoldMs: 0,
  });
  await sleep(50);
  deepEqual(broker.topics(), []);
  const { send } = orders;
  await Promise.all([send("a", { key: "ada" }), send(Uint8Array.of(98).buffer), send(Uint8Array.of(99))]);
  for (const options of [{ subscription: "billing", type: "exclusive" }, { subscription: "mail" }] as const) {
    const received: string[] = [];
    await (await danube.subscribe({ topic, ...options })).run(({ text }) => received.push(text()), { limit: 3 });
    deepEqual(received, ["a", "b", "c"]);
  }
  await orders.close({ timeoutMs: 1_000 });
  await rejects(send("d"), { code: "CLOSED" });
}

// If the creation fails, ready() resolves, sends reject, and the next send tries again.
{
  const topic = "/default/visits";
  const schema = json<{ page: number }>("visits", { register: false });
  const visits: LazyProducer<{ page: number }> = lazyProducer(danube, { topic, schema, subscriptions: [] });
  await visits.ready();
  await rejects(visits.send({ page: 0 }), { code: "SCHEMA_NOT_FOUND", outcome: "not-sent" });
  await danube.schemas.register("visits", { type: "json_schema", definition: {} });

  // The payload is captured at the call.
  const visit = { page: 1 };
  const sending = visits.send(visit);
  visit.page = 2;
  await visits.flush();
  deepEqual(texts(topic), ['{"page":1}']);
  await sending;
}

// A suspended broker does not respond until it is resumed.
{
  const topic = "/default/clicks";
  const { send } = await danube.createProducer({ topic, dispatch });
  broker.suspend(0);
  const sending = send("click");
  equal(await Promise.race([sending, sleep(200, "pending")]), "pending");
  broker.resume(0);
  await sending;
  deepEqual(texts(topic), ["click"]);
}

// With decimals: "string", every Avro encoding decodes a decimal to an exact string.
for (const encoding of ["datum", "container", "json", "plain-json"] as const) {
  const topic = `/default/payments-${encoding}`;
  const fields = [{ name: "amount", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } }];
  const schema = avro<{ amount: string }>("payments", {
    schema: { type: "record", name: "Payment", fields },
    encoding,
    decimals: "string",
  });
  const { send } = await danube.createProducer({ topic, dispatch, schema });
  const payments = await danube.subscribe({ topic, subscription: "s", schema });
  await send({ amount: "-12.3" });
  const received: string[] = [];
  await payments.run(({ payload }) => received.push(payload.amount), { limit: 1 });
  deepEqual(received, ["-12.30"]);
}

// An enforcing topic accepts the values that a Standard Schema accepts.
{
  const topic = "/default/prices";
  const Price = z.object({ currency: z.string().regex(/^[a-z]{3}$/i), cents: z.coerce.number() });
  const { send } = await danube.createProducer({ topic, schema: json("prices", { schema: Price }) });
  await danube.schemas.configureTopic(topic, { subject: "prices", policy: "enforce", payloadValidation: true });
  await send({ currency: "EUR", cents: "12" });
  deepEqual(texts(topic), ['{"currency":"EUR","cents":"12"}']);
}

await danube.close();
await broker.close();
