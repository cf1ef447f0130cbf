import { expect, test } from "vitest";
import { connect } from "../../src/entries/main.ts";
import { startBroker } from "../../src/entries/testing.ts";

test.each([[undefined], [[undefined]], [{ brokers: undefined }], [{ brokers: [undefined] }], ["undefined"]])(
  "connect(%j) asks for the variable",
  (given) => {
    expect(() => connect(given as never)).toThrow("environment variable");
  },
);

test("connect() takes a list, and an object without a schema is told the remedy", async () => {
  await using broker = await startBroker();
  await using danube = connect(broker.urls);
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await expect(send({ id: 1 } as never)).rejects.toThrow("JSON.stringify, or schema: json(");
});
