import { expect, test } from "vitest";
import { connect } from "../../src/entries/main.ts";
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
