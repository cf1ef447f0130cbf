import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// To the client, a Durable Object is a request that does not end.

async function startObjects(sim: Simulation, count: number) {
  const cluster = await sim.startCluster();
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls });
  const { send } = worker.modules.lazyProducer(danube, { topic: "/default/chat" });
  let isPublishing = true;
  for (let i = 0; i < count; i++) {
    void worker.request(async () => {
      while (isPublishing) {
        await send("hello");
        await sim.sleep(10_000);
      }
      await sim.sleep(3_600_000);
    });
    await sim.sleep(10_000 / count);
  }
  return { worker, danube, stop: () => (isPublishing = false) };
}

scenario.slow(
  "40 objects keep their connections for minutes, and close them within a minute of close()",
  async (sim) => {
    const { worker, danube, stop } = await startObjects(sim, 40);
    const original = [...worker.link.connections];
    const countOpen = () => original.filter((connection) => worker.link.connections.has(connection)).length;
    // Each new request can evict a context.
    for (let i = 0; i < 200; i++) {
      await worker.request(danube.ready);
      await sim.sleep(1_000);
    }
    expect([countOpen(), danube.status().counters.transports]).toEqual([40, 240]);

    stop();
    await worker.request(danube.close);
    await sim.sleep(61_000);
    expect(countOpen()).toBe(0);
  },
);

scenario.slow("objects that exceed the limit close the connections of their evicted contexts", async (sim) => {
  const { worker, stop } = await startObjects(sim, 100);
  await sim.sleep(120_000);
  // A context that is evicted after its early sweep keeps its connection until the next one.
  expect(worker.link.connections.size).toBeLessThan(200);
  stop();
  await sim.sleep(61_000);
  expect(worker.link.connections.size).toBeLessThanOrEqual(48 + 16);
});

scenario("an object is healthy again after another request has restored their producer", async (sim) => {
  const cluster = await sim.startCluster();
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls });
  await worker.request(async () => {
    const { send } = await danube.createProducer({ topic: "/default/chat" });
    await cluster.kill(0);
    await expect(send("during the outage", { timeoutMs: 1_000 })).rejects.toMatchObject({ code: "TIMEOUT" });
    await cluster.restart(0);
    await worker.request(() => send("from another request"));
    await send("after the outage");

    const pending = send("in flight");
    expect(danube.health()).toEqual({ ready: true, live: true, reasons: [] });
    expect(danube.status().producers).toMatchObject([{ recovering: [] }]);
    await pending;
  });
});
