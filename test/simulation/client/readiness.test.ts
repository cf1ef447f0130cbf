import { describe, expect } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { ownerOf, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const reportMs = 30_000;

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const fixture = await setUp(sim, options);
  const { cluster, app, danube } = fixture;
  app.link.shape({ rttMs: 40 });
  await cluster.createTopic(topic);
  await danube.ready();
  const hangSends = () => cluster.fault({ rpc: "SendMessage", delayMs: 600_000, times: 10_000 });
  return { ...fixture, hangSends };
}

/** Runs `action` at an interval, until the returned function is called. */
function repeat(sim: Simulation, intervalMs: number, action: () => Promise<unknown>): () => void {
  let isStopped = false;
  void (async () => {
    for (; !isStopped; await sim.sleep(intervalMs)) {
      action().catch(() => {});
    }
  })();
  return () => {
    isStopped = true;
  };
}

/** Returns the reasons of every moment at which the client was not ready. */
function watchReadiness(app: Application, danube: Danube): Set<string> {
  const reasons = new Set<string>();
  app.afterEachCallback(() => {
    const health = danube.health();
    if (!health.ready) {
      reasons.add(health.reasons.join("; "));
    }
  });
  return reasons;
}

async function sendOnce(danube: Danube, timeoutMs: number): Promise<void> {
  await using producer = await danube.createProducer({ topic, createTimeoutMs: timeoutMs });
  await producer.send("order", { timeoutMs });
}

describe("sends that all fail", () => {
  scenario.slow.each([
    [1_000, 300],
    [1_000, 5_000],
    [19_000, 19_000],
    [1_000, 60_000],
  ])(
    "are reported once, with a new producer every %i ms and a timeout of %i ms",
    async (sim, intervalMs, timeoutMs) => {
      const { app, danube, hangSends } = await start(sim);
      hangSends();
      repeat(sim, intervalMs, () => sendOnce(danube, timeoutMs));
      await sim.until(() => !danube.health().ready && danube.status().stalls.length > 0, reportMs);
      for (let second = 0; second < 30; second++) {
        await sim.sleep(1_000);
        expect(danube.status().stalls).toMatchObject([{ code: "SEND_STALLED", topic }]);
      }
      expect(app.warnings("SEND_STALLED")).toHaveLength(1);
    },
  );

  scenario("are reported with the broker's error, and without advice for a silent broker", async (sim) => {
    const { cluster, app, danube } = await start(sim);
    const { send } = await danube.createProducer({ topic });
    cluster.fault({ rpc: "SendMessage", code: 13, message: "the write buffer is unavailable", times: 10_000 });
    repeat(sim, 1_000, () => send("order"));
    await sim.until(() => app.warnings("SEND_STALLED").length > 0, reportMs);
    expect(app.warnings("SEND_STALLED")[0]?.message).toMatch(/the write buffer is unavailable\); check the broker$/);
  });

  scenario("are reported if the application aborts them", async (sim) => {
    const { app, danube, hangSends } = await start(sim);
    const { send } = await danube.createProducer({ topic });
    hangSends();
    repeat(sim, 12_000, () => send("order", { signal: app.timeoutSignal(2_000) }));
    await sim.until(() => app.warnings("SEND_STALLED").length > 0, reportMs);
  });

  scenario("are reported from the second one on if they are rare, and readiness returns in between", async (sim) => {
    const { app, danube, hangSends } = await start(sim);
    const { send } = await danube.createProducer({ topic, sendTimeoutMs: 2_000 });
    hangSends();
    await send("first").catch(() => {});
    expect(danube.health().ready).toBe(true);
    await sim.sleep(600_000);
    await send("second").catch(() => {});
    expect([danube.health().ready, app.warnings("SEND_STALLED").length]).toEqual([false, 1]);
    await sim.until(() => danube.health().ready, 10_000);
  });

  scenario("are forgotten after an acknowledgement", async (sim) => {
    const { app, danube, hangSends } = await start(sim);
    const { send } = await danube.createProducer({ topic, sendTimeoutMs: 2_000 });
    for (let outage = 0; outage < 3; outage++) {
      const heal = hangSends();
      await send("lost").catch(() => {});
      heal();
      await sendOnce(danube, 5_000);
      await sim.sleep(60_000);
    }
    expect(app.warnings("SEND_STALLED")).toEqual([]);
  });

  scenario.slow.each(["createProducer", "lazyProducer"])(
    "are reported if %s never gets a response",
    async (sim, api) => {
      const { cluster, app, danube } = await start(sim, { brokers: 3, failoverMs: 600_000 });
      const lazy = app.modules.lazyProducer(danube, { topic, sendTimeoutMs: 3_000 });
      await cluster.moveTopic(topic, 1);
      await cluster.kill(1);
      const stop = repeat(sim, 4_000, () => (api === "lazyProducer" ? lazy.send("order") : sendOnce(danube, 3_000)));
      await sim.until(() => !danube.health().ready, reportMs);
      const message = expect.stringContaining(`no producer for ${topic} could be created`);
      expect(app.warnings("SEND_STALLED")).toMatchObject([{ message }]);
      expect(app.warnings("SEND_STALLED")[0]?.message).toContain(cluster.urls[1]);
      stop();
      await sim.until(() => danube.health().ready, 13_000);
    },
  );

  scenario("are reported once in a Worker, across its requests", async (sim) => {
    const { cluster, app, hangSends } = await start(sim);
    let request = 0;
    const codes: string[] = [];
    const danube = app.modules.connectInWorker(
      { brokers: cluster.urls, onEvent: (event) => event.type === "warning" && codes.push(event.code) },
      () => request,
    );
    const { send } = app.modules.lazyProducer(danube, { topic, sendTimeoutMs: 2_000 });
    hangSends();
    for (; request < 20; request++) {
      await send("order").catch(() => {});
    }
    expect(codes.filter((code) => code === "SEND_STALLED")).toHaveLength(1);
  });
});

scenario.slow("a dead letter that cannot be set up is reported under the name of its topic", async (sim) => {
  const { cluster, app, danube } = await start(sim, { brokers: 3, failoverMs: 600_000 });
  const deadLetter = "/default/failed";
  await cluster.createTopic(deadLetter);
  const other = ownerOf(cluster, topic) === 1 ? 2 : 1;
  await cluster.moveTopic(deadLetter, other);
  const orders = await danube.subscribe({ ...billing, deadLetter });
  void orders.run(() => Promise.reject(new Error("invalid")), { retries: 0 });
  await cluster.kill(other);
  await cluster.publish(topic, "order");
  await sim.until(() => !danube.health().ready, reportMs);
  expect(danube.status().stalls).toMatchObject([{ code: "SEND_STALLED", topic: deadLetter }]);
  await sim.sleep(1_000);
  expect(app.warnings("SEND_STALLED")).toHaveLength(1);
});

describe("a client stays ready", () => {
  scenario.slow("while it sets up producers, subscriptions, dead letters and replies for itself", async (sim) => {
    const { app, danube } = await start(sim, { brokers: 3 });
    const orders = await danube.subscribe({ ...billing, deadLetter: "/default/failed" });
    const reasons = watchReadiness(app, danube);
    void orders.run(({ text, reply }) => (text() === "bad" ? Promise.reject(new Error("invalid")) : reply("ok")), {
      retries: 0,
    });
    await app.modules.lazyProducer(danube, { topic: "/default/new", subscriptions: [{ name: "audit" }] }).send("first");
    await (await danube.createProducer({ topic })).send("bad");
    const requester = await danube.createRequester({ topic });
    await requester.request("good");
    await requester.close();
    await sim.until(() => orders.status().deadLettered === 1);
    expect([...reasons]).toEqual([]);
  });

  scenario("while it opens an added partition", async (sim) => {
    const { cluster, app, danube } = await start(sim);
    const clicks = "/default/clicks";
    await cluster.createTopic(clicks, { partitions: 2 });
    const subscription = await danube.subscribe({ topic: clicks, subscription: "stats" });
    void subscription.run(() => {});
    await sim.spawn().connect().createProducer({ topic: clicks, partitions: 3, grow: true });
    await sim.sleep(55_000);
    const reasons = watchReadiness(app, danube);
    await sim.sleep(10_000);
    expect(subscription.status().partitions.map(({ state }) => state)).toEqual(Array(3).fill("attached"));
    expect([...reasons]).toEqual([]);
  });
});

scenario.slow("long keyed jobs leave the client ready, and get no advice that they already follow", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  const jobs = await danube.subscribe(billing);
  void jobs.run(() => app.sleep(25_000), { concurrency: 8, handlerTimeoutMs: 60_000 });
  for (const [i, text] of numberedTexts(30).entries()) {
    await cluster.publish(topic, text, { key: `customer-${i % 3}` });
  }
  for (; jobs.status().handled < 30; await sim.sleep(1_000)) {
    expect(danube.health()).toMatchObject({ ready: true, live: true });
  }
  expect(new Set(app.warnings().map(({ code }) => code))).toEqual(new Set(["WINDOW_BLOCKED"]));
  expect(app.warnings()[0]?.message).toMatch(/may delay other keys/);
  expect(app.warnings()[0]?.message).not.toContain("handlerTimeoutMs");
});
