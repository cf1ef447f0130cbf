import { expect } from "vitest";
import { setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const trials = (["shared", "exclusive", "failover"] as const).flatMap((type) =>
  [2, 5, 10].map((count) => ({ type, count })),
);

scenario.each(trials)("a clean restart repeats nothing if the first Ack is slow: %j", async (sim, { type, count }) => {
  const { app, cluster, danube } = await setUp(sim);
  const billing = { topic, subscription: "billing", type };
  const { send } = await app.connect().createProducer({ topic, subscriptions: [{ name: "billing", type }] });
  const first = await danube.subscribe(billing);
  for (let i = 0; i < count; i++) {
    await send(`old ${i}`);
  }
  await sim.sleep(500);
  cluster.fault({ rpc: "Ack", delayMs: 700 });
  await texts(first, count);
  await danube.close();
  await sim.sleep(35_000);

  await send("new");
  const received: string[] = [];
  const second = await sim.spawn().connect().subscribe(billing);
  await second.run((message) => void received.push(message.text()), { forMs: 5_000 });
  expect(received).toEqual(["new"]);
  expect(warningsOf(danube)).toEqual([]);
});

scenario("a consumer uses the broker's whole window of ten", async (sim) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  const billing = await sim.spawn({ rttMs: 50 }).connect().subscribe({ topic, subscription: "billing" });
  await Promise.all(Array.from({ length: 450 }, () => cluster.publish(topic, "order")));
  const startedAt = sim.now();
  await texts(billing, 450);
  expect(sim.now() - startedAt).toBeLessThan((450 / 10 + 2) * 50);
});

scenario.each([10, 20, 50])("batches use the whole window at a round trip of %i ms", async (sim, rttMs) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  const billing = await sim.spawn({ rttMs }).connect().subscribe({ topic, subscription: "billing" });
  await Promise.all(Array.from({ length: 450 }, () => cluster.publish(topic, "order")));
  const startedAt = sim.now();
  let count = 0;
  for await (const batch of billing.batches()) {
    count += batch.length;
    if (count === 450) {
      break;
    }
  }
  expect(sim.now() - startedAt).toBeLessThan((450 / 10 + 5) * rttMs);
});

scenario.slow.each([2, 3, 5])("%i replicas of a shared subscription use the whole window", async (sim, replicas) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  let count = 0;
  for (let i = 0; i < replicas; i++) {
    const danube = sim.spawn({ rttMs: 50 }).connect();
    const billing = await danube.subscribe({ topic, subscription: "billing", type: "shared" });
    void billing.run(() => void count++);
  }
  await Promise.all(Array.from({ length: 450 }, () => cluster.publish(topic, "order")));
  await sim.sleep((450 / 10 + 2) * 50);
  expect(count).toBe(450);
});
