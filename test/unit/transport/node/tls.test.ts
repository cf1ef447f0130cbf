import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect } from "../../../../src/entries/main.ts";
import { startBroker } from "../../../../src/entries/testing.ts";
import { pem } from "../../../support/pem.ts";

test("concurrent sends over TLS do not cause reconnects or duplicates", { tags: "slow" }, async () => {
  const topic = "/default/orders";
  await using broker = await startBroker({ tls: { cert: pem("server.pem"), key: pem("server.key") } });
  await using danube = connect({ brokers: broker.urls, transport: "node", tls: { ca: pem("ca.pem") }, onEvent() {} });
  const { send } = await danube.createProducer({ topic, order: "none" });
  async function publish(_: unknown, sender: number): Promise<void> {
    for (let i = 0; i < 10; i++) {
      await send("order");
      await sleep((sender * i) % 20);
    }
  }
  await Promise.all(Array.from({ length: 50 }, publish));
  expect(danube.status().events.filter(({ type }) => type === "disconnected")).toEqual([]);
  expect(broker.messages(topic)).toHaveLength(500);
});
