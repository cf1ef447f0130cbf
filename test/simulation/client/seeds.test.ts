import { describe, expect } from "vitest";
import { type Fixture, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

/** Starts a cluster in which the first seed does not own the topic. */
async function setUpTopic(sim: Simulation, partitions?: number): Promise<Fixture> {
  const fixture = await setUp(sim, { brokers: 3 });
  await fixture.cluster.createTopic(topic, { dispatch: "reliable", partitions });
  await fixture.cluster.moveTopic(partitions ? `${topic}-part-0` : topic, 2);
  return fixture;
}

async function seedOf({ cluster, danube }: Fixture): Promise<number> {
  await danube.schemas.register("orders-value", { type: "string", definition: "" });
  return cluster.urls.findIndex((_, i) => cluster.calls("RegisterSchema", i) > 0);
}

describe("a client keeps a healthy seed", () => {
  scenario("if it creates a producer per request", async (sim) => {
    const fixture = await setUpTopic(sim);
    fixture.cluster.fault({ rpc: "TopicPartitions", delayMs: 300, times: 100 });
    await fixture.danube.createProducer({ topic });
    await fixture.danube.createProducer({ topic });
    await sim.sleep(10);
    expect(await seedOf(fixture)).toBe(0);
  });

  scenario("if a subscription closes during a poll for partitions", async (sim) => {
    const fixture = await setUpTopic(sim, 1);
    const { cluster, danube } = fixture;
    const billing = await danube.subscribe({ topic, subscription: "billing" });
    const before = cluster.calls("TopicPartitions");
    cluster.fault({ rpc: "TopicPartitions", delayMs: 300 });
    await sim.until(() => cluster.calls("TopicPartitions") > before, 70_000);
    await billing.close();
    expect(await seedOf(fixture)).toBe(0);
  });
});

scenario.each(["timeout", "abort"])("a client leaves a hung seed after one short %s", async (sim, cause) => {
  const { app, cluster, danube } = await setUpTopic(sim);
  cluster.suspend(0);
  const limit = () => (cause === "timeout" ? { createTimeoutMs: 200 } : { signal: app.timeoutSignal(200) });
  await expect(danube.createProducer({ topic, ...limit() })).rejects.toThrow();
  await sim.sleep(1);
  await expect(danube.createProducer({ topic, ...limit() })).resolves.toMatchObject({ topic });
});
