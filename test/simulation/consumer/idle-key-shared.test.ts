import type { Interceptor } from "@connectrpc/connect";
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
  ["after 3 s", false, 4_500],
  ["at once when close() follows", true, 500],
])("stop() hands the keys to a replica %s", async (sim, _, isClosed, withinMs) => {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  const stopped = await danube.subscribe(ticker);
  const other = await sim.spawn().connect().subscribe(ticker);
  void other.run(() => {});
  stopped.stop();
  for (const key of numberedTexts(8)) {
    await cluster.publish(topic, "price", { key });
  }
  if (isClosed) {
    await sim.sleep(500);
    await stopped.close();
  }
  await sim.until(() => other.status().handled === 8, withinMs);
  expect([stopped.status().received > 0, app.warnings()]).toEqual([true, []]);
});

scenario.each([
  ["beside a replica with a filter", ["coffee"], undefined],
  ["although the subscription is at its consumer limit", undefined, 1],
])("a consumer gets its messages back at once after a short pause, %s", async (sim, _, keys, limit) => {
  const { cluster, danube } = await setUp(sim, { faults: "0.23", maxConsumersPerSubscription: limit });
  await cluster.createTopic(topic);
  const { run, stop } = await danube.subscribe(ticker);
  if (keys) {
    const replica = sim.spawn().connect();
    await replica.subscribe({ ...ticker, keys });
  }
  for (const key of numberedTexts(5)) {
    await cluster.publish(topic, "price", { key });
  }
  await run(() => stop());
  await sim.sleep(1_500);
  expect(await run(() => {}, { forMs: 500 })).toMatchObject({ handled: 4 });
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

scenario("messages that went to a stream whose opening timed out are redelivered at once", async (sim) => {
  const { cluster, app } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  let streams = 0;
  const withholdSecondStream: Interceptor = (next) => async (request) => {
    const response = await next(request);
    return response.stream && ++streams === 2 ? new Promise(() => {}) : response;
  };
  const { run, status } = await app.connect({ interceptors: [withholdSecondStream] }).subscribe(ticker);
  void run(() => {});
  await sim.until(() => cluster.calls("ReceiveMessages") === 2, 6_000);
  await sim.sleep(100);
  for (const key of numberedTexts(4)) {
    await cluster.publish(topic, "price", { key });
  }
  await sim.sleep(5_000);
  expect(status().handled).toBe(0);
  await sim.until(() => status().handled === 4, 7_000);
  expect(app.warnings()).toEqual([]);
});
