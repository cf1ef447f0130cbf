// Programs that send faster than a running consumer handles. Each would lose messages without the wait.

import { expect } from "vitest";
import { ownerOf } from "../../fixture.ts";
import { scenario } from "../../harness/scenario.ts";
import { listing, start, topic } from "./fixture.ts";

scenario.each([
  ["loop", "partition", undefined],
  ["all", "partition", undefined],
  ["paced", "partition", 2],
  ["all", "none", undefined],
  ["paced", "none", undefined],
  ["paced", "key", 2],
] as const)("a backfill loses nothing (%s, order: %s, partitions: %s)", async (sim, how, order, partitions) => {
  const { produce, consume } = await start(sim, {}, partitions);
  const [billing, importer] = [await consume("billing", 20), await produce({ order })];
  await importer[how](900);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario("waitForConsumers: false lets the same backfill lose messages", async (sim) => {
  const { produce, consume } = await start(sim);
  const [billing, importer] = [await consume("billing", 20), await produce({ waitForConsumers: false })];
  await importer.loop(500);
  expect([(await billing.missing()) > 200, importer.warnings()]).toEqual([true, []]);
});

scenario("ready() admits so few messages that a very slow consumer times none out", async (sim) => {
  const { produce, consume } = await start(sim);
  const [billing, importer] = [await consume("billing", 650, { type: "exclusive" }), await produce()];
  await importer.paced(280);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
  expect(importer.longestWaitMs()).toBeLessThan(5_000);
});

scenario("producers that start together share the room", async (sim) => {
  const { produce, consume } = await start(sim);
  const billing = await consume("billing", 30);
  const importers = await Promise.all([1, 2, 3, 4, 5, 6].map(() => produce()));
  await Promise.all(importers.map((importer, i) => sim.sleep(2 * i).then(() => importer.loop(120))));
  expect([await billing.missing(), importers.flatMap(({ warnings }) => warnings())]).toEqual([0, []]);
});

scenario("a pool of workers is not taken for a server", async (sim) => {
  const { produce, consume } = await start(sim);
  const [billing, importer] = [await consume("billing", 50), await produce()];
  await Promise.all(Array.from({ length: 20 }, (_, i) => importer.loop(25, i)));
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario("one job of 15 s holds up the import, which then does not wait for the whole excess", async (sim) => {
  const { produce, consume } = await start(sim);
  const [billing, importer] = [await consume("billing", 0, { type: "exclusive" }), await produce()];
  billing.ms = ({ text }) => (text() === "20" ? 15_000 : text() > "20" ? 300 : 0);
  await importer.loop(400);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
  expect(importer.longestWaitMs()).toBeLessThan(16_000);
});

scenario("an import leaves room for live traffic while the consumer restarts", async (sim) => {
  const { produce, consume, sent } = await start(sim);
  const [first, importer, gateway] = [await consume("billing", 20), await produce(), await produce()];
  const restart = async () => {
    await sim.sleep(5_000);
    await first.stop();
    await sim.sleep(10_000);
    return consume("billing", 20);
  };
  const [second] = await Promise.all([restart(), importer.paced(900), gateway.serve(10, 300)]);
  await second.missing();
  const missing = [...sent].filter((text) => !first.seen.has(text) && !second.seen.has(text));
  expect([missing, importer.warnings(), gateway.warnings()]).toEqual([[], [], []]);
  // It does not wait for the messages that the gateway has added meanwhile.
  expect(importer.longestWaitMs()).toBeLessThan(11_000);
});

scenario("a listed consumer may start 15 s late", async (sim) => {
  const { produce, consume } = await start(sim);
  const importer = await produce(listing("billing"));
  const [billing] = await Promise.all([sim.sleep(15_000).then(() => consume("billing")), importer.loop(400)]);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario.each([0, 300])(
  "a second import counts the backlog of the first (earlier messages: %i)",
  async (sim, earlier) => {
    const { produce, consume, sent } = await start(sim);
    await (await produce()).loop(earlier);
    sent.clear();
    const billing = await consume("billing", 400, { type: "exclusive" });
    await (await produce({ waitForConsumers: false })).loop(220);
    await sim.sleep(2_000);
    const importer = await produce();
    await importer.loop(100);
    expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
  },
);

scenario("a subscription that is newer than its producer is waited for", async (sim) => {
  const { produce, consume, sent } = await start(sim);
  const importer = await produce();
  await importer.loop(300);
  sent.clear();
  // The gauge is still 0 for half a second after the first acknowledgement.
  const billing = await consume("billing", 600, { type: "exclusive" });
  await sim.sleep(1_000);
  void sim.sleep(5_000).then(() => (billing.ms = 5));
  await importer.all(500);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario("the wait follows a topic to its new owner", async (sim) => {
  const { cluster, produce, consume } = await start(sim, { brokers: 3 });
  const [billing, importer] = [await consume("billing", 10), await produce()];
  for (let round = 0; round < 3; round++) {
    await importer.loop(400);
    expect(await billing.missing()).toBe(0);
    await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
    await sim.sleep(5_000);
  }
  expect(importer.warnings()).toEqual([]);
});

scenario.each([0, 20])(
  "a subscription is waited for again after a loss (earlier messages: %i)",
  async (sim, earlier) => {
    const { produce, consume, sent } = await start(sim);
    const [importer, before] = [await produce(), await consume("billing")];
    await importer.loop(earlier, 5).then(before.stop);
    await importer.loop(600);
    const billing = await consume("billing");
    await importer.loop(300, 20);
    sent.clear();
    billing.ms = 20;
    await importer.loop(600);
    expect([await billing.missing(), importer.warnings().length]).toEqual([0, 1]);
  },
);

scenario("a subscription that was deleted and created again is still waited for", async (sim) => {
  const { produce, consume, sent } = await start(sim);
  const importer = await produce();
  const before = await consume("billing");
  await importer.loop(40, 5);
  await before.stop();
  await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "billing");
  await (await produce({ waitForConsumers: false })).loop(200);
  const billing = await consume("billing");
  await importer.loop(100, 20);
  sent.clear();
  billing.ms = 20;
  await importer.loop(600);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario("a deleted subscription does not hide a slow one", async (sim) => {
  const { produce, consume } = await start(sim);
  const [old, billing, importer] = [await consume("old"), await consume("billing"), await produce()];
  await importer.loop(50, 20).then(old.stop);
  await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "old");
  billing.ms = ({ text }) => (text() === "50" ? 5_000 : 20);
  await importer.loop(600);
  expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
});

scenario("a waiting producer is ready, and names the subscription", async (sim) => {
  const { produce, consume } = await start(sim);
  await consume("mail");
  const billing = await consume("billing", 0, { type: "exclusive" });
  // The wait outlasts the 20 s after which a silent broker is reported.
  billing.ms = ({ text }) => (["20", "21", "22"].includes(text()) ? 14_000 : 0);
  const { danube, loop, warnings } = await produce();
  const sending = loop(400);
  await sim.sleep(25_000);
  expect(danube.health()).toMatchObject({ ready: true, reasons: [] });
  expect(danube.status().producers[0]?.backlogs).toEqual(
    expect.arrayContaining([
      { topic, subscription: "mail", messages: 0, isWaiting: false },
      { topic, subscription: "billing", messages: expect.closeTo(256, -1), isWaiting: true },
    ]),
  );
  await sending;
  expect(danube.status().producers[0]?.backlogs?.filter(({ isWaiting }) => isWaiting)).toEqual([]);
  expect([await billing.missing(), warnings()]).toEqual([0, []]);
});

scenario("a job that sends many messages waits while its own input is idle", async (sim) => {
  const { cluster, produce, consume } = await start(sim);
  const [billing, { danube, loop, warnings }] = [await consume("billing", 20), await produce()];
  const jobs = await danube.subscribe({ topic: "/default/jobs", subscription: "s", create: { dispatch: "reliable" } });
  await cluster.publish("/default/jobs", "import");
  await jobs.run(() => loop(500), { limit: 1 });
  expect([await billing.missing(), warnings()]).toEqual([0, []]);
});

scenario("a backfill whose sends have a signal still waits", async (sim) => {
  const { produce, consume } = await start(sim);
  const [billing, { app, send, warnings }] = [await consume("billing", 20), await produce()];
  const signal = app.timeoutSignal(600_000);
  for (let i = 0; i < 1_000; i++) {
    await send({ signal });
  }
  expect([await billing.missing(), warnings()]).toEqual([0, []]);
});

scenario("the warning mentions a key filter only if the metrics cannot rule it out", async (sim) => {
  const { produce, consume } = await start(sim);
  const [{ loop, warnings }, stopped] = [await produce(), await consume("billing")];
  await consume("vip", 0, { type: "key-shared", keys: ["vip-*"] });
  await loop(20, 50).then(stopped.stop);
  await loop(400);
  const mentions = warnings().map((warning) => [warning.split(" ")[2], warning.includes("key filter")]);
  expect(Object.fromEntries(mentions)).toEqual({ billing: false, vip: true });
});

scenario("a client that also consumes the topic waits for itself", async (sim) => {
  const { produce } = await start(sim);
  const { danube, loop, warnings } = await produce();
  const running = (await danube.subscribe({ topic, subscription: "s" })).run(() => sim.sleep(20), {
    limit: 500,
    forMs: 30_000,
  });
  await loop(500);
  expect([(await running).handled, warnings()]).toEqual([500, []]);
});
