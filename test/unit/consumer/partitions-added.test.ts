import { describe, expect, test, vi } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { numbered } from "../../contract/consumers/gather.ts";
import { denied, texts, warningsOf, world } from "../support/world.ts";

// Shortens the partition discovery interval from one minute to 500 ms.
vi.mock("../../../src/lib/sleep.ts", async (original) => {
  const real = await original<typeof import("../../../src/lib/sleep.ts")>();
  return { ...real, sleep: (ms: number, signal?: AbortSignal) => real.sleep(ms === 60_000 ? 500 : ms, signal) };
});

test("retries a failed Subscribe call for a newly added partition", async () => {
  await using broker = await startBroker({ brokers: 2 });
  await using danube = connect({ brokers: broker.urls, onEvent: () => {} });
  const topic = "/default/growing";
  await danube.createProducer({ topic, partitions: 2, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  expect(subscription.status().partitions).toHaveLength(2);
  broker.fault({ rpc: "Subscribe", code: 7, message: "Not allowed to create the subscription", times: 1 });
  const { send } = await danube.createProducer({ topic, partitions: 4, grow: true });
  await expect
    .poll(() => subscription.status().partitions.map(({ state }) => state), { timeout: 30_000 })
    .toEqual(["attached", "attached", "attached", "attached"]);
  await Promise.all(["a", "b", "c", "d"].map((text) => send(text)));
  const seen = new Set<number | undefined>();
  await subscription.run(({ partition }) => seen.add(partition), { limit: 4, forMs: 20_000 });
  expect(seen).toEqual(new Set([0, 1, 2, 3]));
});

describe("newly added partitions", () => {
  const topic = "/default/orders";
  const grown = { topic, partitions: 4, grow: true };

  test.each(["0.17", "0.19"] as const)("delivers messages from new partitions (Danube %s)", async (generation) => {
    const { danube, broker, admin } = await world({ generation, faults: generation, brokers: 3 });
    await broker.createTopic(topic, { partitions: 2 });
    await admin.subscriptions.setFailurePolicy(topic, "stopped", { ackTimeoutMs: 77_000 });
    const stopped = { topic, subscription: "stopped", type: "exclusive" } as const;
    await (await danube.subscribe(stopped)).close();
    const running = await danube.subscribe({ topic, subscription: "running", temporary: true });
    const { send } = await danube.createProducer(grown);
    await Promise.all(numbered(40).map((text) => send(text)));
    for (const subscription of [running, await danube.subscribe(stopped)]) {
      expect((await texts(subscription, 40)).sort()).toEqual(numbered(40).sort());
    }
    expect(await admin.subscriptions.failurePolicy(`${topic}-part-3`, "stopped")).toMatchObject({
      ackTimeoutMs: 77_000,
    });
    await running.close();
    expect([await admin.subscriptions.list(topic), warningsOf(danube)]).toEqual([["stopped"], []]);
  });

  test("delivers messages from partitions that another client added", async () => {
    const { danube, broker } = await world();
    await broker.createTopic(topic, { partitions: 2 });
    const orders = await danube.subscribe({ topic, subscription: "billing" });
    await broker.createTopic(`${topic}-part-2`);
    await broker.publish(`${topic}-part-2`, "early");
    expect(await texts(orders, 1)).toEqual(["early"]);
  });

  test.each([
    ["an old broker", "0.15", "reliable", "billing", /its subscriptions may miss.*0\.17/],
    ["an old broker, with admin", "0.15", "reliable", "billing", /the subscriptions billing may miss/],
    ["no permission", "0.19", "reliable", "billing", /ManageTopic/],
    ["a name with a slash", "0.19", "reliable", "shop/billing", /shop\/…/],
    ["a non-reliable topic", "0.19", "non-reliable", "billing", /up to a minute/],
  ] as const)(
    "createProducer() warns if a subscription may miss messages in new partitions (%s)",
    async (why, generation, dispatch, subscription, words) => {
      const { danube, broker, admin } = await world({ generation });
      await broker.createTopic(topic, { partitions: 2, dispatch });
      await (await danube.subscribe({ topic, subscription })).close();
      if (why === "no permission") {
        broker.fault({ rpc: "ListSubscriptions", ...denied });
      }
      await danube.createProducer({ ...grown, admin: why.includes("admin") ? admin : undefined });
      expect(danube.status().warnings).toMatchObject([
        { code: "SUBSCRIPTION_MISSING", message: expect.stringMatching(words) },
      ]);
    },
  );
});
