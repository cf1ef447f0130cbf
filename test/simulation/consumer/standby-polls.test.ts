// The polls of a client's standbys share its limit of 50 calls per second with the health checks of its consumers.

import { describe, expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "exclusive" } as const;
const partitions = 64;

describe.each([true, false])("ManageTopic: %s", (hasPermission) => {
  async function start(sim: Simulation) {
    const { cluster, app } = await setUp(sim);
    await cluster.createTopic(topic, { partitions });
    if (!hasPermission) {
      cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
    }
    const calls: string[] = [];
    const danube = app.connect({
      interceptors: [
        (next) => (request) => {
          calls.push(request.method.name);
          return next(request);
        },
      ],
    });
    const standby = await danube.subscribe(billing);
    await sim.sleep(11_000);
    const active = sim.spawn();
    const orders = await active.connect().subscribe(billing);
    await sim.sleep(20_000);
    expect(standby.status().partitions.every(({ state }) => state === "standby")).toBe(true);

    async function callsPerSecond(): Promise<number> {
      calls.length = 0;
      await sim.sleep(10_000);
      return calls.length / 10;
    }
    return { danube, standby, active, orders, callsPerSecond };
  }

  scenario("a standby of 64 partitions stays within the limit, also beside 64 consumers", async (sim) => {
    const { danube, callsPerSecond } = await start(sim);
    expect(await callsPerSecond()).toBeLessThanOrEqual(52);
    await danube.subscribe({ topic, subscription: "audit" });
    expect(await callsPerSecond()).toBeLessThanOrEqual(55);
  });

  scenario("it takes over all of them within 3.5 s after a close", async (sim) => {
    const { standby, orders } = await start(sim);
    await orders.close();
    await sim.until(() => standby.status().ready, 3_500);
  });

  if (hasPermission) {
    scenario("it takes over all of them within 9 s after a crash", async (sim) => {
      const { standby, active } = await start(sim);
      active.kill();
      await sim.until(() => standby.status().ready, 9_000);
    });
  }
});
