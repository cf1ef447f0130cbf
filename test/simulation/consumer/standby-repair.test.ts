import { expect } from "vitest";
import { allBugsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario.each([0, 5_000, 15_000])(
  "a standby does not prevent a repair whose deletion takes %i ms",
  async (sim, delayMs) => {
    const cluster = await sim.startCluster({ brokers: 3, faults: allBugsOf("0.15.1") });
    await cluster.createTopic(topic);
    await cluster.moveTopic(topic, 1);
    const handled: string[] = [];
    for (const app of [sim.spawn(), sim.spawn()]) {
      const real = app.connectAdmin();
      const unsubscribe = async (name: string, subscription: string) => {
        await app.sleep(subscription === "billing" ? delayMs : 0);
        return real.subscriptions.unsubscribe(name, subscription);
      };
      const admin = { ...real, subscriptions: { ...real.subscriptions, unsubscribe } };
      const orders = await app.connect().subscribe({ topic, subscription: "billing", type: "exclusive", admin });
      void orders.run(({ text }) => handled.push(text()));
      await sim.sleep(20_000);
    }
    const { send } = await sim.spawn().connect().createProducer({ topic });
    for (let i = 0; i < 200; i++) {
      await send("old");
    }
    await sim.sleep(1_000);
    await cluster.moveTopic(topic, 2);
    await sim.sleep(20_000);
    await cluster.kill(2);
    for (let i = 0; i < 100; i++) {
      send(`new ${i}`).catch(() => {});
      await sim.sleep(20);
    }
    await sim.eventually(() => expect(handled).toContain("new 99"), 55_000);
  },
);
