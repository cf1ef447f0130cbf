import { describe, expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// The limits in "Scaling out" and "Standby takeover" of docs/consuming.md.

const topic = "/default/orders";

/** Starts a process that consumes an exclusive subscription, and takes `handlerMs` for each message. */
async function startReplica(sim: Simulation, handlerMs: number) {
  const app = sim.spawn({ rttMs: 2 });
  const danube = app.connect();
  const orders = await danube.subscribe({ topic, subscription: "billing", type: "exclusive" });
  const started: { text: string; partition: number | undefined }[] = [];
  void orders.run(
    ({ text, partition }, { signal }) => {
      started.push({ text: text(), partition });
      return app.sleep(handlerMs, signal);
    },
    { concurrency: 30, order: "none" },
  );
  return { app, danube, orders, started };
}

/** Starts a standby and an active replica. */
async function start(sim: Simulation, hasPermission: boolean, handlerMs = 10) {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic);
  if (!hasPermission) {
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  }
  const standby = await startReplica(sim, handlerMs);
  const active = await startReplica(sim, handlerMs);
  await sim.until(() => standby.orders.status().partitions[0]?.state === "standby");

  /** Kills the active replica, and returns the time until the standby handles a message. */
  async function takeoverMs() {
    expect(standby.started).toEqual([]);
    active.app.kill();
    await cluster.publish(topic, "after");
    return sim.until(() => standby.started.length > 0, 600_000);
  }

  return { cluster, standby, active, takeoverMs };
}

describe("with the ManageTopic permission", () => {
  scenario.each([0, 1_250, 60_000])(
    "a standby that has waited for %i ms takes over 3 to 6 s after the active consumer dies",
    async (sim, waitedMs) => {
      const { takeoverMs } = await start(sim, true);
      await sim.sleep(waitedMs);
      const ms = await takeoverMs();
      expect(ms).toBeGreaterThanOrEqual(3_000);
      expect(ms).toBeLessThanOrEqual(6_000);
    },
  );

  scenario("a newly started process takes over immediately", async (sim) => {
    const { cluster, active } = await start(sim, true);
    const startedAt = sim.now();
    const newest = await startReplica(sim, 10);
    await cluster.publish(topic, "after");
    await sim.until(() => newest.started.length > 0);
    expect(sim.now() - startedAt).toBeLessThan(100);
    expect(active.started).toEqual([]);
  });
});

describe("without the ManageTopic permission", () => {
  scenario.each([0, 20_000, 100_000, 330_000])(
    "a standby that has waited for %i ms takes over within 90 s",
    async (sim, waitedMs) => {
      const { takeoverMs } = await start(sim, false);
      await sim.sleep(waitedMs);
      expect(await takeoverMs()).toBeLessThanOrEqual(90_000);
    },
  );

  scenario.each([0, 3_000, 20_000])(
    "a standby that has waited for %i ms takes over within a second after the active consumer closes",
    async (sim, waitedMs) => {
      const { cluster, standby, active } = await start(sim, false);
      await sim.sleep(waitedMs);
      await active.orders.close();
      await cluster.publish(topic, "after");
      await sim.until(() => standby.started.length > 0, 1_000);
      expect(standby.app.warnings()).toEqual([]);
    },
  );

  scenario.each([0, 2_000, 6_000])(
    "a standby yields to a replica that starts %i ms after the active consumer has closed",
    async (sim, pauseMs) => {
      const { cluster, standby, active } = await start(sim, false);
      await sim.sleep(20_000);
      await active.orders.close();
      await sim.sleep(pauseMs);
      const restarted = await startReplica(sim, 10);
      const subscribes = cluster.calls("Subscribe");
      await cluster.publish(topic, "during");
      await sim.sleep(30_000);
      await cluster.publish(topic, "after");
      await sim.until(() => restarted.started.length === 2, 1_000);
      expect(standby.started).toEqual([]);
      expect(cluster.calls("Subscribe") - subscribes).toBeLessThanOrEqual(1);
    },
  );

  scenario("a standby waits longer for the active consumer after the broker has restarted", async (sim) => {
    const { cluster, standby, active } = await start(sim, false);
    await sim.sleep(20_000);
    await cluster.kill(0);
    await sim.sleep(1_000);
    const endHang = active.app.link.hang();
    await cluster.restart(0);
    await cluster.publish(topic, "after");
    await sim.sleep(8_500);
    endHang();
    await sim.until(() => active.started.length > 0, 30_000);
    expect(standby.started).toEqual([]);
  });

  scenario.slow.each([20_000, 100_000, 300_000])(
    "a standby takes over within six minutes from a handler that has run for %i ms",
    async (sim, handlerMs) => {
      const { cluster, active, takeoverMs } = await start(sim, false, 3_600_000);
      await cluster.publish(topic, "slow");
      await sim.sleep(handlerMs);
      expect(active.started).toHaveLength(1);
      expect(await takeoverMs()).toBeLessThanOrEqual(360_000);
    },
  );
});

describe("a rolling update", () => {
  scenario.slow.each([0, 5_000])(
    "both processes handle at most 10 messages per partition if they overlap for %i ms",
    async (sim, overlapMs) => {
      const cluster = await sim.startCluster({ brokers: 3 });
      await cluster.createTopic(topic, { partitions: 3 });
      const old = await startReplica(sim, 1_000);
      const texts = numberedTexts(300);
      for (const text of texts) {
        await cluster.publish(topic, text);
      }
      await sim.sleep(2_500);
      const next = await startReplica(sim, 1_000);
      await sim.sleep(overlapMs);
      await old.danube.close();
      await cluster.acknowledged(topic, "billing", 60_000);

      const all = [...old.started, ...next.started];
      expect(new Set(all.map(({ text }) => text))).toEqual(new Set(texts));
      const duplicates = [0, 1, 2].map((index) => all.filter(({ partition }) => partition === index).length - 100);
      expect(Math.max(...duplicates)).toBeGreaterThan(0);
      expect(Math.max(...duplicates)).toBeLessThanOrEqual(10);
    },
  );
});

describe("a consumer that returns after an outage", () => {
  scenario.slow("does not count the messages that a standby has handled as missed", async (sim) => {
    const { cluster, standby, active } = await start(sim, true);
    const publish = async (count: number) => {
      for (const text of numberedTexts(count)) {
        await cluster.publish(topic, text);
        await sim.sleep(500);
      }
    };
    await publish(20);
    active.app.link.reset();
    await sim.sleep(2);
    const endHang = active.app.link.hang();
    await publish(40);
    endHang();
    await publish(60);

    expect(standby.started.length).toBeGreaterThan(20);
    expect(active.started.length).toBeGreaterThan(40);
    expect(active.orders.status().missed).toBe(0);
    expect(active.app.warnings("MESSAGES_MISSED")).toEqual([]);
  });
});

scenario.slow("run() keeps the order of a partition that it loses and gets back", async (sim) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic, { partitions: 2 });
  const billing = { topic, subscription: "billing", type: "exclusive" } as const;
  const app = sim.spawn();
  const orders = await app.connect().subscribe(billing);
  const handled: string[] = [];
  void orders.run(({ text, partition }) => (partition === 0 ? void handled.push(text()) : app.sleep(15_000)));
  // "first" has its turn between the two jobs, while the partition is lost. "second" has its turn after them.
  for (const text of ["job", "first", "job", "second"]) {
    await cluster.publish(`${topic}-part-${text === "job" ? 1 : 0}`, text);
    await sim.sleep(10);
  }
  const other = sim.spawn().connect();
  await other.subscribe({ ...billing, partitions: [0] });
  await sim.sleep(16_000);
  await other.close();
  await sim.until(() => handled.length === 2, 60_000);
  expect(handled).toEqual(["first", "second"]);
});
