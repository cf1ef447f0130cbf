import { expect } from "vitest";
import type { Danube, SubscribeOptions } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const reliable = { topic, dispatch: "reliable", subscriptions: [{ name: "billing" }] } as const;

/** Subscribes, handles whatever arrives, and closes the subscription. */
async function consume(danube: Danube, options: Partial<SubscribeOptions> = {}): Promise<string[]> {
  const handled: string[] = [];
  await using orders = await danube.subscribe({ topic, subscription: "billing", ...options });
  await orders.run((message) => void handled.push(message.text()), { forMs: shortWaitMs });
  return handled.sort();
}

scenario.each([
  { partitions: undefined, hasOwnIds: false, hasAdmin: false },
  { partitions: 3, hasOwnIds: true, hasAdmin: false },
  { partitions: undefined, hasOwnIds: false, hasAdmin: true },
])("a process handles its messages again after another one seeks: %j", async (sim, row) => {
  const { danube, admin } = await setUp(sim);
  const operator = sim.spawn().connectAdmin();
  const { send } = await danube.createProducer({ ...reliable, partitions: row.partitions });
  const texts = ["a", "b", "c", "d"];
  for (const text of texts) {
    await send(text, { deduplicationId: row.hasOwnIds ? text : undefined });
  }
  for (let round = 0; round < 3; round++) {
    expect(await consume(danube, row.hasAdmin ? { admin } : {})).toEqual(texts);
    await sim.sleep(1_000);
    await operator.subscriptions.seek(topic, "billing", "beginning");
  }
});

scenario("a Worker handles its messages again after a seek", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await (await danube.createProducer(reliable)).send("a");
  const worker = sim.startWorker();
  const client = worker.connect({ brokers: cluster.urls });
  expect(await worker.request(() => consume(client))).toEqual(["a"]);
  await sim.sleep(1_000);
  await admin.subscriptions.seek(topic, "billing", "beginning");
  expect(await worker.request(() => consume(client))).toEqual(["a"]);
});

scenario("a resend is no replay, although it has the publish time of an acknowledged message", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  const { send } = await danube.createProducer(reliable);
  cluster.fault({ rpc: "SendMessage", drop: "response" });
  const sent = send("a");
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  await orders.run(() => {}, { limit: 1 });
  await orders.close();
  await sent;
  expect(cluster.messages(topic)).toHaveLength(2);
  expect(await consume(danube)).toEqual([]);
});

scenario("a resend is no replay, although a new log reuses an acknowledged offset", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  const publish = async () => (await danube.createProducer(reliable)).send("a", { deduplicationId: "row 1" });
  await publish();
  expect(await consume(danube)).toEqual(["a"]);
  await sim.spawn().connectAdmin().topics.delete(topic);
  await sim.sleep(5_000);
  await publish();
  expect(cluster.messages(topic)).toHaveLength(1);
  expect(await consume(danube)).toEqual([]);
});

scenario("a takeover is no replay, although the broker repeats an acknowledged message", async (sim) => {
  const { app, danube } = await setUp(sim, { generation: "0.15" });
  const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
  const handled: number[] = [];
  const start = async () => {
    const orders = await danube.subscribe({ topic, subscription: "billing", type: "exclusive" });
    orders.run(({ text }) => sim.sleep(100).then(() => handled.push(Number(text())))).catch(() => {});
  };
  await start();
  const numbers = [...Array(20).keys()];
  await Promise.all(numbers.map((number) => send(String(number))));
  // The old consumer acknowledges a message while its redelivery is on the way to the new one.
  app.link.shape({ rttMs: 200 });
  await start();
  await sim.sleep(10_000);
  expect(handled).toEqual(numbers);
});
