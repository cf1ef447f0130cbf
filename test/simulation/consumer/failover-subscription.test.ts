import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "failover" } as const;
const settleMs = 3_000;

describe.each([true, false])("failover (ManageTopic: %s)", (hasPermission) => {
  async function setUp(sim: Simulation, topicOptions: NewTopicOptions = {}, options: BrokerOptions = {}) {
    const cluster = await sim.startCluster(options);
    await cluster.createTopic(topic, topicOptions);
    if (!hasPermission) {
      for (const rpc of ["ExplainConsumerStall", "GetSubscriptionFailurePolicy"] as const) {
        cluster.fault({ rpc, ...denied });
      }
    }
    /** The messages that any replica has handled, in order. */
    const all: string[] = [];

    async function start(overrides: Partial<SubscribeOptions> = {}, waitMs = settleMs, rttMs = 4) {
      const app = sim.spawn({ rttMs });
      const orders = await app.connect().subscribe({ ...billing, ...overrides });
      const handled: string[] = [];
      void orders.run(({ text }) => {
        handled.push(text());
        all.push(text());
      });
      await sim.sleep(waitMs);
      return { app, orders, handled, states: () => orders.status().partitions.map(({ state }) => state) };
    }

    /** Publishes `count` messages, one every `intervalMs`. */
    async function publish(count: number, intervalMs: number) {
      const sent = numberedTexts(count);
      for (const text of sent) {
        await cluster.publish(topic, text);
        await sim.sleep(intervalMs);
      }
      return sent;
    }

    return { cluster, all, start, publish };
  }

  scenario.each([
    ["crashes", "reliable"],
    ["closes", "reliable"],
    ["crashes", "non-reliable"],
    ["closes", "non-reliable"],
  ] as const)("the first replica stays active until it %s (%s)", async (sim, end, dispatch) => {
    const { cluster, start, publish } = await setUp(sim, { dispatch });
    const [first, second, third] = [await start(), await start(), await start()];
    const sent = await publish(3, 100);
    expect([first.handled, second.states(), third.states()]).toEqual([sent, ["attached"], ["attached"]]);
    await (end === "crashes" ? first.app.kill() : first.orders.close());
    await sim.sleep(10);
    const later = await publish(30, 100);
    expect([second.handled, third.handled, second.orders.status().missed]).toEqual([later, [], 0]);
    expect([cluster.calls("Subscribe"), cluster.calls("ReceiveMessages")]).toEqual([3, 3]);
    expect([second, third].flatMap(({ app }) => app.warnings())).toEqual([]);
  });

  scenario("a waiting replica takes over all partitions", async (sim) => {
    const { start, publish } = await setUp(sim, { partitions: 3 }, { brokers: 3 });
    const [active, waiting] = [await start(), await start()];
    active.app.kill();
    await publish(3, 100);
    expect(waiting.handled).toHaveLength(3);
  });

  scenario("a rolling deploy runs every message once, and one at a time", async (sim) => {
    const { cluster } = await setUp(sim);
    const steps: string[] = [];
    async function deploy() {
      const app = sim.spawn();
      const orders = await app.connect().subscribe(billing);
      void orders.run(async ({ text }) => {
        steps.push(`start ${text()}`);
        await app.sleep(400);
        steps.push(`end ${text()}`);
      });
      return { app, orders };
    }
    let replica = await deploy();
    const sent = numberedTexts(40);
    for (const text of sent) {
      await cluster.publish(topic, text);
    }
    for (let i = 0; i < 3; i++) {
      const successor = await deploy();
      await sim.sleep(settleMs);
      await replica.orders.close();
      expect(replica.app.warnings()).toEqual([]);
      replica = successor;
    }
    await sim.sleep(20_000);
    expect(steps).toEqual(sent.flatMap((text) => [`start ${text}`, `end ${text}`]));
  });

  scenario("a long job causes no warning", async (sim) => {
    const { cluster, start } = await setUp(sim);
    const app = sim.spawn();
    let starts = 0;
    void (await app.connect().subscribe(billing)).run(() => app.sleep(600_000).then(() => void starts++));
    const waiting = await start();
    await cluster.publish(topic, "long");
    await cluster.publish(topic, "next");
    await sim.sleep(610_000);
    expect([starts, waiting.handled, app.warnings(), waiting.app.warnings()]).toEqual([1, [], [], []]);
  });

  scenario.each(["move", "restart"])("one replica handles all messages after a %s", async (sim, event) => {
    const { cluster, start, publish } = await setUp(sim, {}, { brokers: 2 });
    const replicas = [await start(), await start()];
    const owner = ownerOf(cluster, topic);
    if (event === "move") {
      await cluster.moveTopic(topic, 1 - owner);
    } else {
      await cluster.kill(owner);
      await sim.sleep(1_000);
      await cluster.restart(owner);
    }
    const sent = await publish(15, 1_000);
    expect(replicas.map(({ handled }) => handled).sort((a, b) => a.length - b.length)).toEqual([[], sent]);
  });

  /** Starts a distant replica, which returns after a near one. Its jobs take a second each. */
  async function startDistant(sim: Simulation) {
    const app = sim.spawn({ rttMs: 20 });
    const orders = await app.connect().subscribe(billing);
    const started: { text: string; signal: AbortSignal }[] = [];
    void orders.run(({ text }, { signal }) => {
      started.push({ text: text(), signal });
      return app.sleep(text() === "long" ? 60_000 : 1_000, signal);
    });
    return { app, started };
  }

  scenario("a replica that has been replaced during a reconnect aborts its handler", async (sim) => {
    const { cluster, start } = await setUp(sim);
    const { app, started } = await startDistant(sim);
    await cluster.publish(topic, "long");
    await cluster.publish(topic, "next");
    await sim.sleep(100);
    app.link.reset();
    await sim.sleep(10_000);
    expect(started.map(({ signal }) => signal.aborted)).toEqual([false]);

    const second = await start({}, 0);
    app.link.reset();
    await sim.sleep(10_000);
    expect([second.handled, started.map(({ signal }) => signal.aborted)]).toEqual([["long", "next"], [true]]);
  });

  scenario.each(["move", "restart"])("the active replica keeps its role and its job in a %s", async (sim, event) => {
    const { cluster, start } = await setUp(sim, {}, { brokers: 2, failoverMs: 30_000 });
    const { started } = await startDistant(sim);
    const near = await start({}, 0, 1);
    await cluster.publish(topic, "long");
    const owner = ownerOf(cluster, topic);
    for (let i = 0; i < 2; i++) {
      await sim.sleep(5_000);
      if (event === "move") {
        await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
      } else {
        await cluster.kill(owner);
        await sim.sleep(8_000);
        await cluster.restart(owner);
      }
    }
    await sim.sleep(10_000);
    expect([near.handled, near.states(), started.map(({ signal }) => signal.aborted)]).toEqual([
      [],
      ["attached"],
      [false],
    ]);
  });

  scenario.each(["reliable", "non-reliable"] as const)(
    "an idle consumer returns after a move (%s)",
    async (sim, dispatch) => {
      const { cluster, start } = await setUp(sim, { dispatch }, { brokers: 2 });
      const { orders } = await start();
      await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
      await sim.sleep(hasPermission || dispatch === "non-reliable" ? 1_000 : 4_000);
      expect([orders.status().ready, cluster.calls("ReceiveMessages")]).toEqual([true, 2]);
    },
  );

  scenario.each(["reconnect", "move"])(
    "a replica that is replaced in a %s starts no further message",
    async (sim, event) => {
      const { cluster, start, publish } = await setUp(sim, {}, { brokers: 2 });
      const { app, started } = await startDistant(sim);
      const near = await start({}, 0, 1);
      const sent = await publish(8, 1);
      await sim.sleep(100);
      if (event === "move") {
        app.pause();
        await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
        await sim.sleep(5_000);
        app.resume();
      } else {
        app.link.reset();
      }
      await sim.sleep(10_000);
      expect(near.handled).toEqual(sent);
      // The next job starts before a paused process has noticed the move.
      expect(started.map(({ text }) => text)).toEqual(sent.slice(0, event === "move" ? 2 : 1));
    },
  );

  scenario("a replica keeps its waiting messages if the log is lost", async (sim) => {
    const { cluster, publish } = await setUp(sim, {}, { brokers: 2, faults: ["killed-broker-loses-log"] });
    const { started } = await startDistant(sim);
    const sent = await publish(10, 1);
    await sim.sleep(100);
    await cluster.kill(ownerOf(cluster, topic));
    await sim.sleep(15_000);
    expect(started.map(({ text, signal }) => [text, signal.aborted])).toEqual(sent.map((text) => [text, false]));
  });

  scenario("of two replicas with the same name, the newer one takes over", async (sim) => {
    const { start, publish } = await setUp(sim);
    const [older, newer] = [await start({ name: "ledger" }), await start({ name: "ledger" }, 10_000)];
    const sent = await publish(3, 100);
    expect([older.states(), newer.handled]).toEqual([["standby"], sent]);
    await newer.orders.close();
    await publish(1, 1_000);
    expect(older.handled).toHaveLength(1);
  });

  describe("if the subscription was loaded as exclusive", () => {
    scenario("a replica waits on standby", async (sim) => {
      const { start, publish } = await setUp(sim);
      const first = await start({ type: "exclusive" }, 0);
      const second = await start();
      expect([second.states(), second.app.events.map(({ type }) => type).filter((type) => type === "standby")]).toEqual(
        [["standby"], ["standby"]],
      );
      await first.orders.close();
      const sent = await publish(1, 1_000);
      expect([second.handled, second.states(), second.app.warnings()]).toEqual([sent, ["attached"], []]);
    });
  });
});
