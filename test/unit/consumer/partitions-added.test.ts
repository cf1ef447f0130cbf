import { expect, test, vi } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// Partitions are looked for once a minute, which is half a second here.
vi.mock("../../../src/lib/sleep.ts", async (original) => {
  const real = await original<typeof import("../../../src/lib/sleep.ts")>();
  return { ...real, sleep: (ms: number, signal?: AbortSignal) => real.sleep(ms === 60_000 ? 500 : ms, signal) };
});

test("partitions that are added later are read, also when the first attempt fails", async () => {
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
