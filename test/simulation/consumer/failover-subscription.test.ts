import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "failover" } as const;
/** Long enough for a displaced replica to go on standby, with or without ManageTopic. */
const settleMs = 3_000;

describe.each([true, false])("failover (ManageTopic: %s)", (hasPermission) => {
  async function setUp(sim: Simulation, topicOptions: NewTopicOptions = {}, options: BrokerOptions = {}) {
    const cluster = await sim.startCluster(options);
    await cluster.createTopic(topic, topicOptions);
    if (!hasPermission) {
      cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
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
    ["crashes", 1],
    ["crashes", 3],
    ["closes", 1],
    ["closes", 3],
  ])("after the active replica %s, one of %i standbys takes over within a second", async (sim, end, count) => {
    const { all, start, publish } = await setUp(sim);
    const standbys = [];
    for (let i = 0; i < count; i++) {
      standbys.push(await start());
    }
    const active = await start({}, 10_000);
    await (end === "crashes" ? active.app.kill() : active.orders.close());
    const publishing = publish(30, 100);
    await sim.until(() => all.length > 0, 1_000);
    expect(all).toEqual(await publishing);
    await sim.sleep(settleMs);
    expect(standbys.filter(({ orders }) => orders.status().ready)).toHaveLength(1);
    expect(standbys.flatMap(({ app }) => app.warnings())).toEqual([]);
  });

  scenario("a standby takes over all partitions, and yields them to the next replica", async (sim) => {
    const { all, start, publish } = await setUp(sim, { partitions: 3 }, { brokers: 3 });
    const standby = await start();
    (await start()).app.kill();
    await publish(3, 0);
    await sim.until(() => all.length === 3, 1_000);
    const newest = await start();
    await publish(3, 100);
    expect([standby.states(), newest.handled.length]).toEqual([["standby", "standby", "standby"], 3]);
  });

  scenario("a standby of an idle topic reports the takeover after a close", async (sim) => {
    const { start } = await setUp(sim);
    const standby = await start();
    await (await start()).orders.close();
    await sim.until(() => standby.orders.status().ready, 1_000);
  });

  scenario.each([4, 60])("a standby leaves a busy topic to the newest replica (%i ms away)", async (sim, rttMs) => {
    const { start, publish } = await setUp(sim);
    const standby = await start();
    await start();
    const publishing = publish(400, 2);
    const newest = await start({}, settleMs, rttMs);
    expect(newest.handled.at(-1)).toBe((await publishing).at(-1));
    expect([standby.handled, newest.states()]).toEqual([[], ["attached"]]);
  });

  scenario("a standby leaves the subscription to a replica that starts right after a close", async (sim) => {
    const { start, publish } = await setUp(sim);
    const standby = await start();
    await (await start()).orders.close();
    const newest = await start();
    const sent = await publish(3, 500);
    expect([standby.handled, newest.handled]).toEqual([[], sent]);
    newest.app.kill();
    await publish(1, 1_000);
    expect(standby.handled).toHaveLength(1);
  });

  scenario("a standby never takes the stream to probe", async (sim) => {
    const { cluster, start } = await setUp(sim);
    await start();
    await start();
    const streams = cluster.calls("ReceiveMessages");
    await sim.sleep(15_000);
    expect(cluster.calls("ReceiveMessages")).toBe(streams);
  });

  scenario.each(["move", "restart", "reset"])(
    "the roles survive a %s, and so does the takeover",
    async (sim, event) => {
      const { cluster, start, publish } = await setUp(sim, {}, { brokers: 2 });
      const standby = await start();
      const active = await start({}, 11_000);
      const owner = ownerOf(cluster, topic);
      if (event === "move") {
        await cluster.moveTopic(topic, 1 - owner);
      } else if (event === "restart") {
        await cluster.kill(owner);
        await sim.sleep(1_000);
        await cluster.restart(owner);
      } else {
        standby.app.link.reset();
      }
      const sent = await publish(15, 1_000);
      expect([standby.handled, active.handled]).toEqual([[], sent]);
      active.app.kill();
      await publish(1, 1_000);
      expect(standby.handled).toHaveLength(1);
    },
  );

  scenario("a standby takes over although a proxy refuses CloseConsumer", async (sim) => {
    const { cluster, start, publish } = await setUp(sim);
    cluster.fault({ rpc: "CloseConsumer", ...denied });
    const standby = await start();
    await (await start()).orders.close();
    const sent = await publish(1, 1_000);
    expect([standby.handled, standby.app.warnings()]).toEqual([sent, []]);
  });

  scenario("a standby that closes leaves no consumer behind", async (sim) => {
    const { start } = await setUp(sim, {}, { maxConsumersPerSubscription: 2 });
    const standby = await start();
    await start();
    await standby.orders.close();
    expect((await start({ name: "other" }, 0)).states()).toEqual(["attached"]);
  });

  describe("on a non-reliable topic", () => {
    scenario.each([10, 5_000])("a standby handles every message after a crash (%i ms apart)", async (sim, ms) => {
      const { start, publish } = await setUp(sim, { dispatch: "non-reliable" });
      const standby = await start();
      (await start()).app.kill();
      await sim.sleep(10);
      const sent = await publish(ms < 1_000 ? 150 : 3, ms);
      expect([standby.handled, standby.states(), standby.app.warnings()]).toEqual([sent, ["attached"], []]);
    });

    scenario("a standby handles the messages that it gets while a newer replica starts", async (sim) => {
      const { all, start, publish } = await setUp(sim, { dispatch: "non-reliable" });
      const standby = await start();
      const old = await start();
      const publishing = publish(200, 5);
      const newest = await start({}, settleMs, 40);
      const sent = await publishing;
      expect(standby.handled.length).toBeGreaterThan(0);
      expect(all.length + old.orders.status().dropped + newest.orders.status().dropped).toBe(sent.length);
      expect([standby.states(), newest.handled.at(-1)]).toEqual([["standby"], sent.at(-1)]);
    });
  });

  describe("with different names", () => {
    scenario.each(["crashes", "closes"])("the first replica stays active until it %s", async (sim, end) => {
      const { start, publish } = await setUp(sim);
      const first = await start({ name: "pod-1" }, 0);
      const second = await start({ name: "pod-2" }, 0);
      const sent = await publish(3, 100);
      expect([first.handled, second.handled, second.states()]).toEqual([sent, [], ["attached"]]);
      await (end === "crashes" ? first.app.kill() : first.orders.close());
      await publish(1, 100);
      expect([second.handled.length, second.orders.status().missed, second.app.warnings()]).toEqual([1, 0, []]);
    });

    scenario("a replica that has been replaced during a reconnect aborts its handler", async (sim) => {
      const { cluster, start } = await setUp(sim);
      const app = sim.spawn({ rttMs: 20 });
      const orders = await app.connect().subscribe({ ...billing, name: "pod-1" });
      const signals: AbortSignal[] = [];
      void orders.run((_, { signal }) => {
        signals.push(signal);
        return app.sleep(60_000, signal);
      });
      await cluster.publish(topic, "job");
      await cluster.publish(topic, "next");
      await sim.sleep(100);
      app.link.reset();
      await sim.sleep(10_000);
      expect(signals.map(({ aborted }) => aborted)).toEqual([false]);

      const second = await start({ name: "pod-2" }, 0);
      app.link.reset();
      await sim.sleep(10_000);
      expect([second.handled, signals.map(({ aborted }) => aborted)]).toEqual([["job", "next"], [true]]);
    });
  });

  describe("if the subscription was loaded as exclusive", () => {
    scenario("a replica with another name waits on standby", async (sim) => {
      const { start, publish } = await setUp(sim);
      const first = await start({ type: "exclusive" }, 0);
      const second = await start({ name: "pod-2" });
      expect([second.states(), second.app.events.map(({ type }) => type).filter((type) => type === "standby")]).toEqual(
        [["standby"], ["standby"]],
      );
      await first.orders.close();
      const sent = await publish(1, 1_000);
      expect([second.handled, second.states(), second.app.warnings()]).toEqual([sent, ["attached"], []]);
    });

    scenario("a standby with the same name takes over after a close", async (sim) => {
      const { cluster, start, publish } = await setUp(sim);
      await (await start({ type: "exclusive" }, 0)).orders.close();
      const standby = await start();
      const active = await start({}, 10_000);
      expect(cluster.calls("Subscribe")).toBe(4);
      await active.orders.close();
      const sent = await publish(1, 1_000);
      expect(standby.handled).toEqual(sent);
    });
  });

  scenario("a standby stops waiting under its own name if the subscription was loaded as shared", async (sim) => {
    const { all, start, publish } = await setUp(sim);
    await (await start({ type: "shared" }, 0)).orders.close();
    const standby = await start();
    const active = await start();
    await publish(100, 10);
    await sim.sleep(500);
    expect(all.splice(0)).toHaveLength(100);
    const sent = await publish(50, 10);
    expect([all, standby.handled, active.states()]).toEqual([sent, [], ["attached"]]);
  });
});
