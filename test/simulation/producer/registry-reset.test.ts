import { expect } from "vitest";
import { ownerOf, replaceWithEmpty, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subject = "orders-value";

scenario.each([
  { partitions: undefined, isFirst: true },
  { partitions: undefined, isFirst: false },
  { partitions: 3, isFirst: true },
  { partitions: 3, isFirst: false },
])("messages carry the subject's new ID after a registry reset: %j", async (sim, { partitions, isFirst }) => {
  const { app, cluster, danube } = await setUp(sim);
  const options = { topic, partitions, schema: app.modules.text(subject) };
  const { send } = await danube.createProducer(options);
  const before = await danube.schemas.latest(subject);
  const empty = await replaceWithEmpty(sim, cluster);
  await app.connect().createProducer({ topic: "/default/users", schema: app.modules.text("users-value") });
  if (!isFirst) {
    await app.connect().createProducer(options);
  }
  await Promise.all([send("a"), send("b"), send("c")]);
  const { schemaId } = await danube.schemas.latest(subject);
  expect(schemaId).not.toBe(before.schemaId);
  expect(empty.messages(topic).map((message) => message.schemaId)).toEqual([schemaId, schemaId, schemaId]);
  expect(await danube.schemas.topicConfig(topic)).toMatchObject({ subject });
});

/** Starts a producer of the latest version, and then adds a version and moves the topic. */
async function moveAfterEvolution(sim: Simulation) {
  const fixture = await setUp(sim, { brokers: 3 });
  const { app, cluster, danube } = fixture;
  const { send } = await danube.createProducer({ topic, schema: app.modules.json(subject) });
  await danube.schemas.setCompatibility(subject, "none");
  expect(
    await danube.schemas.register(subject, { type: "json_schema", definition: '{"type":"string"}' }),
  ).toMatchObject({ version: 2 });
  await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
  return { ...fixture, send };
}

scenario.each([{ delayMs: 1 }, { code: 7 }, { code: 14 }, { delayMs: 60_000 }])(
  "a move keeps the version, and its check takes a second at most: %j",
  async (sim, fault) => {
    const { app, cluster, send } = await moveAfterEvolution(sim);
    cluster.fault({ rpc: "GetSchema", times: 100, ...fault });
    const startedAt = sim.now();
    await send("a");
    expect(sim.now() - startedAt).toBeLessThan(1_200);
    expect(cluster.messages(topic)).toMatchObject([{ schemaVersion: 1 }]);
    expect(app.warnings()).toEqual([]);
  },
);

scenario("a producer keeps its version after a reset of the registry only if it still exists", async (sim) => {
  const { app, cluster, danube } = await setUp(sim);
  await danube.schemas.register("users-value", { type: "string" });
  const { send } = await danube.createProducer({ topic, schema: app.modules.text(subject) });
  const empty = await replaceWithEmpty(sim, cluster);
  await app.connect().createProducer({ topic });
  await send("a");
  expect(empty.messages(topic)).toMatchObject([{ schemaId: (await danube.schemas.latest(subject)).schemaId }]);
});

scenario("a move neither replaces a deleted version nor restores its subject", async (sim) => {
  const { cluster, danube, send } = await moveAfterEvolution(sim);
  await danube.schemas.deleteSubject(subject);
  await send("a");
  expect(cluster.messages(topic)).toMatchObject([{ schemaVersion: 1 }]);
  expect(await danube.schemas.versions(subject)).toEqual([]);
});
