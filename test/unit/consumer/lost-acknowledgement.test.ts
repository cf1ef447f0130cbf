import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// The acknowledgement was sent to the broker that died again and again for 30 s, although the message had come again from the new one: close() waited for
// that until its time was over.
test("an acknowledgement that a dead broker did not answer holds nobody up once another broker serves the topic", async () => {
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
