import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import type { Step } from "./flusher.ts";
import { startWorker } from "./workerd.ts";

test("preserves message order for 300 concurrent requests during a broker restart", async () => {
  const [worker, broker] = await Promise.all([startWorker("flusher.ts"), startBroker()]);
  onTestFinished(async () => void (await Promise.all([worker.close(), broker.close()])));
  const request = (step: Step) => worker.request(step);
  await broker.createTopic("/default/orders");
  await request({ create: broker.urls[0] as string });
  await broker.kill(0);

  const names = Array.from({ length: 300 }, (_, i) => `order-${i}`);
  const outcomes = Promise.all(names.map((send) => request({ send })));
  await expect.poll(() => request({ count: true }), { timeout: 50_000 }).toBe(names.length);
  await request({ release: true });
  await broker.restart(0);

  expect(new Set(await outcomes)).toEqual(new Set(["acknowledged"]));
  const stored = [...new Set(broker.messages("/default/orders").map(({ text }) => text))];
  for (const name of names) {
    expect(stored.filter((text) => text.startsWith(`${name} `))).toEqual([`${name} first`, `${name} second`]);
  }
});
