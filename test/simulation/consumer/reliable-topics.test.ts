import { describe, expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const deadLetter = "/default/failed";
const billing = { topic, subscription: "billing" };
const create = { dispatch: "reliable" } as const;
const nonReliable = { dispatch: "non-reliable" } as const;
const reject = () => Promise.reject(new Error("no database"));
const mismatch = (text: string) => ({ code: "DISPATCH_MISMATCH", message: expect.stringContaining(text) });

scenario.each([undefined, 3])(
  "rejects a non-reliable topic before it subscribes (partitions: %s)",
  async (sim, partitions) => {
    const { cluster, danube, admin } = await setUp(sim);
    await cluster.createTopic(topic, { ...nonReliable, partitions });
    await expect(danube.subscribe({ ...billing, create })).rejects.toMatchObject(mismatch(`topics delete ${topic}\``));
    await expect(
      danube.subscribe({ topic: "/default/refunds", subscription: "s", create, deadLetter: topic }),
    ).rejects.toMatchObject(mismatch('"deadLetter" requires'));
    expect(await admin.subscriptions.list(topic)).toEqual([]);
  },
);

scenario("accepts reliable topics, and leaves room for a default producer", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { maxProducersPerTopic: 1 });
  await cluster.createTopic(topic);
  await cluster.createTopic(deadLetter);
  await danube.subscribe({ ...billing, create, deadLetter });
  await danube.createProducer({ topic, ...create });
  await danube.createProducer({ topic: deadLetter, ...create });
  expect(app.warnings()).toEqual([]);
});

scenario("an intent asks for a reliable topic too", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic, nonReliable);
  await expect(danube.subscribe({ ...billing, create: { intent: "task_queue" } })).rejects.toMatchObject(
    mismatch(topic),
  );
  await danube.subscribe({ ...billing, create: { intent: "realtime" } });
});

scenario.each([{}, { partitions: 3 }, { dispatch: "durable" }])("create: %j is rejected", async (sim, invalid) => {
  const { cluster, danube } = await setUp(sim);
  const subscribing = danube.subscribe({ ...billing, create: invalid as never });
  await expect(subscribing).rejects.toMatchObject({
    name: "TypeError",
    message: expect.stringContaining('"dispatch"'),
  });
  expect(cluster.topics()).toEqual([]);
});

scenario("a temporary subscription accepts non-reliable topics", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic, nonReliable);
  await cluster.createTopic(deadLetter, nonReliable);
  const letters = await danube.subscribe({ topic: deadLetter, subscription: "viewer" });
  const orders = await danube.subscribe({ ...billing, create, deadLetter, temporary: true });
  await cluster.publish(topic, "order");
  await orders.run(reject, { retries: 0, forMs: 5_000 });
  expect(orders.status().deadLettered).toBe(1);
  expect(await letters.run(() => {}, { forMs: 1_000 })).toMatchObject({ handled: 1 });
});

scenario("keeps a message whose dead-letter topic is created as non-reliable later", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  const orders = await danube.subscribe({ ...billing, type: "exclusive", create, deadLetter });
  await cluster.createTopic(deadLetter, nonReliable);
  await cluster.publish(topic, "order");
  await orders.run(reject, { retries: 0, forMs: 5_000 });
  expect(orders.status()).toMatchObject({ deadLettered: 0, partitions: [{ unacknowledged: 1 }] });
  expect(app.warnings()).toContainEqual(
    expect.objectContaining({ code: "DEAD_LETTER_FAILED", message: expect.stringContaining("non-reliable") }),
  );
});

scenario("a dead-letter topic that does not respond delays subscribe only briefly", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  await cluster.createTopic(deadLetter);
  cluster.fault({ rpc: "Subscribe", delayMs: 60_000 });
  const startedAt = sim.now();
  await danube.subscribe({ ...billing, deadLetter });
  expect(sim.now() - startedAt).toBeLessThan(3_000);
});

scenario("a requester rejects a non-reliable reply topic", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic("/default/_replies", nonReliable);
  await expect(danube.createRequester({ topic })).rejects.toMatchObject(mismatch("/default/_replies is non-reliable"));
});

describe("a requester", () => {
  scenario.each([
    ["non-reliable", 1],
    ["reliable", 20],
  ] as const)("sends to a %s topic with a concurrency of %i", async (sim, dispatch, expected) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic, { dispatch });
    const service = await danube.subscribe({ ...billing, type: "exclusive" });
    void service.run((message) => message.reply(message.payload));
    const { request } = await danube.createRequester({ topic });
    const endDelay = cluster.fault({ rpc: "SendMessage", delayMs: 1_000, times: 20 });
    const texts = Array.from({ length: 20 }, (_, i) => String(i));
    const replies = Promise.all(texts.map((text) => request(text)));
    await sim.sleep(500);
    expect(cluster.calls("SendMessage")).toBe(expected);
    endDelay();
    expect((await replies).map((reply) => reply.text())).toEqual(texts);
  });
});
