import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario.each([
  ["team/billing", [expect.stringMatching(/SUBSCRIPTION_MISSING: .* team\/… .* \/default\/orders /)]],
  ["billing", []],
])("topics.create warns only of subscriptions that it cannot extend (%s)", async (sim, name, output) => {
  const { app, danube, admin } = await setUp(sim);
  await danube.createProducer({ topic, partitions: 2, subscriptions: [{ name }] });
  expect(await admin.topics.create(topic, { dispatch: "reliable", partitions: 4, grow: true })).toBe(true);
  expect(app.output).toEqual(output);
});

scenario("topics.create adds no partition that a subscription would lack", async (sim) => {
  const { danube, admin } = await setUp(sim);
  const grow = (partitions: number) => admin.topics.create(topic, { dispatch: "reliable", partitions });
  await grow(1);
  await danube.subscribe({ topic, subscription: "billing" });
  expect(await grow(2)).toBe(true);
  await danube.subscribe({ topic, subscription: "team/audit", partitions: [1] });
  await expect(grow(4)).rejects.toMatchObject({
    code: "UNSUPPORTED",
    message: expect.stringMatching(/listed as team: .*"grow"/),
  });
  expect(await grow(2)).toBe(false);
});

scenario.each(["function", "Worker"])("a new %s keeps to its partitions after a growth", async (sim, host) => {
  const { cluster, app, danube, admin } = await setUp(sim);
  await admin.topics.create(topic, { dispatch: "reliable", partitions: 5 });
  const options = { topic, partitions: 3, create: false } as const;
  const worker = sim.startWorker();
  const lazy = app.modules.lazyProducer(danube, options);
  const client = worker.connect({ brokers: cluster.urls });
  const partitions = new Set<number | undefined>();
  for (let i = 0; i < 20; i++) {
    const send = async () => (host === "Worker" ? await client.createProducer(options) : lazy).send("order");
    partitions.add((await (host === "Worker" ? worker.request(send) : send()))?.partition);
  }
  expect([...partitions].sort()).toEqual([0, 1, 2]);
  const warnings = [...app.events, ...worker.events].filter((event) => event.type === "warning");
  expect(warnings).toMatchObject([{ code: "TOPIC_GROWN", message: expect.stringContaining('"partitions: 5"') }]);
  await expect(danube.createProducer(options)).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
  await expect(app.modules.lazyProducer(danube, { ...options, partitions: 6 }).send("order")).rejects.toMatchObject({
    code: "TOPIC_CONFLICT",
  });
});
