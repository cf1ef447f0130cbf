import { describe, expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { ownerOf } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "exclusive" } as const;
const foreverMs = 3_600_000;

const codesOf = (app: Application) => app.warnings().map(({ code }) => code);
const countOf = (app: Application, type: string) => app.events.filter((event) => event.type === type).length;

async function consuming(sim: Simulation, options: BrokerOptions, partitions?: number) {
  const cluster = await sim.startCluster({ brokers: 3, ...options });
  await cluster.createTopic(topic, partitions ? { partitions } : {});
  const app = sim.spawn();
  const danube = app.connect();
  const orders = await danube.subscribe(billing);
  const handled: string[] = [];
  void orders.run((message) => void handled.push(message.text())).catch(() => {});
  return { cluster, app, danube, orders, handled };
}

describe("a hung broker", () => {
  scenario.slow("is reported within 30 s, and again if it hangs again", async (sim) => {
    const { cluster, app, danube } = await consuming(sim, { failoverMs: foreverMs });
    const owner = ownerOf(cluster, topic);
    for (const times of [1, 2]) {
      cluster.suspend(owner);
      await sim.sleep(19_000);
      expect(danube.health().ready).toBe(true);
      await sim.sleep(5_000);
      expect(codesOf(app)).toEqual(Array(times).fill("RECEIVE_STALLED"));
      expect(danube.health()).toMatchObject({ ready: false, live: true });
      expect(danube.status().stalls).toMatchObject([{ code: "RECEIVE_STALLED", topic, subscription: "billing" }]);
      expect(app.warnings().at(-1)?.message).toMatch(`(ReceiveMessages for ${topic}: ${cluster.urls[owner]} did not`);
      cluster.resume(owner);
      await sim.eventually(() => expect(danube.health()).toEqual({ ready: true, live: true, reasons: [] }), 3_000);
      // The consumer moves its stream to the new connection.
      await sim.sleep(2_000);
    }
  });

  // The connection gives up after 30 s, and calls time out every 10 s.
  scenario.each([4_000, 24_000, 32_000, 47_000])("loses nothing in a failover after %i ms", async (sim, failoverMs) => {
    const { cluster, orders, handled } = await consuming(sim, { failoverMs });
    const { send } = await sim.spawn().connect().createProducer({ topic });
    const owner = ownerOf(cluster, topic);
    cluster.suspend(owner);
    const sent = send("after");
    await sim.sleep(failoverMs + 1_500);
    expect(orders.status().partitions).toMatchObject([{ url: cluster.urls[ownerOf(cluster, topic)] }]);
    await sent;
    await sim.eventually(() => expect(handled).toEqual(["after"]), 1_000);
  });

  scenario.slow("is reported once for 120 partitions, which all follow the failover", async (sim) => {
    const { cluster, app, orders } = await consuming(sim, { failoverMs: 24_000 }, 120);
    cluster.suspend(0);
    await sim.sleep(26_500);
    expect(codesOf(app)).toEqual(["RECEIVE_STALLED"]);
    expect(app.warnings()[0]?.message).toMatch(/orders-part-\d+ and \d+ other partition/);
    expect(orders.status().partitions.filter(({ url }) => !url || url === cluster.urls[0])).toEqual([]);
  });

  scenario.slow("does not keep a standby from taking over", async (sim) => {
    const cluster = await sim.startCluster({ brokers: 3, failoverMs: 30_000 });
    await cluster.createTopic(topic);
    const [first, second] = [sim.spawn(), sim.spawn()];
    const danube = first.connect();
    const standby = await danube.subscribe({ ...billing, name: "worker" });
    await sim.sleep(15_000);
    await second.connect().subscribe({ ...billing, name: "worker" });
    await sim.eventually(() => expect(standby.status().partitions).toMatchObject([{ state: "standby" }]), 15_000);
    cluster.suspend(ownerOf(cluster, topic));
    second.kill();
    await sim.sleep(25_000);
    expect(danube.status().stalls).toMatchObject([{ code: "RECEIVE_STALLED" }]);
    await sim.sleep(20_000);
    expect(standby.status().partitions).toMatchObject([
      { state: "attached", url: cluster.urls[ownerOf(cluster, topic)] },
    ]);
  });
});

describe("a working broker keeps its consumer, without a warning,", () => {
  scenario("if it needs 8 s for each health check", async (sim) => {
    const { cluster, app } = await consuming(sim, {});
    cluster.fault({ rpc: "HealthCheck", delayMs: 8_000, times: 100 });
    await sim.sleep(60_000);
    expect([codesOf(app), countOf(app, "attached"), countOf(app, "owner-lost")]).toEqual([[], 1, 0]);
  });

  scenario.slow("if it delivers messages, but responds to no health check", async (sim) => {
    const { cluster, app, handled } = await consuming(sim, {});
    const { send } = await sim.spawn().connect().createProducer({ topic });
    cluster.fault({ rpc: "HealthCheck", delayMs: foreverMs, times: 100 });
    for (let i = 0; i < 20; i++) {
      await send("order");
      await sim.sleep(3_000);
    }
    expect([codesOf(app), countOf(app, "owner-lost"), handled.length]).toEqual([[], 0, 20]);
  });

  scenario("if one message occupies a slow link for 25 s", async (sim) => {
    const { app, handled } = await consuming(sim, {});
    const { send } = await sim.spawn().connect().createProducer({ topic });
    app.link.shape({ rttMs: 200, downMbit: 0.25 });
    await send("x".repeat(780_000));
    await sim.sleep(40_000);
    expect([codesOf(app), countOf(app, "owner-lost"), handled.length]).toEqual([[], 0, 1]);
  });

  scenario("if the process is paused while it reconnects", async (sim) => {
    const { cluster, app, orders } = await consuming(sim, { failoverMs: 5_000 });
    await cluster.kill(ownerOf(cluster, topic));
    await sim.sleep(3_000);
    app.pause();
    await sim.sleep(60_000);
    app.resume();
    await sim.sleep(5_000);
    expect([codesOf(app), orders.status().ready]).toEqual([[], true]);
  });
});

scenario("a dead broker is reported without advice to rewrite its address", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 3, failoverMs: foreverMs });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const app = sim.spawn();
  await app.connect({ brokers: cluster.urls[0] as string }).subscribe(billing);
  await cluster.kill(1);
  await sim.sleep(23_000);
  expect(codesOf(app)).toEqual(["RECEIVE_STALLED"]);
  expect(app.warnings()[0]?.message).toContain(`cannot reach broker ${cluster.urls[1]}`);
  expect(app.warnings()[0]?.message).not.toContain("mapBrokerUrl");
});

scenario.slow("an added partition that cannot be opened is reported until it opens", async (sim) => {
  const { cluster, app, danube } = await consuming(sim, {}, 2);
  cluster.fault({ rpc: "Subscribe", code: 7, message: "Not allowed to create the subscription" });
  await cluster.createTopic(`${topic}-part-2`);
  await sim.sleep(85_000);
  expect(codesOf(app)).toEqual(["RECEIVE_STALLED"]);
  expect(app.warnings()[0]?.message).toMatch(/orders-part-2 .*Not allowed to create/);
  expect(danube.health().ready).toBe(false);
  await sim.sleep(40_000);
  expect(danube.health().ready).toBe(true);
});

scenario.slow.each(["kill", "suspend"] as const)("a requester blames its reply broker (%s)", async (sim, fault) => {
  const cluster = await sim.startCluster({ brokers: 3, failoverMs: 40_000 });
  for (const [owner, name] of [topic, "/default/_replies"].entries()) {
    await cluster.createTopic(name);
    await cluster.moveTopic(name, owner);
  }
  const service = await sim.spawn().connect().subscribe(billing);
  void service.run((message) => message.reply("ok"), { concurrency: 10, order: "none" }).catch(() => {});
  const app = sim.spawn();
  const danube = app.connect();
  const { request } = await danube.createRequester({ topic });
  await request("order");
  await cluster[fault](1);
  const error = (await request("order", { timeoutMs: 3_000 }).catch((error) => error)) as Error;
  expect(error).toMatchObject({ code: "TIMEOUT", cause: { name: "DanubeError" } });
  expect(error.message).toContain("not receiving from the reply topic /default/_replies");
  expect(error.message).toContain(cluster.urls[1]);
  await sim.sleep(22_000);
  expect(codesOf(app)).toEqual(["RECEIVE_STALLED"]);
  expect(danube.health()).toMatchObject({ ready: false, reasons: [expect.stringContaining("/default/_replies")] });
  await sim.sleep(25_000);
  expect((await request("order")).text()).toBe("ok");
  expect(danube.health().ready).toBe(true);
});

scenario.slow("a request whose reply subscription was replaced blames the failover", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 3, failoverMs: 5_000, faults: "0.23" });
  for (const [owner, name] of [topic, "/default/_replies"].entries()) {
    await cluster.createTopic(name);
    await cluster.moveTopic(name, owner);
  }
  const service = await sim.spawn().connect().subscribe(billing);
  void service.run((message) => (message.text() === "order" ? message.reply("ok") : undefined)).catch(() => {});
  const { request } = await sim.spawn().connect().createRequester({ topic });
  await request("order");
  await cluster.kill(1);
  await expect(request("ignored")).rejects.toThrow("lost in a failover of the reply topic /default/_replies");
  await expect(request("ignored")).rejects.toThrow("check that a consumer is running");
});
