import { describe, expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp, shortWaitMs, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// Consumers look for new partitions once a minute.
const discoveryMs = 60_000;

scenario.slow("retries a failed Subscribe call for a newly added partition", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 2 });
  const topic = "/default/growing";
  await danube.createProducer({ topic, partitions: 2, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  expect(subscription.status().partitions).toHaveLength(2);
  cluster.fault({ rpc: "Subscribe", code: 7, message: "Not allowed to create the subscription", times: 1 });
  const { send } = await danube.createProducer({ topic, partitions: 4, grow: true });
  await sim.eventually(
    () =>
      expect(subscription.status().partitions.map(({ state }) => state)).toEqual([
        "attached",
        "attached",
        "attached",
        "attached",
      ]),
    2 * discoveryMs + shortWaitMs,
  );
  await Promise.all(["a", "b", "c", "d"].map((text) => send(text)));
  const seen = new Set<number | undefined>();
  await subscription.run(({ partition }) => seen.add(partition), { limit: 4, forMs: 20_000 });
  expect(seen).toEqual(new Set([0, 1, 2, 3]));
});

describe("newly added partitions", () => {
  const topic = "/default/orders";
  const grown = { topic, partitions: 4, grow: true };

  scenario.slow("delivers messages from new partitions", async (sim) => {
    const { danube, cluster, admin } = await setUp(sim, { faults: "0.23", brokers: 3 });
    await cluster.createTopic(topic, { partitions: 2 });
    await admin.subscriptions.setFailurePolicy(topic, "stopped", { ackTimeoutMs: 77_000 });
    const stopped = { topic, subscription: "stopped", type: "exclusive" } as const;
    await (await danube.subscribe(stopped)).close();
    const running = await danube.subscribe({ topic, subscription: "running", temporary: true });
    const { send } = await danube.createProducer(grown);
    await Promise.all(numberedTexts(40).map((text) => send(text)));
    for (const subscription of [running, await danube.subscribe(stopped)]) {
      expect((await texts(subscription, 40, discoveryMs + shortWaitMs)).sort()).toEqual(numberedTexts(40).sort());
    }
    expect(await admin.subscriptions.failurePolicy(`${topic}-part-3`, "stopped")).toMatchObject({
      ackTimeoutMs: 77_000,
    });
    await running.close();
    expect([await admin.subscriptions.list(topic), warningsOf(danube)]).toEqual([["stopped"], []]);
  });

  scenario("delivers messages from partitions that another client added, without ManageTopic", async (sim) => {
    const { danube, cluster } = await setUp(sim);
    cluster.fault({ rpc: "ListSubscriptions", ...denied, times: 100 });
    await cluster.createTopic(topic, { partitions: 2 });
    const orders = await danube.subscribe({ topic, subscription: "billing" });
    await cluster.createTopic(`${topic}-part-2`);
    await cluster.publish(`${topic}-part-2`, "early");
    expect(await texts(orders, 1, discoveryMs + 1_000)).toEqual(["early"]);
  });

  scenario.each([
    ["no permission", "reliable", "billing", /its subscriptions may miss.*ManageTopic/],
    ["a name with a slash", "reliable", "shop/billing", /shop\/…/],
    ["a non-reliable topic", "non-reliable", "billing", /up to a minute/],
  ])(
    "createProducer() warns if a subscription may miss messages in new partitions (%s)",
    async (sim, reason, dispatch, subscription, message) => {
      const { danube, cluster } = await setUp(sim);
      await cluster.createTopic(topic, { partitions: 2, dispatch });
      await (await danube.subscribe({ topic, subscription })).close();
      if (reason === "no permission") {
        cluster.fault({ rpc: "ListSubscriptions", ...denied });
      }
      await danube.createProducer(grown);
      expect(danube.status().warnings).toMatchObject([
        { code: "SUBSCRIPTION_MISSING", message: expect.stringMatching(message) },
      ]);
    },
  );
});

scenario.each(["index", "share"])("a subscription looks up only the partitions of its %s", async (sim, kind) => {
  const { cluster, danube } = await setUp(sim);
  const [topic, count] = ["/default/orders", 16];
  await cluster.createTopic(topic, { partitions: count });
  for (let index = 0; index < count; index++) {
    const partitions = kind === "index" ? [index] : { share: index, of: count };
    await danube.subscribe({ topic, subscription: "billing", type: "exclusive", partitions });
  }
  expect(cluster.calls("TopicLookup")).toBeLessThanOrEqual(3 * count);
});
