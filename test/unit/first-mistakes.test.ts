import { expect, test } from "vitest";
import { connect } from "../../src/entries/main.ts";
import { startBroker } from "../../src/entries/testing.ts";

test.each([[undefined], [[undefined]], [{ brokers: undefined }], [{ brokers: [undefined] }], ["undefined"]])(
  "connect(%j) hints at an unset environment variable",
  (given) => {
    expect(() => connect(given as never)).toThrow("environment variable");
  },
);

test("connect() accepts a URL list, and send() suggests a fix when passed an object without a schema", async () => {
  await using broker = await startBroker();
  await using danube = connect(broker.urls);
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await expect(send({ id: 1 } as never)).rejects.toThrow("JSON.stringify() or set schema: json(");
});
