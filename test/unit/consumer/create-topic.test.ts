import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { cacheIn, connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

test("subscribe() recreates a deleted topic that is still in the producer cache", async () => {
  await using broker = await startBroker();
  await using admin = connectAdmin(broker.adminUrl);
  const stored = new Map<string, string>();
  const cache = cacheIn({ get: (key) => stored.get(key), put: (key, value) => stored.set(key, value) });
  await using danube = connect({ brokers: broker.urls, cache, createTimeoutMs: 5_000 });
  const topic = "/default/cached";
  await danube.createProducer({ topic, dispatch: "reliable" });
  await expect.poll(() => stored.size).toBe(1);
  await admin.topics.delete(topic);

  const subscription = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  expect(subscription.status().ready).toBe(true);
});
