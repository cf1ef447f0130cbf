// The mistakes of a first program get an error that shows the right form.

import { type } from "arktype";
import { expect, test } from "vitest";
import { z } from "zod";
import { MsgIDSchema } from "../../gen/danube/danube_api_pb.ts";
import { avro } from "../../src/entries/avro.ts";
import { connect, json, text } from "../../src/entries/main.ts";
import { protobuf } from "../../src/entries/protobuf.ts";
import { startBroker } from "../../src/entries/testing.ts";

test.each([[undefined], [[undefined]], [{ brokers: undefined }], [{ brokers: [undefined] }], ["undefined"]])(
  "connect(%j) suggests checking for an unset environment variable",
  (input) => {
    expect(() => connect(input as never)).toThrow("environment variable");
  },
);

test("send() suggests a fix if the payload is an object and the producer has no schema", async () => {
  await using broker = await startBroker();
  await using danube = connect(broker.urls);
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await expect(send({ id: 1 } as never)).rejects.toThrow("JSON.stringify() or set schema: json(");
});

const Order = z.object({ id: z.string() });

test("a subscription that is only a name", async () => {
  await using danube = connect("http://127.0.0.1:1");
  await expect(danube.createProducer({ topic: "/default/a", subscriptions: ["mail"] as never })).rejects.toThrow(
    '"subscriptions[0]" must be an object; write { name: "mail" }',
  );
});

test.each([
  ["a Zod schema", () => json(Order as never), 'json("orders-value", { schema })'],
  ["an ArkType schema", () => json(type("string") as never), 'json("orders-value", { schema })'],
  ["the options", () => json({ schema: Order } as never), 'json("orders-value", { schema })'],
  ["an Avro schema", () => Reflect.apply(avro, undefined, [{ type: "int" }]), 'avro("orders-value", { schema })'],
  ["a message", () => Reflect.apply(protobuf, undefined, [MsgIDSchema]), 'protobuf("orders-value", OrderSchema)'],
])("%s in place of the subject", (_, call, example) => {
  expect(call).toThrow(`"subject" must be a string that names the schema, as in ${example}`);
});

test("a second subject on one topic", async () => {
  await using broker = await startBroker();
  await using danube = connect({ brokers: broker.urls });
  await danube.createProducer({ topic: "/default/orders", schema: text("placed") });
  await expect(danube.createProducer({ topic: "/default/orders", schema: text("paid") })).rejects.toMatchObject({
    code: "SCHEMA_MISMATCH",
    message: expect.stringMatching(
      /subject .placed., not .paid.; a topic has one subject, .* union .*, or use another topic$/,
    ),
  });
});
