import { expect, test } from "vitest";
import { z } from "zod";
import { json } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };

test("the errors for a string as the schema suggest text()", async () => {
  const { danube } = await createFixture();
  const schema = "string" as never;
  await expect(danube.createProducer({ topic, schema })).rejects.toThrow("text(subject)");
  await expect(danube.subscribe({ ...billing, schema })).rejects.toThrow("text(subject)");
});

test("the errors for a bare Zod schema suggest json()", async () => {
  const { broker, danube } = await createFixture();
  const schema = z.object({ id: z.string() }) as never;
  await expect(danube.createProducer({ topic, schema })).rejects.toThrow("json(subject, { schema })");
  const orders = await danube.subscribe({ ...billing, schema, create: { dispatch: "reliable" } });
  await broker.publish(topic, '{"id":"o-1"}');
  const { value: message } = await orders.messages().next();
  expect(() => message?.payload).toThrow("json(subject, { schema })");
});

test("the errors for an admin port as the broker suggest the client port", async () => {
  const { broker, client } = await createFixture();
  for (const rpc of ["TopicLookup", "TopicPartitions", "HealthCheck", "CloseConsumer"] as const) {
    broker.fault({ rpc, code: 12, message: "", times: Number.POSITIVE_INFINITY });
  }
  const danube = client();
  const results = await Promise.allSettled([
    danube.ready(),
    danube.subscribe(billing),
    danube.createProducer({ topic }),
    danube.createProducer({ topic, partitions: 3, schema: json("orders-value"), subscriptions: [{ name: "billing" }] }),
  ]);
  const reason = { code: "UNSUPPORTED", message: expect.stringContaining("use the broker's client port") };
  expect(results).toMatchObject(Array(4).fill({ reason }));
});
