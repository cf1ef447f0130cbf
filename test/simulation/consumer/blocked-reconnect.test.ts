import { allBugsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

/** Restarts the owner of a topic, and publishes until the subscription's stale cursor blocks the topic. */
async function blockTopic(sim: Simulation) {
  const cluster = await sim.startCluster({ brokers: 3, faults: allBugsOf("0.15.1") });
  await cluster.createTopic(topic, { dispatch: "reliable" });
  await cluster.moveTopic(topic, 1);
  const app = sim.spawn();
  const handled: string[] = [];
  const orders = await app.connect().subscribe({ topic, subscription: "billing", admin: app.connectAdmin() });
  void orders.run((message) => handled.push(message.text()));
  const { send } = await sim.spawn().connect().createProducer({ topic, dispatch: "reliable" });
  // The broker stores the cursor after 10 s.
  for (let i = 0; i < 200; i++) {
    await Promise.all([send("before"), sim.sleep(60)]);
  }
  await cluster.kill(1);
  await cluster.restart(1);
  await sim.sleep(3_000);
  for (let i = 0; i < 40; i++) {
    send("blocking").catch(() => {});
  }
  await sim.until(() => cluster.stalls().some(({ subscription }) => subscription === undefined), 1_000);

  async function expectRepair(): Promise<void> {
    await send("after", { timeoutMs: 20_000 });
    await sim.until(() => handled.includes("after"), 5_000);
  }
  return { app, expectRepair };
}

scenario.slow("admin repairs a subscription whose stale cursor blocks its topic", async (sim) => {
  await (await blockTopic(sim)).expectRepair();
});

// The blocked subscription would never respond to the consumer's next Subscribe call.
scenario.slow("admin repairs a subscription that blocks its topic even if the consumer reconnects", async (sim) => {
  const { app, expectRepair } = await blockTopic(sim);
  app.link.reset();
  await expectRepair();
});
