import { expect } from "vitest";
import type { BrokerFault } from "../../../src/entries/testing.ts";
import { runDrill } from "../../support/failover-drill.ts";
import { startPipeline } from "../../support/order-pipeline.ts";
import { allBugs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// test/stress/soak/failover.ts runs the same drill on a real cluster.

async function drill(sim: Simulation, faults: readonly BrokerFault[]) {
  const cluster = await sim.startCluster({ brokers: 3, faults, failoverMs: 30_000 });
  // The latency keeps the warm-up near its minimum number of orders.
  const pipeline = await startPipeline({
    name: "shop",
    connect: (_, onEvent) => sim.spawn({ rttMs: 20 }).connect({ onEvent }),
  });
  const log: string[] = [];
  const result = await runDrill(pipeline, {
    urls: cluster.urls,
    disrupt: (action, i) => cluster[action](i),
    now: () => sim.now(),
    sleep: (ms) => sim.sleep(ms),
    log: (line) => log.push(line),
  });
  return { cluster, result, log: log.join("\n") };
}

scenario("an order pipeline recovers from a crash and a restart of brokers that keep their logs", async (sim) => {
  const { result, log } = await drill(
    sim,
    // A restart soon after the failover resumes at a cursor in the log of the former owner.
    allBugs.filter((bug) => bug !== "killed-broker-loses-log" && bug !== "restart-hides-moved-log"),
  );
  expect(result, log).toEqual({ passed: 2, findings: [] });
});

scenario("an order pipeline recovers from a failover that loses its logs", async (sim) => {
  const { cluster, result, log } = await drill(sim, allBugs);
  expect(result, log).toEqual({ passed: 2, findings: [] });
  expect(cluster.calls("SeekSubscription")).toBeGreaterThan(0);
});
