import { describe, expect } from "vitest";
import { failoverMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import { audit, billing, delayed, start, texts, topic } from "./cursor-repair-fixture.ts";

describe.each([0, 7])("with %i exported messages", (exported) => {
  scenario.each(["exclusive", "failover", "shared", "key-shared"] as const)(
    "two %s replicas handle each new message once, and report only the lost log",
    async (sim, type) => {
      const { publish, consume, failOver, expectHandled, seeks } = await start(sim, exported);
      const replicas = [await consume({ type }), await consume({ type })];
      await publish("old", 30);
      await failOver();
      await sim.sleep(8_000);
      await publish("new", 10);
      await expectHandled(texts("new", 10));
      // Replicas that arrive together may both find the cursor at the end of an empty log.
      expect(seeks()).toBeLessThanOrEqual(replicas.length);
      const reports = replicas.flatMap(({ app }) => app.warnings("BACKLOG_SUSPECT"));
      expect(reports.length).toBeGreaterThan(0);
      expect(reports.filter(({ message }) => message.includes("seek"))).toEqual([]);
    },
  );

  scenario.each([10, 50])("a consumer gets the %i messages that were sent before its return", async (sim, count) => {
    const { publish, consume, failOver, expectHandled } = await start(sim, exported);
    const { app } = await consume();
    await publish("old", 30);
    await failOver(() => app.pause());
    await delayed(app, () => publish("new", count));
    await expectHandled(texts("new", count));
    expect(app.warnings("BACKLOG_SUSPECT")).not.toEqual([]);
  });

  scenario("a consumer that has received nothing since its start gets the new messages", async (sim) => {
    const { publish, consume, failOver, expectHandled } = await start(sim, exported);
    const { orders } = await consume();
    await publish("old", 30);
    await orders.close();
    await consume();
    await failOver();
    await sim.sleep(5_000);
    await publish("new", 10);
    await expectHandled(texts("new", 10));
  });

  scenario("a replica that returns late repeats nothing that another has handled", async (sim) => {
    const { publish, consume, failOver, expectHandled, seeks } = await start(sim, exported);
    const [early, late] = [await consume({ type: "shared" }), await consume({ type: "shared" })];
    await publish("old", 30);
    await failOver(() => late.app.pause());
    await delayed(late.app, async () => {
      await sim.sleep(5_000);
      await publish("new", 40);
      await sim.sleep(10_000);
      await early.orders.close();
    });
    await expectHandled(texts("new", 40));
    expect(seeks()).toBe(1);
  });

  scenario("a consumer that returns late keeps an operator's seek", async (sim) => {
    const { admin, publish, consume, failOver, expectHandled } = await start(sim, exported);
    const { app } = await consume();
    await publish("old", 30);
    await failOver(() => app.pause());
    await delayed(app, async () => {
      await publish("new", 10);
      await sim.sleep(15_000);
      await admin.subscriptions.seek(topic, "billing", exported + 8);
    });
    await expectHandled(["new 8", "new 9"]);
  });

  scenario("a consumer that has been cut off keeps an operator's seek", async (sim) => {
    const { cluster, admin, publish, consume, failOver, expectHandled } = await start(sim, exported);
    await consume();
    await publish("old", 30);
    let endOutage = () => {};
    await failOver(() => (endOutage = cluster.fault({ rpc: "TopicLookup", code: 14, times: 1e9 })));
    await sim.sleep(15_000);
    await publish("new", 10);
    endOutage();
    await admin.subscriptions.seek(topic, "billing", exported + 8);
    await expectHandled(["new 8", "new 9"]);
  });

  scenario("a consumer keeps the backlog that has survived", async (sim) => {
    const { admin, publish, consume, failOver, expectHandled } = await start(sim, exported);
    const { app } = await consume();
    await publish("old", 30);
    await failOver(() => app.pause());
    await delayed(app, async () => {
      await publish("new", 2);
      await admin.subscriptions.seek(topic, "billing", 0);
    });
    await expectHandled([...texts("exported", exported), ...texts("new", 2)]);
  });

  scenario("without ManageTopic, the report names the command that delivers the new messages", async (sim) => {
    const { admin, publish, consume, failOver, expectHandled, deny } = await start(sim, exported);
    const endRefusals = deny();
    const { app, danube } = await consume();
    await publish("old", 30);
    await failOver();
    await sim.sleep(5_000);
    await publish("new", 10);
    await expectHandled([]);
    const command = `danube-js subscriptions seek ${topic} billing ${exported}\``;
    expect(app.warnings("BACKLOG_SUSPECT")).toMatchObject([{ message: expect.stringContaining(command) }]);
    for (const end of endRefusals) {
      end();
    }
    await admin.subscriptions.seek(topic, "billing", exported);
    await expectHandled(texts("new", 10));
    expect(danube.status().stalls).toMatchObject([{ message: expect.not.stringContaining("seek") }]);
    expect(app.warnings("BACKLOG_SUSPECT")).toHaveLength(1);
  });

  describe.each([
    ["lists", { subscriptions: [billing] }],
    ["does not list", {}],
  ])("for a consumer that is down, a running producer that %s it", (_, options) => {
    scenario.each([1, 50])("delivers %i new messages", async (sim, count) => {
      const { consume, failOverWithoutConsumer, expectHandled, seeks } = await start(sim, exported);
      const { app, send } = await failOverWithoutConsumer(30, options);
      await send("new", count);
      await sim.sleep(5_000);
      await consume();
      await expectHandled(texts("new", count));
      // The producer cannot tell that the consumer has handled the lost messages.
      const advice = `missed messages: billing (${topic}); republish the unhandled messages sent ${exported > 0 ? "from" : "up to"} `;
      const report = { code: "BACKLOG_SUSPECT", message: expect.stringContaining(advice) };
      expect([seeks(), app.warnings()]).toMatchObject([1, [report]]);
    });
  });

  scenario.each([1, 3])("%i producers that start after the failover repair a listed subscription", async (sim, n) => {
    const { publish, consume, produce, failOver, expectHandled } = await start(sim, exported);
    const { orders } = await consume();
    await publish("old", 30);
    await orders.close();
    await failOver();
    const names = texts("producer", n);
    await Promise.all(names.map(async (name) => (await produce({ subscriptions: [billing] })).send(name, 20)));
    await sim.sleep(5_000);
    await consume();
    await expectHandled(names.flatMap((name) => texts(name, 20)));
  });

  scenario("a producer repairs a cursor that other messages pass during its check", async (sim) => {
    const { publish, consume, failOver, expectHandled } = await start(sim, exported);
    const { orders } = await consume();
    await publish("old", 2);
    await sim.sleep(1_000);
    await orders.close();
    await failOver();
    let hasSent = false;
    let others: Promise<void> | undefined;
    const danube = sim.spawn().connect({
      interceptors: [
        (next) => async (request) => {
          hasSent ||= request.method.name === "SendMessage";
          if (hasSent && request.method.name === "ExplainConsumerStall") {
            others ??= publish("other", 3);
            await others;
          }
          return next(request);
        },
      ],
    });
    await (await danube.createProducer({ topic, subscriptions: [billing] })).send("new");
    await sim.sleep(5_000);
    await consume();
    await expectHandled(["new", ...texts("other", 3)]);
  });

  // The messages that follow the first one would overtake such a cursor while the producer examines it.
  describe.each([1, 2, 4])("for a cursor that is ahead by only %i", (ahead) => {
    scenario.each(["partition", "none"] as const)("a running producer with order %s repairs it", async (sim, order) => {
      const { consume, failOverWithoutConsumer, expectHandled } = await start(sim, exported);
      const { send } = await failOverWithoutConsumer(ahead + 1, { order }, sim.spawn({ rttMs: 2 }));
      await send("new", 50);
      await sim.sleep(5_000);
      await consume();
      await expectHandled(texts("new", 50));
    });

    scenario.each([
      [1, "partition"],
      [3, "partition"],
      [1, "none"],
    ] as const)("%i producers with order %s that start after the failover repair it", async (sim, n, order) => {
      const { publish, consume, produce, failOver, expectHandled } = await start(sim, exported);
      const { orders } = await consume();
      await publish("old", ahead + 1);
      await sim.sleep(1_000);
      await orders.close();
      await failOver();
      const names = texts("producer", n);
      const starting = names.map((_, i) =>
        produce({ subscriptions: [billing], order }, sim.spawn({ rttMs: 2 + i / 10 })),
      );
      await Promise.all((await Promise.all(starting)).map(({ send }, i) => send(`producer ${i}`, 20)));
      await sim.sleep(5_000);
      await consume();
      await expectHandled(names.flatMap((name) => texts(name, 20)));
    });
  });

  scenario("a producer repairs the cursor of a consumer that starts while the messages are held", async (sim) => {
    const { consume, failOverWithoutConsumer, expectHandled } = await start(sim, exported);
    const { send } = await failOverWithoutConsumer(30);
    await Promise.all([send("new", 10), sim.sleep(200).then(() => consume())]);
    await expectHandled(texts("new", 10));
  });

  scenario("a producer repairs the cursor of a consumer that has started after the failover", async (sim) => {
    const { consume, failOverWithoutConsumer, expectHandled } = await start(sim, exported);
    const { send } = await failOverWithoutConsumer(30);
    await consume();
    await sim.sleep(60_000);
    await send("new", 10);
    await expectHandled(texts("new", 10));
  });

  scenario("a producer reports a lost log only for subscriptions without a consumer", async (sim) => {
    const { consume, produce, failOver } = await start(sim, exported);
    await consume();
    const { app, send } = await produce();
    await send("old", 30);
    await failOver();
    await sim.sleep(5_000);
    await send("new", 1);
    expect(app.warnings()).toEqual([]);
  });

  scenario("a producer without ManageTopic reports a listed subscription that has no consumer", async (sim) => {
    const { consume, produce, failOver, deny } = await start(sim, exported);
    deny();
    await consume();
    const { app, send } = await produce({ subscriptions: [billing, audit] });
    await sim.sleep(2_000);
    await send("old", 30);
    await failOver();
    await send("new", 1);
    await sim.sleep(5_000);
    const command = `danube-js subscriptions seek ${topic} audit ${exported}\``;
    expect(app.warnings()).toMatchObject([{ code: "BACKLOG_SUSPECT", message: expect.stringContaining(command) }]);
  });

  scenario("no client seeks after a move, a restart, or a failover that keeps the log", async (sim) => {
    const fixture = await start(sim, exported, { faults: ["cursor-is-stored-late"] });
    const { cluster, consume, produce, failOver, expectHandled, seeks } = fixture;
    const { send } = await produce({ subscriptions: [billing, audit] });
    await Promise.all([consume({ type: "shared" }), consume({ type: "shared" })]);
    await send("first", 1);
    await cluster.moveTopic(topic, 2);
    await send("moved", 5);
    await cluster.restart(2);
    await send("restarted", 5);
    await failOver();
    await send("new", 5);
    await expectHandled(texts("new", 5));
    expect(seeks()).toBe(0);
  });
});

scenario("a consumer that starts during the outage gets the new messages", async (sim) => {
  const { cluster, handled, publish, consume, expectHandled } = await start(sim, 0);
  const { orders } = await consume();
  await publish("old", 30);
  await orders.close();
  handled.length = 0;
  await cluster.kill(1);
  await sim.sleep(failoverMs - 10_000);
  await consume();
  await publish("new", 10);
  await expectHandled(texts("new", 10));
});

scenario("a replica without messages leaves the first Subscribe to one that can prove the loss", async (sim) => {
  const { publish, consume, failOver, expectHandled } = await start(sim, 0);
  const witness = await consume({ type: "shared" });
  await publish("old", 30);
  const newcomer = await consume({ type: "shared" });
  await failOver(() => [newcomer, witness].map(({ app }) => app.pause()));
  await delayed(newcomer.app, () => publish("new", 10));
  await delayed(witness.app, () => sim.sleep(2_000));
  await expectHandled(texts("new", 10));
});

scenario(
  "a producer's repair does not create the subscription as which brokers list a name with a slash",
  async (sim) => {
    const { consume, produce, failOver, seeks } = await start(sim, 0);
    await (await consume({ subscription: "audit/eu" })).orders.close();
    const { send } = await produce();
    await send("old", 5);
    await failOver();
    await send("new", 5);
    await sim.sleep(5_000);
    expect(seeks()).toBe(0);
  },
);

scenario("a producer's repair neither aborts a running handler nor repeats a message", async (sim) => {
  const { cluster, produce, failOver, seeks } = await start(sim, 0);
  const orders = await sim.spawn().connect().subscribe({ topic, subscription: "billing" });
  const started: string[] = [];
  const signals: AbortSignal[] = [];
  void orders.run(
    async ({ text }, { signal }) => {
      started.push(text());
      signals.push(signal);
      await sim.sleep(text() === "long 0" ? 300_000 : 0);
    },
    { concurrency: 2 },
  );
  const { send } = await produce();
  await send("old", 5);
  await send("long", 1);
  await failOver();
  await sim.sleep(10_000);
  await send("new", 2);
  await sim.sleep(10_000);
  await cluster.acknowledged(topic, "billing");
  expect(seeks()).toBe(2);
  expect(started).toEqual([...texts("old", 5), "long 0", ...texts("new", 2)]);
  expect(signals[5]?.aborted).toBe(false);
});

scenario("an operator's seek into the exported log counts, although no new message has arrived", async (sim) => {
  const { cluster, admin, consume, produce, failOver, expectHandled } = await start(sim, 0);
  await consume();
  const { send } = await produce();
  await send("kept", 3);
  await cluster.moveTopic(topic, 2);
  await send("old", 5);
  await failOver();
  await sim.sleep(10_000);
  await admin.subscriptions.seek(topic, "billing", "beginning");
  await expectHandled(texts("kept", 3));
});

scenario("no consumer seeks if its broker has handed the topic over before a long outage", async (sim) => {
  const { cluster, publish, consume, seeks } = await start(sim, 0);
  const { app } = await consume({ type: "shared" });
  await publish("old", 30);
  await sim.sleep(5_000);
  const endOutage = cluster.fault({ rpc: "TopicLookup", code: 5, times: 1e9 });
  await delayed(app, async () => {
    await cluster.moveTopic(topic, 2);
    await cluster.kill(1);
  });
  await sim.sleep(failoverMs);
  endOutage();
  await sim.sleep(10_000);
  expect([seeks(), app.warnings("BACKLOG_SUSPECT")]).toEqual([0, []]);
});

scenario("a replica that has received only exported messages does not seek soon after the export", async (sim) => {
  const { cluster, publish, consume, failOver, seeks } = await start(sim, 0);
  await consume({ type: "shared" });
  await publish("old", 30);
  // To a consumer, this looks like a broker that exports its log and takes long to exit.
  await cluster.moveTopic(topic, 2);
  await failOver();
  await sim.sleep(10_000);
  expect(seeks()).toBe(0);
});

scenario("a move that follows a repair does not seek again", async (sim) => {
  const { cluster, publish, consume, failOver, expectHandled, seeks } = await start(sim, 7);
  await consume();
  await publish("old", 30);
  await failOver();
  await sim.sleep(5_000);
  await cluster.moveTopic(topic, cluster.topics()[0]?.owner === 0 ? 2 : 0);
  await sim.sleep(5_000);
  await publish("new", 3);
  await expectHandled(texts("new", 3));
  expect(seeks()).toBe(1);
});

scenario("a repair keeps the subscription's type, policy and window", async (sim) => {
  const { admin, publish, consume, failOver, expectHandled } = await start(sim, 7);
  await consume({ type: "key-shared" });
  await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 90_000 });
  await admin.subscriptions.setWindow(topic, "billing", 50);
  await publish("old", 30);
  await failOver();
  await sim.sleep(5_000);
  await publish("new", 3);
  await expectHandled(texts("new", 3));
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ ackTimeoutMs: 90_000 });
  expect(await admin.subscriptions.window(topic, "billing")).toBe(50);
});

scenario("a seek that fails is repeated", async (sim) => {
  const { cluster, publish, consume, failOver, expectHandled } = await start(sim, 7);
  await consume();
  await publish("old", 30);
  cluster.fault({ rpc: "SeekSubscription", code: 13 });
  await failOver();
  await sim.sleep(5_000);
  await publish("new", 3);
  await expectHandled(texts("new", 3));
});

scenario("the repair uses the admin option", async (sim) => {
  const { handled, publish, failOver, expectHandled } = await start(sim, 7);
  const app = sim.spawn();
  const calls = new Set<string>();
  const danube = app.connect({
    interceptors: [
      (next) => (request) => {
        calls.add(request.method.name);
        return next(request);
      },
    ],
  });
  const orders = await danube.subscribe({ topic, subscription: "billing", admin: app.connectAdmin() });
  void orders.run(({ text }) => void handled.push(text()));
  await publish("old", 30);
  await failOver();
  await sim.sleep(5_000);
  await publish("new", 3);
  await expectHandled(texts("new", 3));
  expect([calls.has("Subscribe"), calls.has("SeekSubscription")]).toEqual([true, false]);
});

scenario("the repair uses the messaging connection if the admin option reaches only the dead broker", async (sim) => {
  const { cluster, publish, consume, failOver, expectHandled } = await start(sim, 7);
  const app = sim.spawn();
  const url = cluster.urls[1] as string;
  await consume({ admin: app.connectAdmin({ url, mapBrokerUrl: () => url }) }, app);
  await publish("old", 30);
  await failOver();
  await sim.sleep(5_000);
  await publish("new", 3);
  await expectHandled(texts("new", 3));
});

scenario.each([
  ["a new subscription of an empty topic", { isNew: true, earlier: 0, pauseMs: 0 }],
  ["a new subscription", { isNew: true, earlier: 2, pauseMs: 0 }],
  ["a log with unexported messages", { isNew: false, earlier: 2, pauseMs: 0 }],
  ["a producer that is suspended after its send", { isNew: false, earlier: 0, pauseMs: 4_000 }],
])("a consumer that comes and goes does not make a producer seek: %s", async (sim, _, { isNew, earlier, pauseMs }) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic);
  const worker = sim.spawn().connect();
  async function handle(limit: number): Promise<void> {
    const orders = await worker.subscribe({ topic, subscription: "billing" });
    await orders.run(() => {}, { limit, forMs: 100 });
    await orders.close();
  }
  await (isNew || handle(1));
  for (const text of texts("earlier", earlier)) {
    await cluster.publish(topic, text);
  }
  await (isNew || handle(2));
  await cluster.kill(0);
  await cluster.restart(0);
  const app = sim.spawn({ rttMs: 200 });
  const { send } = await app.connect().createProducer({ topic, subscriptions: [{ name: "billing" }] });
  await send("job");
  app.pause();
  await handle(1);
  await sim.sleep(pauseMs);
  app.resume();
  await sim.sleep(10_000);
  await cluster.acknowledged(topic, "billing");
  expect([cluster.calls("SeekSubscription"), app.warnings()]).toEqual([0, []]);
});

scenario("a consumer that has come and gone since a producer's start does not make it seek", async (sim) => {
  const { cluster, consume, produce, expectHandled, seeks } = await start(sim, 0);
  await (await consume()).orders.close();
  await cluster.kill(1);
  await cluster.restart(1);
  const { send } = await produce({ subscriptions: [billing] });
  await (await produce()).send("first", 5);
  const { orders } = await consume();
  await sim.sleep(100);
  await orders.close();
  await send("new", 1);
  await sim.sleep(5_000);
  await consume();
  await expectHandled([...texts("first", 5), "new 0"]);
  expect(seeks()).toBe(0);
});

scenario("a producer that starts after the failover repairs a log of one exported message", async (sim) => {
  const { consume, produce, failOverWithoutConsumer, expectHandled } = await start(sim, 1);
  (await failOverWithoutConsumer(30)).app.kill();
  const { send } = await produce({ subscriptions: [billing] });
  await send("new", 5);
  await sim.sleep(5_000);
  await consume();
  await expectHandled(texts("new", 5));
});

scenario.each([
  ["is down", false],
  ["is running", true],
])(
  "a producer whose clock is ahead neither seeks nor reports a loss after a planned move, if the consumer %s",
  async (sim, _, isRunning) => {
    const { cluster, consume, produce, publish, expectHandled, seeks } = await start(sim, 7);
    const { orders } = await consume();
    await (isRunning || orders.close());
    const app = sim.spawn();
    app.skewClock(5_000);
    const { send } = await produce({}, app);
    await send("old", 3);
    await publish("other", 1);
    await cluster.moveTopic(topic, 2);
    // A running consumer is back by then, with its cursor at the end of the log.
    await (isRunning && sim.sleep(2_000));
    await send("new", 1);
    await (isRunning || consume());
    await expectHandled([...texts("old", 3), "other 0", "new 0"]);
    expect([seeks(), app.warnings()]).toEqual([0, []]);
  },
);

describe("failover replicas", () => {
  scenario.each(["active", "waiting"])("skip nothing if the %s one returns first", async (sim, first) => {
    const { consume, publish, failOver, expectHandled } = await start(sim, 10);
    const active = await consume({ type: "failover" });
    const waiting = await consume({ type: "failover" });
    await publish("old", 30);
    const { app } = first === "active" ? waiting : active;
    await failOver(() => app.pause());
    await publish("new", 5);
    await sim.sleep(1_000);
    app.resume();
    await expectHandled(texts("new", 5));
  });

  scenario("skip nothing if one that was demoted before the export returns first", async (sim) => {
    const { cluster, consume, publish, failOver, expectHandled } = await start(sim, 0);
    const demoted = await consume({ type: "failover" }, sim.spawn({ rttMs: 40 }));
    const active = await consume({ type: "failover" }, sim.spawn({ rttMs: 1 }));
    await publish("exported", 10);
    await sim.sleep(1_000);
    await delayed(demoted.app, () => cluster.moveTopic(topic, 2).then(() => sim.sleep(5_000)));
    await publish("old", 30);
    await sim.sleep(40_000);
    expect([demoted.orders.status().handled, active.orders.status().handled]).toEqual([10, 30]);
    await failOver(() => active.app.pause());
    await publish("new", 5);
    await sim.sleep(2_500);
    active.app.resume();
    await expectHandled(texts("new", 5));
  });

  scenario("do not repeat the report of a failover when one is promoted much later", async (sim) => {
    const { consume, publish, failOver } = await start(sim, 10);
    const replicas = [await consume({ type: "failover" }), await consume({ type: "failover" })];
    await publish("old", 30);
    await failOver();
    await sim.sleep(5_000);
    await publish("new", 5);
    await sim.sleep(600_000);
    const [waiting, active] = replicas.toSorted((a, b) => a.orders.status().handled - b.orders.status().handled);
    const reports = waiting?.app.warnings().length;
    await active?.orders.close();
    await publish("later", 5);
    await sim.sleep(5_000);
    expect([waiting?.orders.status().handled, waiting?.app.warnings().length]).toEqual([5, reports]);
  });
});
