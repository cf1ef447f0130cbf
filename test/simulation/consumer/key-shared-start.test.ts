import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const type = "key-shared";
const subscriptions = [{ name: "billing", type }] as const;

scenario.slow.each([
  ...[20, 60, 200, 400].map((workerLateMs) => ({ workerLateMs, hasAdmin: false })),
  // With `admin`, the second producer creates the subscription while the first one waits for the worker.
  ...[20, 400, 1_900, 3_000].map((workerLateMs) => ({ workerLateMs, hasAdmin: true })),
])(
  "a key-shared worker that starts after the first of two producers receives everything promptly: %j",
  async (sim, { workerLateMs, hasAdmin }) => {
    await sim.startCluster({ generation: "0.15", brokers: 3, faults: "0.15.1", loadMs: 300 });
    const delays: number[] = [];
    async function work(): Promise<void> {
      await sim.sleep(workerLateMs);
      const danube = sim.spawn({ rttMs: 20 }).connect();
      const orders = await danube.subscribe({ topic, subscription: "billing", type, create: { dispatch: "reliable" } });
      void orders.run(({ text }) => delays.push(sim.now() - Number(text())));
    }
    async function publish(lateMs: number): Promise<void> {
      await sim.sleep(lateMs);
      const app = sim.spawn();
      const admin = hasAdmin ? app.connectAdmin() : undefined;
      const { send } = await app.connect().createProducer({ topic, subscriptions, admin });
      for (const key of numberedTexts(20)) {
        await send(String(sim.now()), { key });
        await sim.sleep(50);
      }
    }
    await Promise.all([work(), publish(0), publish(250)]);
    await sim.sleep(3_000);
    expect(delays).toHaveLength(40);
    expect(Math.max(...delays)).toBeLessThan(2_000);
  },
);

// In a cluster, the topic settles for a second first.
scenario.each([
  { brokers: 3, type, waitMs: 1_600 },
  { brokers: 3, type: "shared", waitMs: 1_000 },
  { brokers: 3, type: "exclusive", waitMs: 1_000 },
  { brokers: 1, type, waitMs: 0 },
])("a topic's creator waits outside its timeout before it subscribes: %j", async (sim, { brokers, type, waitMs }) => {
  const { app, cluster, danube } = await setUp(sim, { generation: "0.15", brokers });
  const creating = danube.createProducer({ topic, subscriptions: [{ name: "billing", type }], createTimeoutMs: 500 });
  await sim.until(() => cluster.calls("Subscribe") > 0);
  const loadedAt = app.events.findLast(({ type }) => type === "owner-found")?.at ?? Number.NaN;
  expect(sim.now() - loadedAt).toBeCloseTo(waitMs, -2);
  await creating;
});
