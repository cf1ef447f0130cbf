import { expect } from "vitest";
import type { SendOptions } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const deadline = "x-danube-deadline-ms";

async function start(sim: Simulation, partitions?: number) {
  const { cluster, app, danube } = await setUp(sim);
  const dispatch = app.modules.reliable({ retention: "until-expired", retentionSeconds: 60 });
  const options = { topic, dispatch, partitions, subscriptions: [{ name: "billing" }] };
  /** The time to live of each stored message, in seconds. */
  const ttlsOf = (name = topic) =>
    cluster
      .messages(name)
      .map(({ attributes, publishTime }) => Math.round((Number(attributes[deadline]) - Number(publishTime)) / 1_000));
  return { cluster, app, danube, options, ttlsOf };
}

scenario.each([undefined, 3])("unread messages expire without a warning (partitions: %s)", async (sim, partitions) => {
  const { app, danube, options } = await start(sim, partitions);
  const { send } = await danube.createProducer(options);
  await Promise.all([send("old"), send("old"), send("lasting", { ttlMs: 600_000 })]);
  await sim.sleep(70_000);
  await send("new");
  const texts: string[] = [];
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  await orders.run(({ text }) => void texts.push(text()), { forMs: 5_000 });
  expect([texts.toSorted(), app.warnings()]).toEqual([["lasting", "new"], []]);
});

scenario.each(["created", "lazy"])("a %s producer applies it unless send gives a time to live", async (sim, kind) => {
  const { app, danube, options, ttlsOf } = await start(sim);
  const producer = kind === "lazy" ? app.modules.lazyProducer(danube, options) : await danube.createProducer(options);
  const ownDeadline = String(epochMs + Math.floor(sim.now()) + 300_000);
  const cases: (SendOptions | undefined)[] = [
    undefined,
    { ttlMs: 600_000 },
    { attributes: { [deadline]: ownDeadline } },
  ];
  // A lazy producer buffers the first round.
  for (let round = 0; round < 2; round++) {
    await Promise.all(cases.map((sendOptions) => producer.send("order", sendOptions)));
  }
  expect(ttlsOf()).toEqual([60, 600, 300, 60, 600, 300]);
});

scenario("a writable stream applies it", async (sim) => {
  const { danube, options, ttlsOf } = await start(sim);
  const writer = (await danube.createProducer(options)).writable<string>().getWriter();
  await writer.write("order");
  await writer.close();
  expect(ttlsOf()).toEqual([60]);
});

scenario("the time to live of a lazy producer's message starts at the call", async (sim) => {
  const { cluster, app, danube, options, ttlsOf } = await start(sim);
  cluster.fault({ rpc: "CreateProducer", delayMs: 5_000 });
  await app.modules.lazyProducer(danube, options).send("order");
  expect(ttlsOf()).toEqual([55]);
});

scenario("a forwarded message gets its own time to live, and a dead letter and its replay have none", async (sim) => {
  const { app, danube, options, ttlsOf } = await start(sim);
  const [copies, deadLetter] = ["/default/copies", "/default/dead-orders"];
  const { send } = await danube.createProducer(options);
  const forwarder = await danube.createProducer({ ...options, topic: copies });
  await send("order");
  await sim.sleep(20_000);
  const orders = await danube.subscribe({ topic, subscription: "billing", deadLetter });
  await orders.run(
    async ({ bytes, attributes }) => {
      await forwarder.send(bytes, { attributes });
      throw new Error("failed");
    },
    { retries: 0, forMs: 3_000 },
  );
  await sim.sleep(120_000);
  expect(await app.modules.replayDeadLetters(danube, deadLetter)).toMatchObject({ replayed: 1 });
  expect([ttlsOf(copies), ttlsOf(deadLetter), ttlsOf()]).toEqual([[60], [Number.NaN], [60, Number.NaN]]);
});

scenario("a handler outlasts the retention of its message", async (sim) => {
  const { app, danube, options } = await start(sim);
  await (await danube.createProducer(options)).send("order");
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  const aborted: boolean[] = [];
  await orders.run((_, { signal }) => sim.sleep(120_000).then(() => void aborted.push(signal.aborted)), { limit: 1 });
  expect([aborted, app.warnings()]).toEqual([[false], []]);
});
