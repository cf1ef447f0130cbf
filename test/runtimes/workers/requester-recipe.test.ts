import { mkdirSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { bundle } from "../../support/bundle.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import { createFixture, pollOptions } from "../../support/fixture.ts";
import { serveWorker } from "./workerd.ts";

test("the manual's Durable Object uses one reply subscription for all requests and instances", async () => {
  const { broker, danube, admin } = await createFixture();
  const create = { dispatch: "reliable" } as const;
  const service = await danube.subscribe({ topic: "/default/prices", subscription: "service", create });
  const running = service.run((message) => message.reply(message.json()));

  // Inside the package, so that the Worker can import it by name.
  const file = ".test-results/requester-recipe/worker.ts";
  mkdirSync(".test-results/requester-recipe", { recursive: true });
  writeFileSync(file, codeWith("docs/workers.md", "createRequester("));
  const { code } = await bundle(pathToFileURL(file), "workerd");
  const bindings = { bindings: { DANUBE_URL: broker.urls[0] as string }, durableObjects: { PRICES: "Prices" } };

  for (let instance = 0; instance < 2; instance++) {
    const worker = await serveWorker(code, bindings);
    try {
      const endFault = broker.fault({ rpc: "TopicPartitions", code: 7, message: "denied", times: 1_000 });
      await expect(worker.get("/denied")).rejects.toThrow("responded with 500");
      endFault();

      const skus = Array.from({ length: 20 }, (_, i) => `sku-${i}`);
      expect(await Promise.all(skus.map((sku) => worker.get(`/${sku}`)))).toEqual(skus.map((sku) => ({ sku })));
      const subscribeCalls = broker.calls("Subscribe");
      for (const sku of skus) {
        expect(await worker.get(`/${sku}`)).toEqual({ sku });
      }
      expect(broker.calls("Subscribe")).toBe(subscribeCalls);

      // The seek makes the requester subscribe again, and the rejection ends its subscription.
      const endDenial = broker.fault({ rpc: "Subscribe", code: 7, message: "denied", times: 1_000 });
      const [subscription = ""] = await admin.subscriptions.list("/default/_replies");
      await admin.subscriptions.seek("/default/_replies", subscription, "next");
      await expect.poll(() => worker.get("/ended").catch(String), pollOptions).toContain("denied");
      endDenial();
      expect(await worker.get("/recovered")).toEqual({ sku: "recovered" });
    } finally {
      await worker.close();
    }
    expect(await admin.subscriptions.list("/default/_replies")).toHaveLength(1);
  }
  await Promise.all([service.close(), running]);
});
