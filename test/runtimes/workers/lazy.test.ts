import { connect } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { texts } from "../../support/helpers.ts";
import type { Step } from "./lazy-publisher.ts";
import { startWorker } from "./workerd.ts";

test("a lazy producer at module scope serves every request, even after one that abandoned its creation", async () => {
  await using broker = await startBroker();
  await broker.createTopic("/default/orders", { partitions: 2 });
  const worker = await startWorker("lazy-publisher.ts", { bindings: { DANUBE_URL: broker.urls[0] as string } });
  onTestFinished(() => worker.close());
  const request = (step: Step) => worker.request<number[]>(step);

  await request({ texts: ["abandoned"], abandons: true });
  const stored = () => [0, 1].map((partition) => broker.messages(`/default/orders-part-${partition}`).length);
  // The setup and the first send outlast their request.
  await expect.poll(() => stored().toSorted()).toEqual([0, 1]);
  const concurrent = await Promise.all(["a", "b", "c"].map((name) => request({ texts: [`${name} 1`, `${name} 2`] })));
  expect(concurrent.flat().toSorted()).toEqual([0, 0, 0, 1, 1, 1]);

  const setupCalls = () => broker.calls("CreateProducer") + broker.calls("TopicLookup");
  const before = setupCalls();
  const laterResults = [...(await request({ texts: ["d"] })), ...(await request({ texts: ["e"] }))];
  expect(laterResults.toSorted()).toEqual([0, 1]);
  expect(setupCalls()).toBe(before);
  expect(stored().toSorted()).toEqual([4, 5]);
});

test.each(["lazy", "shared"] as const)(
  "concurrent requests restore the deleted topic of a %s producer",
  async (kind) => {
    const topic = "/default/orders";
    await using broker = await startBroker({ brokers: 3 });
    await using admin = connectAdmin(broker.adminUrl);
    const worker = await startWorker("subscribing-publisher.ts", { bindings: { DANUBE_URL: broker.urls.join() } });
    onTestFinished(() => worker.close());

    await worker.request({ kind, text: "before" });
    await admin.topics.delete(topic);
    // This request ends while it waits to restore the topic.
    await worker.request({ kind, text: "abandoned", abandonsAfterMs: 100 });
    await Promise.all(["a", "b", "c"].map((text) => worker.request({ kind, text })));

    await using danube = connect({ brokers: broker.urls });
    expect(broker.topics()).toHaveLength(3);
    expect((await texts(await danube.subscribe({ topic, subscription: "billing" }), 4)).sort()).toEqual([
      "a",
      "abandoned",
      "b",
      "c",
    ]);
  },
);

test("a setup outlasts the request that has loaded the client", async () => {
  await using broker = await startBroker({ brokers: 3 });
  await using admin = connectAdmin(broker.adminUrl);
  const worker = await startWorker("lazy-route.ts");
  onTestFinished(() => worker.close());
  await worker.request(broker.urls);
  await expect.poll(() => admin.subscriptions.list("/default/orders"), { timeout: 10_000 }).toEqual(["billing"]);
});
