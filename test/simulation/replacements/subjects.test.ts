// A registry that has lost its data gives the same IDs and version numbers to other definitions.

import { expect } from "vitest";
import type { DanubeError } from "../../../src/entries/main.ts";
import { ownerOf, replaceWithEmpty, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subject = "orders-value";

function schemaOf(app: Application, field: string, type = "int") {
  const schema = { type: "record", name: "Order", fields: [{ name: field, type, default: type === "int" ? 0 : "" }] };
  return app.modules.avro(subject, { schema, encoding: "datum", register: "evolve" });
}

/** Publishes from a new process, which has cached nothing. */
async function publish(sim: Simulation, field: string, value: number | string) {
  const app = sim.spawn();
  const danube = app.connect();
  const schema = schemaOf(app, field, typeof value === "number" ? "int" : "string");
  await (await danube.createProducer({ topic, schema })).send({ [field]: value });
  await danube.close();
  await sim.sleep(100);
}

async function subscribe(app: Application, admin = false) {
  const results: unknown[] = [];
  const { run } = await app.connect().subscribe({
    topic,
    subscription: "billing",
    create: { dispatch: "reliable" },
    schema: schemaOf(app, "cents"),
    admin: admin ? app.connectAdmin() : undefined,
    deadLetter: (_, error) => void results.push((error as DanubeError).code),
  });
  return (forMs = 1_000) =>
    run(({ payload }) => void results.push((payload as { cents: number }).cents), { forMs }).then(() => results);
}

scenario.each([
  { value: 900, expected: 900, admin: false },
  { value: 900, expected: 900, admin: true },
  { value: "nine", expected: "SCHEMA_REJECTED", admin: false },
])("a consumer decodes each message with the registry of its time: %j", async (sim, { value, expected, admin }) => {
  const { app, cluster } = await setUp(sim);
  const read = await subscribe(app, admin);
  await publish(sim, "euros", 5);
  await replaceWithEmpty(sim, cluster);
  await sim.sleep(15_000);
  await publish(sim, "cents", value);
  expect(await read()).toEqual([0, expected]);
});

scenario.each([{ code: 5 }, { code: 7 }, { code: 14 }, { delayMs: 60_000 }])(
  "after a move, a consumer keeps its schemas if the registry fails: %j",
  async (sim, fault) => {
    const { app, cluster } = await setUp(sim, { brokers: 3 });
    const read = await subscribe(app);
    await publish(sim, "cents", 1);
    await read();
    await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
    await sim.sleep(5_000);
    cluster.fault({ rpc: "GetSchema", times: 1_000, ...fault });
    await publish(sim, "cents", 2);
    expect(await read(2_600)).toEqual([1, 2]);
    expect(app.warnings()).toEqual([]);
  },
);

scenario.each(["version", "subject"])(
  "a consumer reads the messages of a deleted %s and its successor",
  async (sim, kind) => {
    const { app, danube } = await setUp(sim);
    await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    await publish(sim, "euros", 1);
    await publish(sim, "cents", 2);
    await (kind === "version" ? danube.schemas.delete(subject, 2) : danube.schemas.deleteSubject(subject));
    const read = await subscribe(app);
    expect(await read()).toEqual([0, 2]);
    await publish(sim, "pence", 3);
    await publish(sim, "cents", 4);
    expect(await read()).toEqual([0, 2, 0, 4]);
  },
);

scenario.slow.each(["running", "new"])(
  "a %s producer notices that its version has another definition",
  async (sim, kind) => {
    const { app, cluster, danube } = await setUp(sim);
    await publish(sim, "cents", 1);
    await publish(sim, "pence", 1);
    await publish(sim, "euros", 1);
    const options = { topic, schema: { ...schemaOf(app, "cents"), register: false as const } };
    const running = await danube.createProducer(options);
    await replaceWithEmpty(sim, cluster);
    const read = await subscribe(sim.spawn());
    await publish(sim, "pence", 1);
    await publish(sim, "cents", 1);
    await publish(sim, "euros", 1);
    await (kind === "running" ? running : await danube.createProducer(options)).send({ cents: 900 });
    expect(await read()).toEqual([0, 1, 0, 900]);
  },
);

scenario.slow("a new producer of an older version gets the subject's new ID", async (sim) => {
  const { app, cluster, danube } = await setUp(sim);
  async function pinFirstVersion() {
    await publish(sim, "cents", 1);
    await publish(sim, "euros", 1);
    return danube.createProducer({ topic, schema: { ...schemaOf(app, "cents"), register: false, version: 1 } });
  }
  await pinFirstVersion();
  const empty = await replaceWithEmpty(sim, cluster);
  await danube.schemas.register("users-value", { type: "string" });
  await (await pinFirstVersion()).send({ cents: 900 });
  expect(empty.messages(topic).at(-1)?.schemaId).toBe((await danube.schemas.latest(subject)).schemaId);
});
