import { expect } from "vitest";
import { runDrill } from "../../support/failover-drill.ts";
import { startPipeline } from "../../support/order-pipeline.ts";
import { scenario } from "../harness/scenario.ts";

// test/stress/soak/failover.ts runs the same drill on a real cluster.

scenario("an order pipeline with admin recovers from a broker crash and a broker restart", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 3, faults: "0.23", failoverMs: 30_000 });
  const pipeline = await startPipeline({
    name: "shop",
    connect(_, onEvent) {
      // The latency keeps the warm-up near its minimum number of orders.
      const app = sim.spawn({ rttMs: 20 });
      return { danube: app.connect({ onEvent }), admin: app.connectAdmin() };
    },
  });
  const log: string[] = [];
  const result = await runDrill(pipeline, {
    urls: cluster.urls,
    disrupt: (action, i) => cluster[action](i),
    now: () => sim.now(),
    sleep: (ms) => sim.sleep(ms),
    log: (line) => log.push(line),
  });
  expect(result, log.join("\n")).toEqual({ passed: 2, findings: [] });
  // Verify that the failures stranded subscriptions.
  expect(cluster.losses).toContainEqual(expect.objectContaining({ cause: "cursor-is-stored-late" }));
});
