import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const type = "key-shared";
const subscriptions = [{ name: "billing", type }] as const;

scenario.slow.each([20, 60, 200, 400, 1_900])(
  "a key-shared worker that starts %i ms after the first of two producers receives everything promptly",
  async (sim, workerLateMs) => {
    await sim.startCluster({ brokers: 3, faults: "0.23", loadMs: 300 });
    const delays: number[] = [];
    async function work(): Promise<void> {
      await sim.sleep(workerLateMs);
      const danube = sim.spawn({ rttMs: 20 }).connect();
      const orders = await danube.subscribe({ topic, subscription: "billing", type, create: { dispatch: "reliable" } });
      void orders.run(({ text }) => delays.push(sim.now() - Number(text())));
    }
    async function publish(lateMs: number): Promise<void> {
      await sim.sleep(lateMs);
      const { send } = await sim.spawn().connect().createProducer({ topic, subscriptions });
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
