import { expect } from "vitest";
import { allBugsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Automatic repair after the admin API was unavailable, or has refused the deletion.

const topic = "/default/orders";

type Type = "exclusive" | "shared";

/** Leaves the cursor of "billing" past the end of the log on broker 1. Broker 0 serves the admin URL. */
async function strandCursor(sim: Simulation, type: Type) {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, faults: allBugsOf("0.15.1") });
  await cluster.createTopic(topic, { dispatch: "reliable" });
  await cluster.moveTopic(topic, 2);
  const handled: string[] = [];

  async function startReplica({ hasAdmin = true } = {}) {
    const app = sim.spawn();
    const danube = app.connect();
    const admin = hasAdmin ? app.connectAdmin() : undefined;
    const orders = await danube.subscribe({ topic, subscription: "billing", type, admin });
    orders.run(({ text }) => void handled.push(text())).catch(() => {});
    return { app, danube };
  }

  const first = await startReplica({ hasAdmin: false });
  for (let i = 0; i < 200; i++) {
    await cluster.publish(topic, "earlier");
  }
  await sim.until(() => handled.length === 200);
  await first.danube.close();
  await cluster.moveTopic(topic, 1);
  await sim.sleep(1_000);
  await cluster.restart(1);
  await sim.sleep(3_000);

  /** Publishes enough messages to block the topic, once the subscription has a consumer. */
  async function block(): Promise<void> {
    for (let i = 0; i < 40; i++) {
      void cluster.publish(topic, "blocking");
    }
    await sim.until(() => cluster.stalls().some(({ subscription }) => subscription === undefined), 1_000);
  }

  /** Publishes once per second, until a replica handles one of these messages. */
  async function expectRepair(): Promise<void> {
    for (let i = 0; i < 90 && !handled.includes("after"); i++) {
      void cluster.publish(topic, "after");
      await sim.sleep(1_000);
    }
    expect(handled).toContain("after");
    const deletions = cluster.losses.filter((loss) => loss.cause === "deletion" && loss.subscription === "billing");
    expect(deletions).toHaveLength(1);
  }

  return { cluster, handled, startReplica, block, expectRepair };
}

scenario.slow.each(["exclusive", "shared"] as const)(
  "repairs a blocked %s subscription whose replicas start while the admin URL's broker is down",
  async (sim, type) => {
    const { cluster, startReplica, block, expectRepair } = await strandCursor(sim, type);
    await cluster.kill(0);
    const old = await startReplica();
    await block();
    old.app.kill();
    await sim.sleep(1_000);
    const replicas = [await startReplica(), await startReplica()];
    await sim.sleep(5_000);
    expect(replicas.map(({ danube }) => danube.health().ready)).toEqual([false, false]);
    await cluster.restart(0);
    await expectRepair();
    await sim.eventually(() => expect(replicas.map(({ danube }) => danube.health().ready)).toEqual([true, true]));
  },
);

scenario("repairs a subscription that blocks under a consumer that has not reached the admin API yet", async (sim) => {
  const { cluster, startReplica, block, expectRepair } = await strandCursor(sim, "exclusive");
  await cluster.kill(0);
  await startReplica();
  await block();
  await sim.sleep(40_000);
  await cluster.restart(0);
  await expectRepair();
});

scenario.slow.each([
  ["UNAUTHENTICATED", 16],
  ["PERMISSION_DENIED", 7],
] as const)("repairs a subscription after the admin API has stopped rejecting calls with %s", async (sim, _, code) => {
  const { cluster, startReplica, expectRepair } = await strandCursor(sim, "exclusive");
  const endOutage = cluster.fault({ rpc: "GetSubscriptionFailurePolicy", code, message: "rejected", times: 1_000 });
  const { app } = await startReplica();
  await sim.sleep(30_000);
  // One warning for the failure policy, and one for all attempts to check the subscription.
  expect(app.warnings().map(({ code }) => code)).toEqual(["ADMIN_FAILED", "ADMIN_FAILED"]);
  endOutage();
  await expectRepair();
});

scenario.slow("delivers all witnessed messages if a blocked subscription resumes and stalls again", async (sim) => {
  const { cluster, handled, startReplica, block, expectRepair } = await strandCursor(sim, "exclusive");
  // This consumer prevents the deletion.
  const other = await startReplica({ hasAdmin: false });
  await block();
  await startReplica();
  void cluster.publish(topic, "ignored");
  await sim.sleep(10_000);
  // The log passes the cursor, which unblocks the subscription. Concurrent publishes then stall it.
  const burst = Array.from({ length: 200 }, (_, i) => `burst ${i}`);
  await Promise.all(burst.map((text) => cluster.publish(topic, text)));
  expect(cluster.stalls()).toContainEqual({ bug: "resumed-subscription-stops", topic, subscription: "billing" });
  other.app.kill();
  await sim.eventually(() => expect(handled.slice(200)).toEqual(["ignored", ...burst]), 10_000);
  // Let the backfill end, so that only a recreated subscription can deliver the next message.
  await sim.sleep(5_000);
  await expectRepair();
});
