import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/prices";
const ticker = { topic, subscription: "ticker", type: "key-shared" } as const;

scenario.each(["reliable", "non-reliable"])("an idle consumer of a %s topic loses nothing", async (sim, dispatch) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic, { dispatch });
  const { send } = await sim.spawn().connect().createProducer({ topic });
  const app = sim.spawn({ rttMs: 150 });
  const prices = await app.connect().subscribe(ticker);
  const received: string[] = [];
  void prices.run(({ text }) => void received.push(text()));

  const texts = numberedTexts(30);
  for (const [i, text] of texts.entries()) {
    // A consumer reopens its stream after 4 idle seconds.
    await sim.sleep(4_000 + 20 * i);
    await send(text, { key: "tea" });
  }
  await sim.sleep(500);
  expect([received, app.warnings(), cluster.calls("Subscribe")]).toEqual([texts, [], 1]);
});

scenario("key-shared-redelivers-late: a replica gets the messages of one that has died while idle", async (sim) => {
  const { cluster, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  const { run, status } = await danube.subscribe(ticker);
  void run(() => {});
  const dying = sim.spawn();
  await dying.connect().subscribe(ticker);
  dying.kill();
  await sim.sleep(100);
  for (const key of numberedTexts(8)) {
    await cluster.publish(topic, "price", { key });
  }
  await sim.sleep(3_500);
  expect(status().handled).toBeLessThan(8);
  await sim.until(() => status().handled === 8, 2_000);
});

scenario.each([
  ["allows", false, 1_000],
  ["refuses", true, 4_500],
])("stop() hands the keys to a replica if a proxy %s CloseConsumer", async (sim, _, isRefused, withinMs) => {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  if (isRefused) {
    cluster.fault({ rpc: "CloseConsumer", ...denied });
  }
  const stopped = await danube.subscribe(ticker);
  const other = await sim.spawn().connect().subscribe(ticker);
  void other.run(() => {});
  stopped.stop();
  for (const key of numberedTexts(8)) {
    await cluster.publish(topic, "price", { key });
  }
  await sim.until(() => other.status().handled === 8, withinMs);
  expect([stopped.status().received > 0, app.warnings()]).toEqual([true, []]);
});

scenario("a consumer that resumes gets its released messages back although it cannot be removed", async (sim) => {
  const { cluster, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  cluster.fault({ rpc: "CloseConsumer", ...denied });
  const { run, stop } = await danube.subscribe(ticker);
  for (const key of numberedTexts(5)) {
    await cluster.publish(topic, "price", { key });
  }
  await run(() => stop());
  await sim.sleep(1_000);
  expect(await run(() => {}, { forMs: 5_000 })).toMatchObject({ handled: 4 });
});

scenario.each(["stop", "close"])("a filtered consumer's messages are not skipped after %s()", async (sim, method) => {
  const { cluster, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  void (
    await sim
      .spawn()
      .connect()
      .subscribe({ ...ticker, keys: ["coffee"] })
  ).run(() => {});
  const options = { ...ticker, keys: ["tea"] };
  let prices = await danube.subscribe(options);
  for (const text of numberedTexts(3)) {
    await cluster.publish(topic, text, { key: "tea" });
  }
  await prices.run(() => prices.stop());
  if (method === "close") {
    await prices.close();
    await sim.sleep(1_000);
    prices = await sim.spawn().connect().subscribe(options);
  } else {
    await sim.sleep(60_000);
  }
  expect(await prices.run(() => {}, { forMs: 10_000 })).toMatchObject({ handled: 2 });
});
