import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// If the acknowledgement were retried against the dead broker for 30 s, close() would wait until its timeout, although
// the new owner has already redelivered the message.
test("close() does not wait for an ack that was sent to a dead broker", async () => {
  await using broker = await startBroker({ brokers: 2, failoverMs: 100 });
  const topic = "/default/lost-acknowledgement";
  await broker.createTopic(topic);
  const danube = connect({ brokers: broker.urls, onEvent() {} });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  broker.fault({ rpc: "Ack", delayMs: 60_000 });
  await broker.publish(topic, "0");
  for await (const _ of subscription.messages({ limit: 1 }));
  while (broker.calls("Ack") === 0) {
    await sleep(1);
  }
  const owner = broker.topics()[0]?.owner as number;
  await broker.kill(owner);
  await broker.acknowledged(topic, "s");
  const from = performance.now();
  await danube.close();
  expect(performance.now() - from).toBeLessThan(10_000);
});
