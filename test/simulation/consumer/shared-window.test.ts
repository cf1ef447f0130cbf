import { expect } from "vitest";
import type { Handler } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const fail = () => Promise.reject(new Error("the database is down"));

scenario.each<[string, number, number, Handler<Uint8Array>, string[]]>([
  ["replicas that keep failing", 3, 40, fail, ["WINDOW_BLOCKED"]],
  ["replicas that postpone messages", 3, 6, ({ nack }) => nack({ delayMs: 5_000 }), []],
  ["replicas with long jobs", 3, 40, () => new Promise(() => {}), []],
  ["a single consumer whose window has room", 1, 3, fail, []],
])("the reports of %s", async (sim, _, replicas, count, handler, expected) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  const apps = Array.from({ length: replicas }, () => sim.spawn());
  for (const app of apps) {
    void (await app.connect().subscribe({ ...billing, type: "shared" })).run(handler, {
      concurrency: 8,
      retries: () => 5_000,
    });
  }
  for (let i = 0; i < count; i++) {
    await cluster.publish(topic, "order", { key: String(i) });
  }
  await sim.sleep(25_000);
  expect(apps.map((app) => app.warnings().map(({ code }) => code))).toEqual(apps.map(() => expected));
});

scenario.each(["a signal", "stop()"])(
  "short runs that end by %s release their messages only once",
  async (sim, end) => {
    const { cluster, app, danube } = await setUp(sim);
    await cluster.createTopic(topic, { partitions: 3 });
    const { run, stop } = await danube.subscribe(billing);
    for (let i = 0; i < 30; i++) {
      await cluster.publish(topic, "order");
    }
    function runBriefly() {
      const signal = app.timeoutSignal(100);
      signal.addEventListener("abort", () => end === "stop()" && stop());
      return run(() => app.sleep(1_000), end === "stop()" ? {} : { signal });
    }
    await runBriefly();
    await runBriefly();
    const streams = cluster.calls("ReceiveMessages");
    for (let i = 2; i < 30; i++) {
      await runBriefly();
    }
    await cluster.acknowledged(topic, "billing");
    expect(cluster.calls("ReceiveMessages")).toBe(streams);
  },
);

scenario("a closing replica leaves new non-reliable messages to the others", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  async function publish(count: number) {
    for (let i = 0; i < count; i++) {
      await cluster.publish(topic, "click");
      await sim.sleep(20);
    }
  }
  const leaving = await danube.subscribe(billing);
  void leaving.run(() => app.sleep(5_000));
  await publish(2);
  const staying = await sim.spawn().connect().subscribe(billing);
  const closed = leaving.close();
  await sim.sleep(100);
  await publish(12);
  await closed;
  expect([leaving.status().handled, staying.status().received]).toEqual([1, 12]);
});

scenario.each([2, 16])("a lease extension is repeated after status %d", async (sim, code) => {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  const { run } = await danube.subscribe(billing);
  await cluster.publish(topic, "job");
  const running = run(() => app.sleep(60_000), { limit: 1 });
  const other = await sim.spawn().connect().subscribe(billing);
  await sim.sleep(15_000);
  cluster.fault({ rpc: "ExtendVisibility", code });
  await running;
  expect(other.status().received).toBe(0);
});
