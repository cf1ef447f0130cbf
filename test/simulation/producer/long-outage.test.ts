import { expect } from "vitest";
import type { ConnectOptions, ProducerOptions } from "../../../src/entries/main.ts";
import { heldBytesNow } from "../../support/held-bytes.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/readings";
const sendTimeoutMs = 2_000;
const orders = ["partition", "key", "none"] as const;

interface Workload extends Pick<ProducerOptions, "order"> {
  intervalMs?: number;
  bytes?: number;
  rttMs?: number;
}

/** Kills the topic's owner, and keeps sending. */
async function startOutage(
  sim: Simulation,
  { order, intervalMs = 300, bytes = 10, rttMs = 200 }: Workload,
  options: Partial<ConnectOptions> = {},
) {
  const cluster = await sim.startCluster({ brokers: 2, failoverMs: 600_000 });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const app = sim.spawn({ rttMs });
  const danube = app.modules.connect({ brokers: cluster.urls, sendTimeoutMs, onEvent() {}, ...options });
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", order });
  await cluster.kill(1);
  const traffic = { sent: 0, failed: 0, isRunning: true };
  void (async () => {
    for (let i = 0; traffic.isRunning; i++) {
      send(new Uint8Array(bytes), { key: `sensor-${i % 50}` }).then(
        () => traffic.sent++,
        () => traffic.failed++,
      );
      await sim.sleep(intervalMs);
    }
  })();
  await sim.sleep(2 * sendTimeoutMs);
  return { cluster, traffic };
}

scenario.each(orders)("steady traffic resumes after an outage that outlasts its timeout: %s", async (sim, order) => {
  const { cluster, traffic } = await startOutage(sim, { order });
  await cluster.restart(1);
  await sim.until(() => traffic.sent > 0, 5_000);
  const { failed } = traffic;
  await sim.sleep(10_000);
  expect(traffic.failed - failed).toBeLessThanOrEqual(order === "partition" ? 0 : 1);
});

scenario.each(["a hung call", "a long backoff"])("%s does not prolong the outage", async (sim, cause) => {
  const { cluster, traffic } = await startOutage(sim, {}, cause === "a long backoff" ? { backoff: () => 30_000 } : {});
  cluster.fault({ rpc: "CreateProducer", delayMs: cause === "a hung call" ? 30_000 : 0 });
  await cluster.restart(1);
  expect(await sim.until(() => traffic.sent > 0)).toBeLessThan(8_000);
});

scenario("the recovery ends with the last message", async (sim) => {
  const { cluster, traffic } = await startOutage(sim, {});
  traffic.isRunning = false;
  await sim.sleep(2 * sendTimeoutMs);
  const lookups = cluster.calls("TopicLookup");
  await sim.sleep(30_000);
  expect(cluster.calls("TopicLookup")).toBe(lookups);
});

scenario.slow.each(orders)("timed-out sends leave the heap during the outage: %s", async (sim, order) => {
  // Frequent retries fill the bounded history of events before the first measurement.
  const { traffic } = await startOutage(sim, { order, intervalMs: 20, bytes: 20_000, rttMs: 1 }, { backoff: () => 30 });
  // Compiled code is on the heap too, and grows by 1.5 MB while the first scenario warms up.
  await sim.sleep(12 * sendTimeoutMs);
  const [before, failedBefore] = [heldBytesNow(), traffic.failed];
  await sim.sleep(18 * sendTimeoutMs);
  expect(traffic.failed - failedBefore).toBeGreaterThan(1_700);
  expect(heldBytesNow() - before).toBeLessThan(1_000_000);
});
