import { expect } from "vitest";
import { toContainer } from "../../support/avro-writers.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const forever = { rpc: "GetSchema", times: Number.POSITIVE_INFINITY } as const;
const record = (...fields: object[]) => ({ type: "record", name: "Order", fields });

async function start(sim: Simulation, dispatch: "reliable" | "non-reliable" = "reliable", type?: "key-shared") {
  const fixture = await setUp(sim);
  const { app, danube } = fixture;
  const schema = app.modules.avro<string>("orders-value", { schema: '"string"', encoding: "datum" });
  const { send } = await danube.createProducer({ topic, schema, dispatch });
  const handled: string[] = [];
  const letters: unknown[] = [];
  const deadLetter = (_: unknown, error: unknown) => letters.push(error);
  const orders = await danube.subscribe({ topic, subscription: "billing", type, schema, deadLetter });
  void orders.run(({ payload }) => handled.push(payload));
  return { ...fixture, send, orders, handled, letters };
}

scenario.slow.each([
  { code: 14 },
  { code: 8 },
  { code: 12 },
  { code: 16 },
  { code: 13, message: "metadata store: leader unknown" },
  { code: 5, message: "Schema not found for ID: 1" },
  { delayMs: 60_000 },
])("messages wait for their writer schema through an outage: %j", async (sim, fault) => {
  const { app, cluster, danube, send, handled, letters } = await start(sim);
  const end = cluster.fault({ ...forever, ...fault });
  await Promise.all(["a", "b", "c"].map((order) => send(order)));
  await sim.sleep(300_000);
  expect(app.warnings("RECEIVE_STALLED")[0]?.message).toContain("writer schema");
  expect(danube.health().ready).toBe(false);
  end();
  await sim.sleep(15_000);
  expect([handled, letters, danube.health().ready]).toEqual([["a", "b", "c"], [], true]);
});

scenario("a message whose schema does not exist is dead-lettered", async (sim) => {
  const { cluster, send, letters } = await start(sim);
  cluster.fault({ ...forever, code: 5 });
  await send("a");
  await sim.sleep(10_000);
  expect(letters).toMatchObject([{ code: "SCHEMA_REJECTED" }]);
});

scenario("a message waits for a version that has not reached the seed yet", async (sim) => {
  const { cluster, send, handled, letters } = await start(sim);
  cluster.fault({ rpc: "GetSchema", code: 5, message: "schema id 1 not found" });
  await send("a");
  await sim.sleep(1_100);
  expect([handled, letters]).toEqual([["a"], []]);
});

scenario("only the first message of a missing version waits for it", async (sim) => {
  const { cluster, send, letters } = await start(sim);
  cluster.fault({ ...forever, code: 5 });
  await Promise.all(["a", "b", "c"].map((order) => send(order)));
  await sim.sleep(1_500);
  expect(letters).toHaveLength(3);
});

scenario("close() ends the wait, and dead-letters nothing", async (sim) => {
  const { cluster, send, orders, letters } = await start(sim);
  cluster.fault({ ...forever, code: 14 });
  await Promise.all(["a", "b", "c"].map((order) => send(order)));
  await orders.close();
  await sim.sleep(12_000);
  const calls = cluster.calls("GetSchema");
  await sim.sleep(60_000);
  expect([cluster.calls("GetSchema"), letters]).toEqual([calls, []]);
});

scenario.each([
  { method: "close", afterMs: 40_000 },
  { method: "close", afterMs: 2_000 },
  { method: "stop", afterMs: 40_000 },
] as const)(
  "a key-shared consumer leaves its waiting messages to the next one: %j",
  async (sim, { method, afterMs }) => {
    const { cluster, send, orders, letters } = await start(sim, "reliable", "key-shared");
    const end = cluster.fault({ ...forever, code: 14 });
    await Promise.all(["a", "b", "c"].map((key) => send(key, { key })));
    await sim.sleep(afterMs);
    await orders[method]();
    await sim.sleep(1_000);
    end();
    const next = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "key-shared" });
    expect([(await next.run(() => {}, { forMs: 5_000 })).handled, letters]).toEqual([3, []]);
  },
);

scenario.slow("the waiting messages of a non-reliable topic are limited to 64 MiB", async (sim) => {
  const { app, cluster, send, orders, handled } = await start(sim, "non-reliable");
  const end = cluster.fault({ ...forever, code: 14 });
  for (let i = 0; i < 24; i++) {
    await send("x".repeat(3_500_000));
    await sim.sleep(1_000);
  }
  expect(orders.status().dropped).toBe(5);
  expect(app.warnings("MESSAGES_DROPPED")).toHaveLength(1);
  end();
  await sim.until(() => handled.length === 19);
});

scenario.each([
  { fault: undefined, scale: 3, expected: ["SCHEMA_REJECTED"] },
  { fault: { code: 5 }, scale: 2, expected: ["12.30"] },
  { fault: { code: 7 }, scale: 2, expected: ["12.30"] },
  { fault: { code: 14 }, scale: 2, expected: ["12.30"] },
])("a JSON consumer checks the writer's scale only if it is available: %j", async (sim, { fault, scale, expected }) => {
  const { app, cluster, danube } = await setUp(sim);
  const amount = (scale: number) => ({
    schema: record({ name: "total", type: { type: "bytes", logicalType: "decimal", precision: 9, scale } }),
  });
  const writer = { ...app.modules.avro("orders-value", amount(2)), encode: (text: string) => Buffer.from(text) };
  const { send } = await danube.createProducer({ topic, schema: writer, dispatch: "reliable" });
  const schema = app.modules.avro<{ total: string }>("orders-value", { ...amount(scale), encoding: "json" });
  const outcomes: string[] = [];
  const deadLetter = (_: unknown, error: unknown) => outcomes.push((error as { code: string }).code);
  const orders = await danube.subscribe({ topic, subscription: "billing", schema, deadLetter });
  void orders.run(({ payload }) => outcomes.push(payload.total));
  if (fault) {
    cluster.fault({ ...forever, ...fault });
  }
  await send('{"total":"\\u0004Î"}');
  await sim.sleep(4_000);
  expect(outcomes).toEqual(expected);
});

scenario.each(["container", "json"] as const)(
  "with the encoding %s, only datums wait for the registry, and they get no other message's fallback",
  async (sim, encoding) => {
    const { app, cluster, danube } = await setUp(sim);
    const [id, day] = [
      { name: "id", type: "int" },
      { name: "day", type: { type: "int", logicalType: "date" } },
    ];
    const writer = app.modules.avro("orders-value", { schema: record(id, day) });
    const unchanged = { ...writer, encode: (data: Uint8Array) => data };
    const { send } = await danube.createProducer({ topic, schema: unchanged, dispatch: "reliable" });
    const schema = app.modules.avro<{ id: number }>("orders-value", { schema: record(day, id), encoding });
    const ids: number[] = [];
    const orders = await danube.subscribe({ topic, subscription: "billing", schema });
    void orders.run(({ payload }) => ids.push(payload.id));
    const end = cluster.fault({ ...forever, code: 14 });
    await send(toContainer(String(writer.definition), writer.encode({ id: 1, day: 9 })));
    await send(
      encoding === "json"
        ? Buffer.from('{"id":2,"day":9}')
        : toContainer(String(writer.definition), writer.encode({ id: 2, day: 9 })),
    );
    await send(writer.encode({ id: 3, day: 9 }));
    await sim.sleep(8_000);
    expect(ids).toEqual([1, 2]);
    end();
    await sim.until(() => ids.length === 3);
    expect(ids).toEqual([1, 2, 3]);
  },
);
