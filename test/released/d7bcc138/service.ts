import { deepEqual, equal, rejects } from "node:assert/strict";
import { connect, json } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.15" });
const methods: string[] = [];
const danube = connect({
  brokers: broker.urls,
  interceptors: [
    (next) => (request) => {
      methods.push(request.method.name);
      return next(request);
    },
  ],
});

// A JSON Schema validates the JSON form of a value, and an invalid value reaches no interceptor.
const topic = "/default/orders";
const schema = json<{ id: number; at?: Date | undefined }>("orders-value", {
  schema: { type: "object", properties: { id: { type: "number" }, at: { type: "string" } } },
});
const orders = await danube.createProducer({
  topic,
  schema,
  dispatch: "reliable",
  subscriptions: [{ name: "billing" }],
});
await orders.send({ id: 1, at: new Date(0) });
await orders.send({ id: 2, at: undefined });
await rejects(orders.send({ id: Number.NaN }));
deepEqual(
  broker.messages(topic).map(({ text }) => text),
  ['{"id":1,"at":"1970-01-01T00:00:00.000Z"}', '{"id":2}'],
);
equal(methods.filter((name) => name === "SendMessage").length, 2);

// A run that its signal has ended leaves the remaining messages to the next run.
const billing = await danube.subscribe({ topic, subscription: "billing", schema });
const ids: number[] = [];
while (ids.length < 2) {
  const stopping = new AbortController();
  await billing.run(
    ({ payload }) => {
      ids.push(payload.id);
      stopping.abort();
    },
    { signal: stopping.signal, concurrency: 1 },
  );
}
deepEqual(ids, [1, 2]);

await danube.close();
await broker.close();
