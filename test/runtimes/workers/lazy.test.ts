import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import type { Step } from "./lazy-publisher.ts";
import { startWorker } from "./workerd.ts";

test("a lazy producer at module scope serves every request, even after one that abandoned its creation", async () => {
  await using broker = await startBroker({ generation: "0.19" });
  await broker.createTopic("/default/orders", { partitions: 2 });
  const worker = await startWorker("lazy-publisher.ts", { bindings: { DANUBE_URL: broker.urls[0] as string } });
  onTestFinished(() => worker.close());
  const request = (step: Step) => worker.request<number[]>(step);

  await request({ texts: ["abandoned"], abandons: true });
  const concurrent = await Promise.all(["a", "b", "c"].map((name) => request({ texts: [`${name} 1`, `${name} 2`] })));
  expect(concurrent.flat().toSorted()).toEqual([0, 0, 0, 1, 1, 1]);

  const setupCalls = () => broker.calls("CreateProducer") + broker.calls("TopicLookup");
  const before = setupCalls();
  const laterResults = [...(await request({ texts: ["d"] })), ...(await request({ texts: ["e"] }))];
  expect(laterResults.toSorted()).toEqual([0, 1]);
  expect(setupCalls()).toBe(before);
  expect([0, 1].map((partition) => broker.messages(`/default/orders-part-${partition}`).length)).toEqual([4, 4]);
});
