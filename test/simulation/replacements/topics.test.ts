// What a running application remembers of a topic must not apply to a new one with the same name.
import { describe, expect } from "vitest";
import { type Fixture, replaceWithEmpty, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const other = "/default/results";
const create = { dispatch: "reliable" } as const;
const worker = { topic, subscription: "worker", create };

describe.each(["broker", "topic"])("after the %s was replaced", (replaced) => {
  /** An operator's process does this, so that the application learns of it only from the broker. */
  async function replace(sim: Simulation, fixture: Fixture, name = topic, settings: object = create) {
    if (replaced === "broker") {
      fixture.cluster = await replaceWithEmpty(sim, fixture.cluster);
    } else {
      await sim.spawn().connectAdmin().topics.delete(name);
    }
    await fixture.cluster.createTopic(name, settings);
    await sim.sleep(15_000);
  }

  scenario.each([
    ["reliable", "reliable"],
    ["reliable", "non-reliable"],
    ["non-reliable", "reliable"],
    ["non-reliable", "non-reliable"],
  ])("a producer and a consumer continue from %s to %s", async (sim, before, after) => {
    const fixture = await setUp(sim);
    await fixture.cluster.createTopic(topic, { dispatch: before });
    const { send } = await fixture.danube.createProducer({ topic, deduplicate: true });
    const { run, status } = await fixture.danube.subscribe({ topic, subscription: "worker", type: "exclusive" });
    void run(() => {});
    // More than a window, so that missing acknowledgements would stall the subscription.
    const sendAll = () => Promise.all(Array.from({ length: 15 }, () => send("same"))).then(() => sim.sleep(1_000));
    await sendAll();
    await replace(sim, fixture, topic, { dispatch: after });
    await sendAll();
    await sim.sleep(60_000);
    expect(status()).toMatchObject({ handled: 30, duplicates: 0, missed: 0, dropped: 0 });
    expect(fixture.danube.health().ready).toBe(true);
  });

  scenario("an old job's checkpoint and acknowledgement do not apply to a new job at its offset", async (sim) => {
    const fixture = await setUp(sim);
    const { app, danube } = fixture;
    const first = await danube.subscribe(worker);
    await fixture.cluster.publish(topic, "old");
    const running = first.run((_, { checkpoint }) => checkpoint(1).then(() => app.sleep(25_000)), { limit: 1 });
    await sim.sleep(1_000);
    await replace(sim, fixture);
    await fixture.cluster.publish(topic, "new");
    await running;
    await first.close();
    const seen: unknown[] = [];
    await (await danube.subscribe(worker)).run(({ text, checkpoint }) => void seen.push([text(), checkpoint]), {
      forMs: 40_000,
    });
    expect(seen).toEqual([["new", undefined]]);
  });

  scenario("a deduplicationId still counts as handled", async (sim) => {
    const fixture = await setUp(sim);
    const { run, status } = await fixture.danube.subscribe(worker);
    void run(() => {});
    const { send } = await fixture.danube.createProducer({ topic });
    await send("a", { deduplicationId: "1" });
    await sim.sleep(100);
    await replace(sim, fixture);
    await send("a", { deduplicationId: "1" });
    await sim.sleep(100);
    expect(status()).toMatchObject({ handled: 1, duplicates: 1 });
  });

  scenario.each(["a Worker", "cacheIn"])("a producer that %s has cached publishes", async (sim, kind) => {
    const fixture = await setUp(sim);
    const host = sim.startWorker();
    const brokers = fixture.cluster.urls;
    const shared = host.connect({ brokers });
    const store = new Map<string, string>();
    const cache = host.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
    const publish = () =>
      host.request(async () => {
        const danube = kind === "cacheIn" ? host.connect({ brokers, cache }) : shared;
        await (await danube.createProducer({ topic })).send("a");
      });
    await publish();
    await replace(sim, fixture);
    await publish();
    expect(fixture.cluster.messages(topic)).toHaveLength(1);
  });

  scenario("an open requester gets replies", async (sim) => {
    const fixture = await setUp(sim);
    void (await fixture.danube.subscribe(worker)).run(({ reply }) => reply("pong"));
    const { request } = await sim.spawn().connect().createRequester({ topic, replyTopic: other });
    await request("ping");
    await replace(sim, fixture, other);
    expect((await request("ping")).text()).toBe("pong");
  });

  describe.each([
    [undefined, undefined],
    [undefined, 2],
    [3, 2],
    [2, undefined],
  ])("with %s and then %s partitions", (before, after) => {
    scenario.slow("a service replies to the next requester", async (sim) => {
      const fixture = await setUp(sim);
      await fixture.cluster.createTopic(other, { ...create, partitions: before });
      void (await fixture.danube.subscribe(worker)).run(({ reply }) => reply("pong"));
      const caller = sim.spawn().connect();
      async function ask() {
        await using requester = await caller.createRequester({ topic, replyTopic: other });
        const replies = await Promise.all([1, 2, 3].map(() => requester.request("ping")));
        expect(replies.map(({ text }) => text())).toEqual(["pong", "pong", "pong"]);
      }
      await ask();
      await replace(sim, fixture, other, { ...create, partitions: after });
      await ask();
    });

    scenario("dead letters are published", async (sim) => {
      const fixture = await setUp(sim);
      await fixture.cluster.createTopic(other, { ...create, partitions: before });
      const { run } = await fixture.danube.subscribe({ ...worker, deadLetter: other });
      void run(() => Promise.reject(new Error("failed")), { retries: 0 });
      await fixture.cluster.publish(topic, "old");
      await sim.sleep(5_000);
      await replace(sim, fixture, other, { ...create, partitions: after });
      for (const payload of ["a", "b", "c"]) {
        await fixture.cluster.publish(topic, payload);
      }
      await sim.sleep(20_000);
      expect(
        fixture.cluster
          .messages(other)
          .map(({ payload }) => new TextDecoder().decode(payload))
          .sort(),
      ).toEqual(["a", "b", "c"]);
    });
  });
});

scenario.each(["this", "another"])("a task can run again after %s process has replaced its topic", async (sim, by) => {
  const { cluster, app, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic, create);
  await danube.cancel({ topics: [topic], task: "report" });
  await (by === "this" ? admin : sim.spawn().connectAdmin()).topics.delete(topic);
  const { run } = await danube.subscribe(worker);
  await (await danube.createProducer({ topic })).send("job", { task: "report" });
  expect(await run((_, { signal }) => app.sleep(10_000, signal), { forMs: 15_000 })).toMatchObject({ handled: 1 });
});
