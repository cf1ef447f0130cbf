import { expect } from "vitest";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const deadLetter = "/default/failed";
const billing = { topic, subscription: "billing", deadLetter };
const reject = () => Promise.reject(new Error("no database"));

/** Resolves when a handler has started that fails after 100 ms. */
async function failing(sim: Simulation, type: "shared" | "key-shared" = "shared") {
  const { cluster } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  const app = sim.spawn({ rttMs: 40 });
  const danube = app.connect();
  const orders = await danube.subscribe({ ...billing, type });
  await cluster.publish(topic, "order", { key: "ada" });
  const started = Promise.withResolvers<void>();
  const handle = () => {
    started.resolve();
    return app.sleep(100).then(reject);
  };
  void orders.run(handle, { retries: 0 });
  await started.promise;
  return { cluster, app, danube, orders };
}

for (const afterMs of [0, 110, 200, 300, 450]) {
  scenario.each([
    ["danube", "shared"],
    ["danube", "key-shared"],
    ["orders", "shared"],
  ])(`%s.close() after ${afterMs} ms finishes the first dead letter (%s)`, async (sim, closed, type) => {
    const fixture = await failing(sim, type);
    const { cluster, app } = fixture;
    await sim.sleep(afterMs);
    await fixture[closed].close();
    expect(cluster.messages(deadLetter)).toHaveLength(1);
    expect(fixture.orders.status().deadLettered).toBe(1);
    await cluster.acknowledged(topic, "billing", 100);
    expect(app.warnings()).toMatchObject([{ code: "DEAD_LETTERED" }]);
  });
}

scenario.each(["Subscribe", "CreateProducer", "SendMessage"])(
  "close() keeps its timeout and leaves the message unacknowledged if %s hangs",
  async (sim, rpc) => {
    const { cluster, danube } = await failing(sim);
    const end = cluster.fault({ rpc, delayMs: 60_000 });
    const startedAt = sim.now();
    await danube.close({ timeoutMs: 3_000 });
    // The client grants a pending Subscribe call one more second, so that it can end the consumer's stream.
    expect(sim.now() - startedAt).toBeLessThanOrEqual(rpc === "Subscribe" ? 4_000 : 3_000);
    end();
    const next = await sim.spawn().connect().subscribe(billing);
    expect(await next.run(() => {}, { limit: 1, forMs: 60_000 })).toMatchObject({ handled: 1 });
  },
);

scenario("the first dead letter does not make the client unready", async (sim) => {
  const { cluster, danube } = await failing(sim);
  for (let i = 0; i < 100; i++) {
    expect(danube.health().reasons).toEqual([]);
    await sim.sleep(10);
  }
  expect(cluster.messages(deadLetter)).toHaveLength(1);
});

scenario.slow("dead letters stay readable after many processes have written one", async (sim) => {
  const { cluster } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  for (let i = 0; i < 12; i++) {
    const danube = sim.spawn({ rttMs: 10 }).connect();
    const orders = await danube.subscribe(billing);
    await cluster.publish(topic, `order ${i}`);
    await orders.run(reject, { retries: 0, limit: 1 });
    await danube.close();
    await sim.sleep(120_000);
  }
  const letters = await sim.spawn().connect().subscribe({ topic: deadLetter, subscription: "dead-letters" });
  expect(await letters.run(() => {}, { forMs: 120_000 })).toMatchObject({ handled: 12 });
});

scenario.each(["exclusive", "failover", "key-shared"])(
  "dead letters reach an existing %s subscription",
  async (sim, type) => {
    const { app, cluster, danube } = await setUp(sim);
    const create = { dispatch: "reliable" } as const;
    const reader = await app.connect().subscribe({ topic: deadLetter, subscription: "dead-letters", type, create });
    const orders = await danube.subscribe({ ...billing, create });
    await cluster.publish(topic, "order");
    await orders.run(reject, { retries: 0, forMs: 5_000 });
    expect(await texts(reader, 1)).toEqual(["order"]);
  },
);
