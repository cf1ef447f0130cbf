import { expect } from "vitest";
import { allBugsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario.slow.each([0, 5_000, 15_000])(
  "a standby does not prevent a repair whose deletion takes %i ms",
  async (sim, delayMs) => {
    const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, faults: allBugsOf("0.15.1") });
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

scenario.slow("repairs a subscription whose last message was taken over during its handler", async (sim) => {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 2, faults: ["resumed-subscription-stops"] });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 0);
  const options = { topic, subscription: "billing", type: "exclusive" } as const;
  const app = sim.spawn();
  const orders = await app.connect().subscribe({ ...options, admin: app.connectAdmin() });
  const handled = new Set<string>();
  void orders.run(({ text }) => (text() === "slow" ? app.sleep(8_000) : handled.add(text())));
  const { send } = await sim.spawn().connect().createProducer({ topic, order: "none" });
  await send("old");
  await sim.sleep(1_000);
  await cluster.moveTopic(topic, 1);
  await sim.sleep(20_000);
  await send("slow");
  await sim.sleep(500);
  const replica = await sim.spawn().connect().subscribe(options);
  await replica.run(() => {}, { forMs: 20_000 });
  await replica.close();
  await sim.sleep(15_000);
  for (let i = 0; i < 30; i++) {
    await Promise.all(["a", "b", "c"].map((name) => send(`${name} ${i}`)));
    await sim.sleep(600);
  }
  await sim.eventually(() => expect(handled.size).toBe(91), 30_000);
});
