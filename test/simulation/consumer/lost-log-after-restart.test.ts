import { describe, expect } from "vitest";
import type { Danube, Subscription } from "../../../src/entries/main.ts";
import type { BrokerFault } from "../../../src/entries/testing.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";
import { audit, billing, delayed, faults, start, texts, topic } from "./cursor-repair-fixture.ts";

async function startRestartable(sim: Simulation, exported: number, more: BrokerFault[], proxy = false) {
  const fixture = await start(sim, exported, { faults: [...faults, ...more], proxy });

  /** Stops the owner once the cursor is stored, and starts it again before the failover. */
  async function restart(whileDown?: () => unknown): Promise<void> {
    await sim.sleep(20_000);
    fixture.handled.length = 0;
    await fixture.cluster.kill(1);
    await sim.sleep(15_000);
    await whileDown?.();
    await fixture.cluster.restart(1);
  }

  return { ...fixture, restart };
}

describe.each([
  [0, false],
  [7, false],
  [0, true],
  [7, true],
])("a broker comes back with only its %i exported messages (lists the others: %s)", (exported, listsLost) => {
  const losesLog: BrokerFault[] = listsLost ? ["restart-loses-log", "lost-log-stays-listed"] : ["restart-loses-log"];
  const startLosing = (sim: Simulation) => startRestartable(sim, exported, losesLog);

  scenario.each(["exclusive", "failover", "shared", "key-shared"] as const)(
    "two %s replicas handle each new message once, and report only the lost log",
    async (sim, type) => {
      const { publish, consume, restart, expectHandled } = await startLosing(sim);
      const replicas = [await consume({ type }), await consume({ type })];
      await publish("old", 30);
      await restart();
      await sim.sleep(8_000);
      await publish("new", 10);
      await expectHandled(texts("new", 10));
      const reports = replicas.flatMap(({ app }) => app.warnings("BACKLOG_SUSPECT"));
      expect(reports.length).toBeGreaterThan(0);
      expect(reports.filter(({ message }) => message.includes("seek"))).toEqual([]);
    },
  );

  scenario.each([1, 10, 50])("a consumer gets the %i messages that were sent before its return", async (sim, count) => {
    const { publish, consume, restart, expectHandled } = await startLosing(sim);
    const { app } = await consume();
    await publish("old", 30);
    await restart(() => app.pause());
    await delayed(app, () => publish("new", count));
    await expectHandled(texts("new", count));
  });

  scenario("a consumer behind a proxy gets the new messages", async (sim) => {
    const { publish, consume, restart, expectHandled } = await startRestartable(sim, exported, losesLog, true);
    await consume();
    await publish("old", 30);
    await restart();
    await sim.sleep(8_000);
    await publish("new", 10);
    await expectHandled(texts("new", 10));
  });

  scenario("a consumer whose connection has gone silent gets the new messages", async (sim) => {
    const { publish, consume, restart, expectHandled } = await startLosing(sim);
    const { app } = await consume();
    await publish("old", 30);
    await sim.sleep(1_000);
    const endHang = app.link.hang();
    await restart();
    endHang();
    await sim.sleep(20_000);
    await publish("new", 10);
    await expectHandled(texts("new", 10));
  });

  scenario("a consumer that had no stream throughout gets the new messages, and reports the loss", async (sim) => {
    const { handled, publish, consume, restart, expectHandled } = await startLosing(sim);
    const { app, orders } = await consume({ type: "shared" });
    await publish("old", 30);
    await orders.stop();
    await publish("released", 1);
    await restart();
    await sim.sleep(5_000);
    void orders.run(({ text }) => void handled.push(text()));
    await sim.sleep(5_000);
    await publish("new", 10);
    await expectHandled(texts("new", 10));
    expect(app.warnings("BACKLOG_SUSPECT")).not.toEqual([]);
  });

  scenario("a consumer that returns late keeps an operator's seek", async (sim) => {
    const { admin, publish, consume, restart, expectHandled } = await startLosing(sim);
    const { app } = await consume();
    await publish("old", 30);
    await sim.sleep(1_000);
    await delayed(app, async () => {
      await restart();
      await publish("new", 10);
      await sim.sleep(15_000);
      await admin.subscriptions.seek(topic, "billing", exported + 8);
    });
    await expectHandled(["new 8", "new 9"]);
  });

  scenario("if the seek is denied, the report names the command", async (sim) => {
    const { cluster, publish, consume, restart } = await startLosing(sim);
    cluster.fault({ rpc: "SeekSubscription", code: 7, times: 1e9 });
    const { app } = await consume();
    await publish("old", 30);
    await restart();
    await sim.sleep(5_000);
    const command = `danube-js subscriptions seek ${topic} billing ${exported}\``;
    expect(app.warnings("BACKLOG_SUSPECT")).toMatchObject([{ message: expect.stringContaining(command) }]);
  });

  scenario.each([
    ["was sending", true],
    ["was idle", false],
  ])("a producer that %s repairs the cursor of a consumer that is down", async (sim, _, isSending) => {
    const { consume, produce, restart, expectHandled } = await startLosing(sim);
    const { orders } = await consume();
    const { app, send } = await produce();
    await sim.sleep(2_000);
    await send("old", 30);
    await sim.sleep(1_000);
    await orders.close();
    let sent: Promise<unknown> | undefined;
    await restart(async () => {
      sent = isSending ? send("new", 50) : undefined;
      await sim.sleep(1_000);
    });
    await (sent ?? sim.sleep(5_000).then(() => send("new", 50)));
    await sim.sleep(5_000);
    await consume();
    await expectHandled(texts("new", 50));
    // An idle producer cannot tell the restart from a deletion of the topic.
    const report = { message: expect.stringContaining("has lost the end of the log") };
    expect(app.warnings("BACKLOG_SUSPECT")).toMatchObject(isSending ? [report] : []);
  });
});

describe.each([0, 1, 7])(
  "a long log with %i exported messages, whose end the broker cannot read in time",
  (exported) => {
    const startLong = (sim: Simulation) => startRestartable(sim, exported, ["long-log-hides-end"]);

    scenario.each(["restart", "move"])("makes no client seek or warn after a %s", async (sim, event) => {
      const { cluster, handled, consume, produce, restart, expectHandled, seeks } = await startLong(sim);
      const producer = await produce({ subscriptions: [billing, audit] });
      const { app } = await consume();
      await sim.sleep(2_000);
      await producer.send("old", 30);
      await (event === "restart" ? restart() : sim.sleep(1_000).then(() => cluster.moveTopic(topic, 2)));
      handled.length = 0;
      await sim.sleep(5_000);
      await producer.send("new", 3);
      await expectHandled(texts("new", 3));
      expect([seeks(), app.warnings("BACKLOG_SUSPECT"), producer.app.warnings()]).toEqual([0, [], []]);
    });

    scenario("does not make a producer seek that was sending during a restart", async (sim) => {
      const { consume, produce, restart, expectHandled, seeks } = await startLong(sim);
      const { orders } = await consume();
      const { app, send } = await produce();
      await sim.sleep(2_000);
      await send("old", 30);
      await sim.sleep(1_000);
      await orders.close();
      await restart(async () => {
        void send("new", 3);
        await sim.sleep(1_000);
      });
      await sim.sleep(5_000);
      await consume();
      await expectHandled(texts("new", 3));
      expect([seeks(), app.warnings()]).toEqual([0, []]);
    });

    scenario("does not make a producer that starts after a restart seek", async (sim) => {
      const { publish, consume, produce, restart, expectHandled, seeks } = await startLong(sim);
      const { orders } = await consume();
      await publish("old", 30);
      await orders.close();
      await restart();
      await (await produce({ subscriptions: [billing] })).send("new", 3);
      await sim.sleep(5_000);
      await consume();
      await expectHandled(texts("new", 3));
      expect(seeks()).toBe(0);
    });
  },
);

scenario("a consumer that has only lost its connection does not examine the log", async (sim) => {
  const { cluster, publish, consume, expectHandled } = await start(sim, 0);
  const { app } = await consume();
  await publish("old", 3);
  await sim.sleep(1_000);
  const reads = cluster.calls("GetTopicTimeRange");
  app.link.reset();
  await publish("new", 3);
  await expectHandled([...texts("old", 3), ...texts("new", 3)]);
  expect(cluster.calls("GetTopicTimeRange")).toBe(reads);
});

scenario("a producer whose topic has been recreated on the same broker does not seek", async (sim) => {
  const cluster = await sim.startCluster();
  const app = sim.spawn();
  const { send } = await app.connect().createProducer({ topic, subscriptions: [billing] });
  await sim.sleep(2_000);
  await Promise.all(texts("old", 3).map((text) => send(text)));
  await app.connectAdmin().topics.delete(topic);
  await sim
    .spawn()
    .connect()
    .createProducer({ topic, subscriptions: [billing] });
  await send("new");
  await sim.sleep(5_000);
  expect([cluster.calls("SeekSubscription"), app.warnings("BACKLOG_SUSPECT")]).toEqual([0, []]);
});

scenario("a consumer of a non-reliable topic subscribes again without a further call", async (sim) => {
  const { cluster, app } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  const calls: string[] = [];
  const danube = app.connect({
    interceptors: [
      (next) => (request) => {
        calls.push(request.method.name);
        return next(request);
      },
    ],
  });
  void (await danube.subscribe({ topic, subscription: "billing" })).run(() => {});
  await cluster.publish(topic, "first");
  await cluster.publish(topic, "second");
  await sim.sleep(1_000);
  await cluster.restart(0);
  await sim.sleep(5_000);
  expect(calls[calls.lastIndexOf("Subscribe") - 1]).toBe("TopicLookup");
});

scenario(
  "a producer does not wait for the subscriptions if its broker has the topic back with its log",
  async (sim) => {
    const { cluster, produce } = await start(sim, 0);
    const { send } = await produce({ subscriptions: [billing] });
    await sim.sleep(2_000);
    await send("old", 3);
    await sim.sleep(2_000);
    await cluster.moveTopic(topic, 2);
    await cluster.moveTopic(topic, 1);
    await sim.sleep(30_000);
    const startedAt = sim.now();
    await send("new", 1);
    expect(sim.now() - startedAt).toBeLessThan(200);
  },
);

scenario.each([
  [0, 0],
  [undefined, 1],
])("with failoverHoldMs %s, a producer asks a restarted broker %i time(s) about its log", async (sim, ms, count) => {
  const { cluster, produce } = await start(sim, 0);
  const { send } = await produce({ failoverHoldMs: ms });
  await send("old", 3);
  await cluster.restart(1);
  const reads = cluster.calls("GetTopicTimeRange");
  await send("new", 1);
  expect(cluster.calls("GetTopicTimeRange") - reads).toBe(count);
});

scenario.each([true, false])(
  "a first message from a fast clock does not make a long log look new (ReadPayload: %s)",
  async (sim, canPeek) => {
    const { cluster, publish, consume, produce, restart, expectHandled, seeks } = await startRestartable(sim, 0, [
      "long-log-hides-end",
    ]);
    if (!canPeek) {
      cluster.fault({ rpc: "PeekMessages", code: 7, times: 1e9 });
    }
    const app = sim.spawn();
    app.skewClock(60_000);
    await (await produce({}, app)).send("first", 1);
    const consumer = await consume();
    await publish("old", 30);
    await restart();
    await expectHandled([]);
    expect([seeks(), consumer.app.warnings("BACKLOG_SUSPECT")]).toEqual([0, []]);
  },
);

scenario("a consumer that was cut off does not rewind what a replica has handled in a recreated topic", async (sim) => {
  const { cluster, admin } = await setUp(sim);
  const handled: string[] = [];
  const app = sim.spawn();
  async function consume(danube: Danube): Promise<Subscription> {
    const orders = await danube.subscribe({ topic, subscription: "billing", type: "shared" });
    void orders.run(({ text }) => void handled.push(text()));
    return orders;
  }
  async function publish(prefix: string, count: number): Promise<void> {
    await Promise.all(texts(prefix, count).map((text) => cluster.publish(topic, text)));
    await sim.sleep(1_000);
  }
  await cluster.createTopic(topic);
  await consume(app.connect());
  await publish("old", 20);
  const endOutage = app.link.hang();
  app.link.reset();
  await admin.topics.delete(topic);
  await cluster.createTopic(topic);
  const replica = await consume(sim.spawn().connect());
  await publish("new", 50);
  await replica.close();
  await sim.sleep(15_000);
  // Attempts that fail at once, as with a refused connection.
  const endRefusals = cluster.fault({ rpc: "TopicLookup", code: 14, times: 1e9 });
  endOutage();
  await sim.sleep(5_000);
  endRefusals();
  await sim.sleep(15_000);
  expect(handled).toEqual([...texts("old", 20), ...texts("new", 50)]);
});

scenario("a producer reports no loss if its broker has exported the whole log before a restart", async (sim) => {
  const { cluster, publish, consume, produce, seeks } = await start(sim, 0);
  await (await consume()).orders.close();
  const app = sim.spawn();
  app.skewClock(50);
  const { send } = await produce({}, app);
  await sim.sleep(2_000);
  await send("old", 3);
  await publish("other", 1);
  // The embedded broker exports a log only when its topic moves.
  await cluster.moveTopic(topic, 2);
  await cluster.moveTopic(topic, 1);
  await cluster.kill(1);
  await Promise.all([send("new", 1), sim.sleep(1_000).then(() => cluster.restart(1))]);
  expect([seeks(), app.warnings()]).toEqual([0, []]);
});

scenario.each([0, 7])(
  "without ManageTopic, a consumer that gets a reused offset names the seek to %i",
  async (sim, exported) => {
    const { cluster, publish, consume, deny } = await startRestartable(sim, exported, ["restart-loses-log"]);
    deny();
    const { app } = await consume({ type: "exclusive" });
    await publish("old", 30);
    await sim.sleep(11_000);
    await publish("recent", 5);
    await cluster.restart(1);
    await sim.sleep(5_000);
    await publish("new", 40);
    await sim.sleep(5_000);
    const command = `danube-js subscriptions seek ${topic} billing ${exported}\``;
    expect(app.warnings("BACKLOG_SUSPECT")).toMatchObject([{ message: expect.stringContaining(command) }]);
  },
);

describe.each([0, 7])("a failover after %i exported messages, whose lost messages stay listed", (exported) => {
  const startListing = (sim: Simulation) => start(sim, exported, { faults: [...faults, "lost-log-stays-listed"] });

  scenario.each([0, 10, 50])(
    "a consumer gets all new messages, %i of them from before its return",
    async (sim, count) => {
      const { publish, consume, failOver, expectHandled } = await startListing(sim);
      const { app } = await consume();
      await publish("old", 30);
      await failOver(() => app.pause());
      await delayed(app, () => publish("early", count));
      await sim.sleep(5_000);
      await publish("new", 3);
      await expectHandled([...texts("early", count), ...texts("new", 3)]);
    },
  );

  scenario.each(["running", "starting"])(
    "a %s producer repairs the cursor of a consumer that is down",
    async (sim, state) => {
      const { consume, produce, failOverWithoutConsumer, expectHandled } = await startListing(sim);
      const running = await failOverWithoutConsumer(30);
      const { send } = state === "running" ? running : await produce({ subscriptions: [billing] });
      await send("new", 5);
      await sim.sleep(5_000);
      await consume();
      await expectHandled(texts("new", 5));
    },
  );
});
