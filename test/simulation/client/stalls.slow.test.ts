import { describe, expect } from "vitest";
import type { Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { failoverMs, ownerOf, setUp, texts, warningsOf } from "../fixture.ts";
import type { Warning } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// Every row of the stall table in docs/reliability.md, and healthy applications that must not trigger any of them.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const hang = () => new Promise<never>(() => {});

/** The time within which the client must report a stall. */
const reportMs = 30_000;

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const fixture = await setUp(sim, { failoverMs, ...options });
  const { cluster, app, danube } = fixture;
  await cluster.createTopic(topic);

  async function publish(count: number, keyOf: (i: number) => string | undefined = () => undefined) {
    for (const [i, text] of numberedTexts(count).entries()) {
      await cluster.publish(topic, text, { key: keyOf(i) });
    }
  }

  /** Expects a stall that starts now to be reported in time by a warning, `status()`, `health()` and `explain()`. */
  async function expectStall(code: Warning["code"], pattern: RegExp, subscription?: Subscription) {
    await sim.until(() => app.warnings(code).length > 0, reportMs);
    const message = expect.stringMatching(pattern);
    expect(danube.status().stalls).toMatchObject([{ code, topic, message }]);
    expect(danube.status().warnings).toContainEqual({ type: "warning", code, message });
    expect(danube.health().reasons).toContainEqual(message);
    if (subscription) {
      expect((await subscription.explain()).reasons).toContainEqual(message);
    }
  }

  /** Expects the client to stay ready, without warnings, for longer than it takes to report any stall. */
  async function expectHealthy() {
    for (const end = sim.now() + reportMs; sim.now() < end; await sim.sleep(50)) {
      expect([danube.health().ready, danube.status().stalls]).toEqual([true, []]);
    }
    expect(warningsOf(danube)).toEqual([]);
  }

  return { ...fixture, publish, expectStall, expectHealthy };
}

async function repeat(sim: Simulation, intervalMs: number, action: () => unknown): Promise<never> {
  for (; ; await sim.sleep(intervalMs)) {
    action();
  }
}

const ready = { ready: true, live: true };
const notReady = { ready: false, live: true };

describe("stalls", () => {
  scenario("reports a stall while sends are timing out", async (sim) => {
    const { cluster, danube, expectStall } = await start(sim);
    const { send } = await danube.createProducer({ topic, sendTimeoutMs: 2_000 });
    const endFault = cluster.fault({ rpc: "SendMessage", delayMs: 120_000, times: 1_000 });
    void repeat(sim, 3_000, () => send("order").catch(() => {}));
    await expectStall("SEND_STALLED", /no message to \/default\/orders was acknowledged.*check the broker/);
    expect(danube.health()).toMatchObject(notReady);
    endFault();
    await send("order", { timeoutMs: 30_000 });
    expect(danube.status().stalls).toEqual([]);
  });

  scenario("reports a growing send queue without marking the client as not ready", async (sim) => {
    const { cluster, danube, expectStall } = await start(sim);
    const { send } = await danube.createProducer({ topic });
    cluster.fault({ rpc: "SendMessage", delayMs: 200, times: 1_000 });
    void repeat(sim, 100, () => send("order", { key: String(sim.now()) }).catch(() => {}));
    await expectStall("SEND_QUEUE_GROWING", /keeps growing.*"order" to "key"/);
    expect(danube.health()).toMatchObject(ready);
  });

  scenario("reports a stall after run() rejects", async (sim) => {
    const { danube, publish, expectStall } = await start(sim);
    const orders = await danube.subscribe(billing);
    await publish(12);
    await expect(orders.run(() => Promise.reject(new Error("no database")), { retries: 0 })).rejects.toThrow();
    expect(danube.health()).toMatchObject(notReady);
    await expectStall("RUN_FAILED", /no database.*call run\(\) again/, orders);
    expect(danube.health().live).toBe(false);
    void orders.run(() => {});
    expect(danube.health()).toEqual({ ready: true, live: true, reasons: [] });
  });

  scenario.each([
    ["hangs", hang, /"customer-0".*handlerTimeoutMs/],
    ["keeps failing", () => Promise.reject(new Error("locked")), /waiting for a retry.*deadLetter/],
    [
      "fails with a code and a secret",
      () => Promise.reject(Object.assign(new TypeError("billing:hunter2"), { code: "ECONNREFUSED" })),
      /^(?!.*hunter2).*which failed with TypeError ECONNREFUSED\)/,
    ],
  ])("reports which key is blocked when a handler %s", async (sim, _, handler, message) => {
    const { danube, publish, expectStall } = await start(sim);
    const orders = await danube.subscribe(billing);
    void orders.run(({ key }) => key === "customer-0" && handler(), { concurrency: 8, retries: () => 5_000 });
    await publish(200, (i) => `customer-${i % 10}`);
    await expectStall("WINDOW_BLOCKED", message, orders);
    expect(danube.health()).toMatchObject(ready);
  });

  scenario("reports a stall when delayed nacks fill the delivery window", async (sim) => {
    const { danube, publish, expectStall } = await start(sim);
    const orders = await danube.subscribe(billing);
    await publish(20);
    void (async () => {
      for await (const message of orders) {
        message.nack({ delayMs: 600_000 });
      }
    })();
    await expectStall("WINDOW_BLOCKED", /with 10 waiting for a retry/, orders);
    expect(danube.health()).toMatchObject(ready);
  });

  scenario("reports a stall when missing ack() calls fill the delivery window", async (sim) => {
    const { danube, publish, expectStall } = await start(sim);
    const orders = await danube.subscribe({ ...billing, ack: "manual" });
    void orders.run(() => {});
    await publish(20);
    await expectStall("ACK_MISSING", /ack\(\)/, orders);
    expect(danube.health()).toMatchObject(ready);
  });

  describe("with late manual acks", () => {
    /** Handles 50 messages, and acknowledges each one after `delayMs`, unless that returns `undefined`. */
    async function ackLate(sim: Simulation, delayMs: (i: number) => number | undefined) {
      const fixture = await start(sim);
      const orders = await fixture.danube.subscribe({ ...billing, ack: "manual" });
      let count = 0;
      void orders.run(({ ack }) => {
        const ms = delayMs(count++);
        void (ms === undefined || sim.sleep(ms).then(ack));
      });
      await fixture.publish(50);
      return { ...fixture, orders };
    }

    scenario.each<[string, (i: number) => number, string[]]>([
      ["does not warn about jobs of 25 s", () => 25_000, []],
      ["does not warn about jobs that slow down from 25 s to 45 s", (i) => (i < 20 ? 25_000 : 45_000), []],
      ["warns about jobs of 60 s only in the first window", () => 60_000, ["ACK_MISSING"]],
    ])("%s", async (sim, _, delayMs, warnings) => {
      const { app, danube, orders } = await ackLate(sim, delayMs);
      await sim.until(() => orders.status().handled >= 10, 120_000);
      while (orders.status().handled < 50) {
        expect([danube.health().ready, danube.status().stalls]).toEqual([true, []]);
        await sim.sleep(1_000);
      }
      expect(app.warnings().map(({ code }) => code)).toEqual(warnings);
    });

    scenario.each([0, 25_000])("reports a code path without ack() if the others take %i ms", async (sim, ms) => {
      const { app, danube, orders } = await ackLate(sim, (i) => (i % 2 === 0 ? ms : undefined));
      await sim.until(() => orders.status().received >= 20, 600_000);
      await sim.until(() => app.warnings("ACK_MISSING").length > 0, Math.max(reportMs, 2 * ms + 2_000));
      expect(danube.status().stalls).toMatchObject([{ code: "ACK_MISSING" }]);
    });
  });

  describe("after a failover", () => {
    /** Keeps messages flowing until the broker has persisted a cursor, then kills the owner of `owned`. */
    async function failOver(sim: Simulation, cluster: SimulatedCluster, owned: string, pass: () => Promise<unknown>) {
      for (const end = sim.now() + 11_000; sim.now() < end; await sim.sleep(50)) {
        await pass();
      }
      await cluster.kill(ownerOf(cluster, owned));
      await sim.until(() => cluster.topics().find((info) => info.topic === owned)?.servedBy.length === 1);
    }

    scenario("reports that messages may have been skipped after the broker starts a new log", async (sim) => {
      const { cluster, danube, publish, expectStall } = await start(sim, {
        faults: "0.23",
        brokers: 3,
      });
      const orders = await danube.subscribe(billing);
      void orders.run(() => {});
      await failOver(sim, cluster, topic, () => publish(1));
      const before = cluster.messages(topic).length;
      await sim.eventually(() => expect(orders.status().ready).toBe(true));
      await publish(before + 1);
      await expectStall("BACKLOG_SUSPECT", /republish .* sent from 20.*Z/, orders);
      expect(danube.health()).toMatchObject(ready);
    });

    scenario("reports no stall if the new owner has the topic's log", async (sim) => {
      const { cluster, danube, publish } = await start(sim, {
        brokers: 3,
      });
      const orders = await danube.subscribe(billing);
      void orders.run(() => {});
      await failOver(sim, cluster, topic, () => publish(1));
      await sim.sleep(reportMs);
      expect([orders.status().ready, danube.status().stalls]).toEqual([true, []]);
      expect(warningsOf(danube)).not.toContain("SUBSCRIPTION_SUSPECT");
    });

    scenario("a requester keeps receiving replies", async (sim) => {
      const { cluster, danube } = await start(sim, { faults: "0.23", brokers: 3, loadMs: 1 });
      const service = await sim.spawn().connect().subscribe(billing);
      void service.run(({ reply, text }) => reply(text()));
      const { request } = await danube.createRequester({ topic });
      const expectReply = async (timeoutMs = 30_000) =>
        expect((await request("price", { timeoutMs })).text()).toBe("price");
      await failOver(sim, cluster, "/default/_replies", () => expectReply());
      // Replies to a stalled subscription are lost, so these attempts use a short timeout.
      await sim.eventually(() => expectReply(2_000));
      for (let i = 0; i < 50; i++) {
        await expectReply();
      }
    });

    scenario("a requester keeps its subscription if the reply topic loads slowly", async (sim) => {
      const { cluster, danube } = await start(sim, { brokers: 3, loadMs: 2_500 });
      void (await sim.spawn().connect().subscribe(billing)).run(({ reply }) => reply("42"));
      const { request } = await danube.createRequester({ topic });
      const before = danube.status().subscriptions[0]?.subscription;
      await failOver(sim, cluster, "/default/_replies", () => request("price"));
      await sim.sleep(5_000);
      const isKept = danube.status().subscriptions.map(({ subscription }) => subscription === before);
      expect(isKept).toEqual([true]);
      expect((await request("price")).text()).toBe("42");
    });
  });
});

describe("a healthy application", () => {
  scenario("reports no stall during normal operation", async (sim) => {
    const { danube, publish, expectHealthy } = await start(sim);
    const subscribe = (subscription: string) => danube.subscribe({ topic, subscription, type: "exclusive" });
    const [drained, serial, parallel, standby] = await Promise.all(["a", "b", "c", "d"].map(subscribe));
    await sim.spawn().connect().subscribe({ topic, subscription: "d", type: "exclusive" });
    await sim.eventually(() => expect(standby?.status().partitions[0]?.state).toBe("standby"));
    await publish(1_000, (i) => `customer-${i}`);
    expect(await texts(drained as Subscription, 1_000, 60_000)).toHaveLength(1_000);
    void drained?.run(() => {});
    void serial?.run(hang);
    void parallel?.run(hang, { concurrency: 16 });
    await expectHealthy();
  });
});

scenario.each(["ready()", "one burst", "a fixed concurrency"])(
  "reports no stall during a bulk load that uses %s",
  async (sim, mode) => {
    const { cluster, danube, expectHealthy } = await start(sim);
    const producer = await danube.createProducer({ topic, sendTimeoutMs: 120_000 });
    cluster.fault({ rpc: "SendMessage", delayMs: 100, times: 10_000 });
    const load = async (pace: (sending: Promise<unknown>) => unknown) => {
      while (danube.status().state === "open") {
        await pace(producer.send("row").catch(() => {}));
      }
    };
    if (mode === "ready()") {
      void load(producer.ready);
    } else {
      for (let i = 0; i < 300; i++) {
        void (mode === "one burst" ? producer.send("row").catch(() => {}) : load((sending) => sending));
      }
    }
    await expectHealthy();
  },
);

describe("a healthy application with replicas", () => {
  scenario("reports no stall while replicas and temporary subscriptions open and close", async (sim) => {
    const { danube, admin, publish, expectHealthy } = await start(sim);
    void (await danube.subscribe(billing)).run(() => {});
    const healthy = expectHealthy();
    for (let i = 0; i < 5; i++) {
      const replica = sim.spawn().connect();
      const page = await danube.subscribe({ topic, subscription: `page-${i}`, temporary: true, admin });
      void (await replica.subscribe(billing)).run(() => {});
      await publish(400);
      await Promise.all([replica.close(), page.close()]);
      expect(warningsOf(replica)).toEqual([]);
    }
    await healthy;
  });
});
