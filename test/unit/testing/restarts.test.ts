import { expect, test } from "vitest";
import { connect, type Danube } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

/** Creates the topic with one message that subscription "s" has not consumed. Returns the topic's owner. */
async function publishUnread(broker: EmbeddedBroker, danube: Danube, topic: string): Promise<number> {
  await broker.createTopic(topic);
  const before = await danube.subscribe({ topic, subscription: "s" });
  await broker.publish(topic, "here");
  await before.close();
  return broker.topics()[0]?.owner as number;
}

test("keeps messages if the topic is unloaded while the topic owner restarts", async () => {
  await using broker = await startBroker({ brokers: 2 });
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  const topic = "/default/meanwhile";
  const owner = await publishUnread(broker, danube, topic);
  await broker.kill(owner);
  const unloaded = broker.unloadTopic(topic);
  await broker.restart(owner);
  await unloaded;
  await expect.poll(() => broker.topics()).toMatchObject([{ owner: 1 - owner, servedBy: [1 - owner] }]);
  const after = await danube.subscribe({ topic, subscription: "s" });
  for await (const { text } of after.messages({ limit: 1, forMs: 5_000 })) {
    expect(text()).toBe("here");
  }
  expect(after.status().handled).toBe(1);
});

test("a standalone broker serves its topics and messages after a restart", async () => {
  await using broker = await startBroker({ faults: "0.23" });
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  const topic = "/default/standalone";
  await publishUnread(broker, danube, topic);
  await broker.restart(0);
  expect(broker.topics()).toMatchObject([{ topic, servedBy: [0] }]);
  const after = await danube.subscribe({ topic, subscription: "s" });
  for await (const { text } of after.messages({ limit: 1, forMs: 5_000 })) {
    expect(text()).toBe("here");
  }
  expect(after.status().handled).toBe(1);
});
