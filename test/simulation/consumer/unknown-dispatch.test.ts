import { expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/events";
const options = { topic, subscription: "worker" };

scenario.each(["reliable", "non-reliable"])("a healthy consumer of a %s topic never asks", async (sim, dispatch) => {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch });
  const { run, stop, close, status } = await danube.subscribe(options);
  void run(() => app.sleep(40_000));
  await cluster.publish(topic, "first");
  await sim.sleep(38_000);
  stop();
  await sim.until(() => status().handled === 1);
  await close();
  expect(cluster.calls("Subscribe")).toBe(1);
});

scenario("stop() releases the first reliable message, and its query leaves nothing behind", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: "reliable" });
  (await danube.subscribe(options)).stop();
  await cluster.publish(topic, "first");
  const other = await sim.spawn().connect().subscribe(options);
  await sim.until(() => other.status().received === 1, 1_000);
  expect([cluster.calls("CreateProducer"), await admin.subscriptions.list(topic)]).toEqual([0, ["worker"]]);
});

scenario.each([
  ["non-reliable", "finished"],
  ["reliable", "aborted"],
])("without Produce, the first job of a %s topic is %s after a cancellation", async (sim, dispatch, expected) => {
  const { cluster, app, danube } = await setUp(sim);
  const caller = sim.spawn().connect();
  const { send } = await caller.createProducer({ topic, dispatch });
  cluster.fault({ rpc: "CreateProducer", ...denied });
  const steps: string[] = [];
  void (await danube.subscribe(options)).run(async (_, { signal, checkpoint }) => {
    await checkpoint(1);
    steps.push("saved");
    await app.sleep(10_000);
    steps.push(signal.aborted ? "aborted" : "finished");
  });
  await send("job", { task: "report" });
  await sim.sleep(500);
  await caller.cancel({ topics: [topic], task: "report" });
  await sim.sleep(15_000);
  expect(steps).toEqual(["saved", expected]);
});

scenario.slow("a key-shared consumer of a non-reliable topic keeps all keys in an outage", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic, { dispatch: "non-reliable", partitions: 3 });
  const { run, status } = await danube.subscribe({ ...options, type: "key-shared" });
  void run(() => {});
  app.link.reset();
  await sim.sleep(5_000).then(app.link.hang());
  await sim.sleep(5_000);

  for (let i = 0; i < 60; i++) {
    await cluster.publish(topic, "later", { key: `key-${i}` });
    await sim.sleep(5);
  }
  expect(status().handled).toBe(60);
});
