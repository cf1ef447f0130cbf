import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Other requests evict the context of a request that has neither pending messages nor subscriptions.

const topic = "/default/quotes";

async function start(sim: Simulation) {
  const cluster = await sim.startCluster();
  const worker = sim.startWorker({ rttMs: 50 });
  const danube = worker.connect({ brokers: cluster.urls, sendTimeoutMs: 1_000 });
  const { send } = worker.modules.lazyProducer(danube, { topic: "/default/clicks" });
  await worker.request(() => send("click"));

  async function requestUnderLoad(handler: () => Promise<void>): Promise<void> {
    const responding = worker.request(handler);
    const others = Array.from({ length: 20 }, () => worker.request(() => send("click")));
    await Promise.all([responding, Promise.allSettled(others)]);
  }

  return { cluster, danube, requestUnderLoad };
}

scenario.slow("health() reports the failure of ready()", async (sim) => {
  const { cluster, danube, requestUnderLoad } = await start(sim);
  await cluster.kill(0);
  await requestUnderLoad(async () => {
    await expect(danube.ready()).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(danube.health().ready).toBe(false);
  });
});

scenario("a new producer sends on the connection of its setup", async (sim) => {
  const { danube, requestUnderLoad } = await start(sim);
  await requestUnderLoad(async () => {
    const { send } = await danube.createProducer({ topic });
    const { transports } = danube.status().counters;
    await send("quote");
    expect(danube.status().counters.transports).toBe(transports);
  });
});

scenario("close() closes a new requester", async (sim) => {
  const { danube, requestUnderLoad } = await start(sim);
  await requestUnderLoad(async () => {
    const { request } = await danube.createRequester({ topic });
    await danube.close();
    await expect(request("tea", { timeoutMs: 1_000 })).rejects.toMatchObject({ code: "CLOSED" });
  });
});
