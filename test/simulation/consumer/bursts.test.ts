import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function start(sim: Simulation, options: BrokerOptions, partitions?: number) {
  const { app } = await setUp(sim, { generation: "0.15", ...options });
  const publisher = sim.spawn({ rttMs: 1 }).connect();
  const { send } = await publisher.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }] });
  const handled = new Set<string>();
  async function startReplica(handlerMs = 3) {
    const orders = await app.connect().subscribe({ topic, subscription: "billing" });
    void orders.run(({ text }) => app.sleep(handlerMs + (handled.size % 7)).then(() => handled.add(text())));
    return orders;
  }
  const burst = (count: number) => Promise.all(numberedTexts(count).map((text) => send(text)));
  return { app, handled, startReplica, burst };
}

scenario.slow.each([
  { replicas: 1, partitions: undefined, handlerMs: 3 },
  { replicas: 2, partitions: undefined, handlerMs: 3 },
  { replicas: 1, partitions: 3, handlerMs: 3 },
  { replicas: 2, partitions: 3, handlerMs: 3 },
  { replicas: 1, partitions: undefined, handlerMs: 300 },
])("a burst that outruns its consumers is reported: %j", async (sim, { replicas, partitions, handlerMs }) => {
  const { app, handled, startReplica, burst } = await start(sim, { faults: ["lag-is-lost"] }, partitions);
  await Promise.all(Array.from({ length: replicas }, () => startReplica(handlerMs)));
  await burst(1_800);
  await sim.until(() => app.warnings("BACKLOG_SUSPECT").length > 0, 120_000);
  expect(handled.size).toBeLessThan(1_500);
});

scenario.slow.each([250, 256, 262, 268])(
  "replicas that come and go until %i messages remain cause no warning",
  async (sim, remaining) => {
    const { app, handled, startReplica, burst } = await start(sim, {});
    await startReplica();
    await burst(1_500);
    for (let left = 9; left >= 0; left--) {
      const replica = await startReplica();
      await sim.until(() => handled.size >= 1_500 - remaining - 40 * left);
      await replica.close();
      await sim.sleep(50);
    }
    await sim.sleep(20_000);
    expect([handled.size, app.warnings()]).toEqual([1_500, []]);
  },
);

scenario("replicas that leave a quiet topic cause no warning 256 messages later", async (sim) => {
  const { app, startReplica, burst } = await start(sim, { faults: ["lag-is-lost"] });
  async function trickle(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      await burst(1);
      await sim.sleep(20);
    }
  }
  const replicas = await Promise.all(Array.from({ length: 12 }, () => startReplica()));
  await trickle(20);
  while (replicas.length > 1) {
    await replicas.pop()?.close();
    await sim.sleep(150);
    await trickle(replicas.length + 2);
  }
  for (const count of [0, 232, 8, 8, 8, 8]) {
    await trickle(count);
    await sim.sleep(4_000);
  }
  expect(app.warnings()).toEqual([]);
});

scenario.slow.each([
  { faults: ["redelivery-waits-for-publish"], timeoutMs: 5_000, warnings: 1 },
  { faults: ["redelivery-waits-for-publish"], timeoutMs: 0, warnings: 0 },
  { faults: [], timeoutMs: 5_000, warnings: 0 },
])("close() warns only if its timeout abandons acknowledgements: %j", async (sim, { faults, timeoutMs, warnings }) => {
  const { app, handled, startReplica, burst } = await start(sim, { faults, maxUnackedMessages: 10_000 });
  const replicas = [await startReplica(40), await startReplica()];
  await burst(400);
  await sim.until(() => handled.size === 400);
  await Promise.all(replicas.map(({ close }) => close({ timeoutMs })));
  const expected = { code: "CLOSE_WAITS", message: expect.stringContaining("confirmed all acknowledgements") };
  expect(app.warnings()).toMatchObject(Array(warnings).fill(expected));
});
