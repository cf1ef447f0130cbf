import { expect } from "vitest";
import type { BrokerFault } from "../../../src/entries/testing.ts";
import { runDrill } from "../../support/failover-drill.ts";
import { startPipeline } from "../../support/order-pipeline.ts";
import { allBugs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// test/stress/soak/failover.ts runs the same drill on a real cluster.

async function drill(sim: Simulation, faults: readonly BrokerFault[], mayStall: boolean) {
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
    mayStall,
    now: () => sim.now(),
    sleep: (ms) => sim.sleep(ms),
    log: (line) => log.push(line),
  });
  return { cluster, result, log: log.join("\n") };
}

scenario("an order pipeline recovers from a crash and a restart of brokers that keep their logs", async (sim) => {
  const { result, log } = await drill(
    sim,
    allBugs.filter((bug) => bug !== "killed-broker-loses-log"),
    false,
  );
  expect(result, log).toEqual({ passed: 2, findings: [] });
});

scenario("an order pipeline reports that a failover has left its cursors past the end of the log", async (sim) => {
  const { cluster, result, log } = await drill(sim, allBugs, true);
  expect(result, log).toEqual({ passed: 1, findings: [] });
  expect(log).toMatch(/not recovered: subscription billing .* may be losing messages/);
  expect(cluster.losses).not.toEqual([]);
});
