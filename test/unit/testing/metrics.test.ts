import { expect, test } from "vitest";
import { startBroker } from "../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../src/testing/types.ts";

// The values are tested in test/simulation/broker/metrics.test.ts.

test("serves metrics to an HTTP client, without a token", async () => {
  await using broker = await startBroker({ metrics: true, tokens: ["secret"] });
  await broker.createTopic("/default/orders");
  await broker.publish("/default/orders", "order");
  const response = await fetch(String(broker.metricsUrls[0]));
  expect(response.headers.get("content-type")).toBe("text/plain");
  expect(await response.text()).toContain('danube_topic_messages_in_total{broker="0",topic="/default/orders"} 1\n');
});

test("rejects if the metrics port is in use, and frees it on close", async () => {
  const first = await startBroker({ metrics: true });
  const metrics = { port: Number(new URL(String(first.metricsUrls[0])).port) };
  await using _keepsPortsClaimed = await startBroker();
  await expect(startBroker({ metrics })).rejects.toThrow("EADDRINUSE");
  await first.close();
  await using second = await startBroker({ metrics });
  expect(second.metricsUrls).toEqual(first.metricsUrls);
});

test.each([
  [{ metrics: 9_040 }, /"metrics"/],
  [{ metrics: { url: "" } }, /"url"/],
  [{ metrics: { port: 70_000 } }, /metrics\.port/],
])("rejects the options %j", async (options, message) => {
  await expect(startBroker(options as BrokerOptions)).rejects.toThrow(message);
});
