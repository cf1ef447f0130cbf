import { deepEqual, equal, ok } from "node:assert/strict";
import { connect, DanubeError, type DanubeEvent, isDanubeError, json, reliable, text } from "@danube-messaging/client";
import { openReader, startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ brokers: 3, failoverMs: 100 });
const events: DanubeEvent["type"][] = [];
const danube = connect({ brokers: broker.urls, backoff: { maxMs: 100 }, onEvent: ({ type }) => events.push(type) });
await danube.ready();

const schema = json<{ id: number }>("orders", { schema: { type: "object", required: ["id"] } });
const orders = await danube.createProducer({ topic: "/default/orders", name: "shop", schema, dispatch: reliable() });
const reader = await openReader({ brokers: broker.urls }, "/default/orders");
const { topic, producer, sequence } = await orders.send({ id: 1 }, { key: "a", attributes: { source: "web" } });
deepEqual([topic, producer, sequence], ["/default/orders", "shop", 1n]);
equal((await reader.take(1))[0]?.text, '{"id":1}');
reader.close();

const rejected: unknown = await orders.send({} as { id: number }).catch((error: unknown) => error);
ok(rejected instanceof DanubeError && isDanubeError(rejected));
deepEqual([rejected.code, rejected.retryable], ["SCHEMA_REJECTED", false]);
equal((await danube.schemas.latest("orders")).version, 1);

await broker.kill(broker.topics()[0]?.owner ?? 0);
await orders.send({ id: 2 });
ok(events.includes("recovered"));

const lines = await danube.createProducer({ topic: "/default/lines", schema: text("lines"), partitions: 2 });
const writer = lines.writable().getWriter();
await writer.write("one");
await writer.write("two");
await writer.close();
deepEqual(
  [0, 1].map((i) => broker.messages(`/default/lines-part-${i}`).length),
  [1, 1],
);

await danube.close({ timeoutMs: 1_000 });
equal(danube.status().state, "closed");
await broker.close();
