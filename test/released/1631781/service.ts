import { deepEqual, equal } from "node:assert/strict";
import { connect, json } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { startBroker } from "@danube-messaging/client/testing";
import { z } from "zod";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });

const schema = json("prices", { schema: z.object({ items: z.number().transform((items) => 5 * items) }) });
const topic = "/default/prices";
const prices = await danube.subscribe({ topic, subscription: "pricing", schema, create: { intent: "task_queue" } });
const serving = prices.run(async (message, { checkpoint }) => {
  if (!message.checkpoint) {
    await checkpoint({ total: message.payload.items });
    throw new Error("first attempt");
  }
  equal({ ...message }.payload.items, 10);
  await message.reply(message.checkpoint.json());
});
const requester = await danube.createRequester({ topic, schema });
deepEqual((await requester.request({ items: 2 }, { timeoutMs: 20_000, task: "quote" })).json(), { total: 10 });
await danube.cancel({ topics: [topic], task: "quote" });
equal(danube.health().live, true);
prices.stop({ timeoutMs: 1_000 });
deepEqual(await serving, { handled: 1, failed: 0, reason: "stopped" });

const fields = [
  { name: "id", type: "long" },
  { name: "data", type: "bytes" },
];
const events = avro<{ id: number; data: Uint8Array }>("events", {
  encoding: "container",
  schema: { type: "record", name: "Event", fields },
});
const { send } = await danube.createProducer({
  topic: "/default/events",
  schema: events,
  dispatch: "reliable",
  subscriptions: [{ name: "audit" }],
});
await send({ id: 7, data: Uint8Array.of(1) }, { ttlMs: 60_000 });
const audit = await danube.subscribe({ topic: "/default/events", subscription: "audit", schema: events });
const received: unknown[] = [];
await audit.run(({ payload }) => received.push([payload.id, ...payload.data]), { limit: 1 });
deepEqual(received, [[7, 1]]);

await danube.close();
await broker.close();
