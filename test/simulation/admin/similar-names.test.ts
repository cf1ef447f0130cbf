import { expect } from "vitest";
import { failure, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function start(sim: Simulation) {
  const fixture = await setUp(sim, { generation: "0.15", brokers: 3, faults: ["unload-skips-similar-names"] });
  const placement = { [topic]: 1, [`${topic}-archive`]: 2, [`${topic}-dlq`]: 0, "/default/users": 1 };
  for (const [name, broker] of Object.entries(placement)) {
    await fixture.cluster.createTopic(name);
    await fixture.cluster.moveTopic(name, broker);
  }
  return fixture;
}

scenario("describe() reports the owner of the topic itself", async (sim) => {
  const { admin } = await start(sim);
  expect((await admin.topics.describe(topic)).partitions).toEqual([{ topic, dispatch: "reliable", broker: "1" }]);
});

scenario("brokers.unload() reports a topic that it leaves behind, with advice that works", async (sim) => {
  const { cluster, admin } = await start(sim);
  const failed = [expect.stringContaining(`${topic}: confused with a similar name on broker 0; activate this broker`)];
  expect(await admin.brokers.unload("1")).toEqual({ topics: 2, failed });
  expect(ownerOf(cluster, topic)).toBe(1);
  await admin.brokers.activate("1");
  expect(await admin.brokers.unload("0")).toMatchObject({ failed: [] });
  await admin.brokers.activate("0");
  expect(await admin.brokers.unload("1")).toMatchObject({ failed: [] });
  expect(ownerOf(cluster, topic)).not.toBe(1);
});

scenario.each(["unload", "delete"])("the advice for a conflict in topics.%s() resolves it", async (sim, method) => {
  const { cluster, admin } = await start(sim);
  const conflict = failure("TOPIC_CONFLICT", /with \/default\/orders-dlq .* admin\.brokers\.unload\("0"\)/);
  await expect(admin.topics[method](topic)).rejects.toMatchObject(conflict);
  await admin.brokers.unload("0");
  await admin.topics[method](topic);
  await sim.sleep(1_000);
  expect(cluster.topics().find((state) => state.topic === topic)?.owner).toBe(method === "unload" ? 2 : undefined);
});
