import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerFault, BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, failoverMs, setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const losesLog: BrokerFault[] = ["killed-broker-loses-log", "cursor-is-stored-late"];

/** A consumer that has handled 30 messages from broker 1, with a cursor stored after the 21st. */
async function start(sim: Simulation, options: BrokerOptions, consumer: Partial<SubscribeOptions> = {}) {
  const { cluster, app, danube } = await setUp(sim, { brokers: 3, failoverMs: 5_000, ...options });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const orders = await danube.subscribe({ topic, subscription: "billing", ...consumer });
  const unhandled = new Map<string, number>();
  void orders.run(({ text }) => unhandled.delete(text()));
  const { send } = await sim.spawn().connect().createProducer({ topic });
  let sent = 0;

  async function publish(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const text = `order ${sent++}`;
      unhandled.set(text, epochMs + Math.floor(sim.now()));
      await send(text, { key: text });
      await sim.sleep(20);
    }
  }

  await publish(20);
  await sim.sleep(11_000);
  await publish(10);
  const reports = () => app.warnings().filter(({ code }) => code === "BACKLOG_SUSPECT" || code === "MESSAGES_MISSED");

  /** Kills a broker that has more messages than the consumer's window can hold, so that one is lost. */
  async function crash(broker: number): Promise<void> {
    app.pause();
    await publish(11);
    await cluster.kill(broker);
    app.resume();
  }

  function expectCovered(): void {
    expect(reports()).not.toEqual([]);
    // Only the status has the end of a period that was open at the time of the warning.
    const messages = [...danube.status().stalls, ...reports().toReversed()].map(({ message }) => message);
    const [, from = "", to = ""] = /from (\S+Z) to (\S+Z)/.exec(messages.join()) ?? [];
    expect(unhandled.size).toBeGreaterThan(0);
    expect([...unhandled.values()].filter((at) => !(Date.parse(from) <= at && at <= Date.parse(to)))).toEqual([]);
  }

  return { cluster, app, danube, orders, publish, crash, reports, unhandled, expectCovered };
}

/** Leaves the consumers only `Lookup` and `Consume`. */
function denyManageTopic(cluster: SimulatedCluster): void {
  for (const rpc of ["GetTopicTimeRange", "ExplainConsumerStall", "DescribeTopic"] as const) {
    cluster.fault({ rpc, ...denied, times: 1e9 });
  }
}

describe.each([false, true])("proxy: %s", (proxy) => {
  scenario.slow.each(["shared", "exclusive", "key-shared"] as const)(
    "a %s consumer reports a crash",
    async (sim, type) => {
      const { danube, orders, publish, crash, reports, expectCovered } = await start(
        sim,
        { proxy, faults: losesLog },
        { type },
      );
      await crash(1);
      await sim.sleep(12_000);
      expect(reports()).toMatchObject([
        { code: "BACKLOG_SUSPECT", message: expect.stringContaining(`has lost the end of the log of ${topic};`) },
      ]);
      expect(danube.health()).toMatchObject({ ready: true, live: true });

      await sim.sleep(600_000);
      await publish(25);
      await sim.sleep(1_000);
      expect(reports().map(({ code }) => code)).toEqual(["BACKLOG_SUSPECT"]);
      expect(orders.status().missed).toBe(0);
      expectCovered();
    },
  );

  scenario.slow.each(["shared", "key-shared"] as const)("a %s consumer ignores moves and resets", async (sim, type) => {
    const { cluster, app, publish, reports } = await start(sim, { proxy, faults: losesLog }, { type });
    app.link.reset();
    await publish(100);
    const end = app.link.hang();
    await sim.sleep(40_000);
    end();
    await sim.sleep(20_000);
    await cluster.moveTopic(topic, 2);
    await publish(200);
    expect(reports()).toEqual([]);
  });
});

scenario("a lost log is reported although its owner has ended the stream, as in a handover", async (sim) => {
  const { cluster, reports } = await start(sim, { faults: losesLog });
  const allowLookups = cluster.fault({ rpc: "TopicLookup", code: 5, times: 1e9 });
  cluster.suspend(1);
  await sim.sleep(6_000);
  cluster.resume(1);
  await sim.sleep(3_000);
  allowLookups();
  await sim.sleep(5_000);
  expect(reports()).toMatchObject([{ code: "BACKLOG_SUSPECT" }]);
});

describe.each(["shared", "exclusive", "failover", "key-shared"] as const)(
  "without ManageTopic, a %s consumer",
  (type) => {
    async function startDenied(sim: Simulation) {
      const fixture = await start(sim, { faults: losesLog, failoverMs }, { type });
      denyManageTopic(fixture.cluster);
      return fixture;
    }

    scenario.slow("reports a crash", async (sim) => {
      const { cluster, publish, expectCovered } = await startDenied(sim);
      await cluster.kill(1);
      await sim.sleep(failoverMs + 10_000);
      await publish(40);
      await sim.sleep(1_000);
      expectCovered();
    });

    scenario("does not report a restart", async (sim) => {
      const { cluster, publish, reports, unhandled } = await startDenied(sim);
      await cluster.kill(1);
      await sim.sleep(20_000);
      await cluster.restart(1);
      await publish(10);
      await sim.sleep(10_000);
      expect([unhandled.size, reports()]).toEqual([0, []]);
    });

    scenario.slow.each([0, 5, 20, 100])(
      "does not report a broker that exits %i ms after a handover",
      async (sim, ms) => {
        const { cluster, app, publish, reports, unhandled } = await startDenied(sim);
        app.link.shape({ rttMs: 8 });
        await cluster.moveTopic(topic, 2);
        await sim.sleep(ms + 5);
        await cluster.kill(1);
        await publish(10);
        await sim.sleep(20_000);
        expect([unhandled.size, reports()]).toEqual([0, []]);
      },
    );

    scenario.slow("reports a crash of the new owner that it has not reached yet", async (sim) => {
      const { cluster, reports } = await startDenied(sim);
      const endFault = cluster.fault({ rpc: "Subscribe", code: 14, times: 1e9 });
      await cluster.moveTopic(topic, 2);
      await sim.sleep(2_000);
      await cluster.kill(2);
      endFault();
      await sim.sleep(failoverMs + 10_000);
      expect(reports()).toHaveLength(1);
    });

    scenario.slow("does not report a connection loss that outlasts its consumer", async (sim) => {
      const { app, publish, reports, unhandled } = await startDenied(sim);
      const end = app.link.hang();
      app.link.reset();
      await publish(10);
      await sim.sleep(90_000);
      end();
      await sim.sleep(30_000);
      expect([unhandled.size, reports()]).toEqual([0, []]);
    });

    scenario("does not report expired messages, even beside a move", async (sim) => {
      const { cluster, orders, publish, reports } = await startDenied(sim);
      const { send } = await sim.spawn().connect().createProducer({ topic });
      const expire = () => Promise.all([1, 2, 3].map(() => send("expired", { ttlMs: 1_000, key: "k" })));
      await orders.stop();
      await publish(12);
      await expire();
      await publish(1);
      await expire();
      await cluster.moveTopic(topic, 2);
      await expire();
      await publish(1);
      await sim.sleep(5_000);
      const { handled } = await orders.run(() => {}, { forMs: 5_000 });
      expect([handled, orders.status().missed, reports()]).toEqual([14, 0, []]);
    });
  },
);

scenario.slow.each([
  ["a log that has survived", [], 0],
  ["a new log that is longer than the old one", losesLog, 1],
] as const)("a new owner with %s", async (sim, _, faults, count) => {
  const { cluster, app, publish, reports } = await start(sim, { faults });
  app.pause();
  await cluster.kill(1);
  await publish(50);
  app.resume();
  await sim.sleep(10_000);
  await publish(1);
  await sim.sleep(1_000);
  expect(reports().length).toBe(count);
});

scenario.slow.each([true, false])(
  "a former owner without its log is reported (ManageTopic: %s)",
  async (sim, canQuery) => {
    const fixture = await start(sim, { faults: losesLog }, { type: "exclusive" });
    const { cluster, app, publish, unhandled, expectCovered } = fixture;
    if (!canQuery) {
      denyManageTopic(cluster);
    }
    app.pause();
    await cluster.kill(1);
    await sim.sleep(6_000);
    await cluster.restart(1);
    await cluster.moveTopic(topic, 1);
    app.resume();
    await sim.sleep(10_000);
    expect(app.warnings("BACKLOG_SUSPECT")).toHaveLength(canQuery ? 1 : 0);
    await publish(40);
    await sim.sleep(5_000);
    if (canQuery) {
      expect(unhandled.size).toBe(0);
    } else {
      expectCovered();
    }
  },
);

scenario.slow.each([
  ["has always been empty", 0],
  ["has lost its log", 1],
] as const)("a consumer without messages whose topic %s gives %i reports", async (sim, _, count) => {
  const { cluster, app, danube } = await setUp(sim, { faults: losesLog, brokers: 3 });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const earlier = await danube.subscribe({ topic, subscription: "billing" });
  for (let i = 0; i < 5 * count; i++) {
    await Promise.all([cluster.publish(topic, "old"), earlier.run(() => {}, { limit: 1 })]);
  }
  await earlier.close();
  // Otherwise, the consumer would repair its cursor, and lose nothing.
  cluster.fault({ rpc: "SeekSubscription", ...denied, times: 1e9 });
  void (await danube.subscribe({ topic, subscription: "billing" })).run(() => {});
  await cluster.kill(1);
  await sim.sleep(60_000);
  await cluster.publish(topic, "new");
  await sim.sleep(15_000);
  expect(app.warnings("BACKLOG_SUSPECT")).toHaveLength(count);
});

scenario.slow("a non-reliable topic has no log to lose", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  await cluster.moveTopic(topic, 1);
  await danube.subscribe({ topic, subscription: "billing" });
  await cluster.kill(1);
  await sim.sleep(10_000);
  expect(app.warnings("BACKLOG_SUSPECT")).toEqual([]);
});

scenario.slow("an acknowledgement that is never confirmed is reported once", async (sim) => {
  const { cluster, app, publish } = await start(sim, {});
  cluster.fault({ rpc: "Ack", code: 14, message: "upstream timeout", times: 1_000 });
  await publish(3);
  await sim.sleep(40_000);
  expect(app.warnings()).toMatchObject([
    { code: "SUBSCRIPTION_SUSPECT", message: expect.stringContaining("acknowledgement") },
  ]);
});

scenario.slow("the messages that an earlier move has exported are not counted as lost", async (sim) => {
  const { cluster, orders, publish, crash, expectCovered } = await start(
    sim,
    { faults: losesLog },
    { type: "exclusive" },
  );
  await cluster.moveTopic(topic, 2);
  await sim.sleep(20_000);
  await publish(4);
  await sim.sleep(11_000);
  await crash(2);
  await sim.sleep(12_000);
  await publish(10);
  await sim.sleep(1_000);
  expect(orders.status().missed).toBe(0);
  expectCovered();
});

scenario.slow.each([
  ["a planned restart", 0],
  ["a crash", 1],
  ["a crash just after the active consumer's exit", 1],
] as const)(
  "after %s, a standby gives %i reports, and no further one once it receives messages",
  async (sim, event, count) => {
    const { cluster, orders, publish, reports } = await start(
      sim,
      { faults: losesLog, failoverMs },
      { type: "exclusive" },
    );
    const active = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
    void active.run(() => {});
    await sim.sleep(30_000);
    expect(orders.status().partitions[0]?.state).toBe("standby");
    if (event !== "a crash") {
      await (event === "a planned restart" ? cluster.moveTopic(topic, 2) : active.close());
      await sim.sleep(1_500);
    }
    denyManageTopic(cluster);
    await cluster.kill(1);
    await sim.sleep(60_000);
    expect(reports()).toHaveLength(count);
    await publish(40);
    await active.close();
    await sim.sleep(30_000);
    await publish(5);
    expect(orders.status().partitions[0]?.state).toBe("attached");
    expect(reports()).toHaveLength(count);
  },
);

scenario.slow("a standby reports a crash between the active consumer's exit and its replacement", async (sim) => {
  const { cluster, publish, reports } = await start(sim, { faults: losesLog, failoverMs }, { type: "exclusive" });
  const subscribe = () => sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
  const active = await subscribe();
  await sim.sleep(30_000);
  await active.close();
  await publish(5);
  await sim.sleep(1_000);
  await cluster.kill(1);
  await subscribe();
  await sim.sleep(60_000);
  expect(reports()).toHaveLength(1);
});

scenario.slow("a standby reports a crash of the new owner if no other consumer has followed the move", async (sim) => {
  const { cluster, publish, reports } = await start(sim, { faults: losesLog, failoverMs }, { type: "exclusive" });
  const active = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
  await sim.sleep(30_000);
  await active.close();
  await cluster.moveTopic(topic, 2);
  await publish(1);
  await sim.sleep(1_500);
  denyManageTopic(cluster);
  await cluster.kill(2);
  await sim.sleep(60_000);
  expect(reports()).toHaveLength(1);
});

scenario.slow("the range covers an older message that the consumer has not handled", async (sim) => {
  const { cluster, orders, publish, unhandled, expectCovered } = await start(sim, { faults: losesLog });
  orders.stop();
  await sim.sleep(100);
  void orders.run(({ text, nack }) => (text() === "order 30" ? nack({ delayMs: 600_000 }) : unhandled.delete(text())), {
    order: "none",
    blockingRetries: false,
  });
  await publish(1);
  await sim.sleep(70_000);
  await publish(1);
  await cluster.kill(1);
  await sim.sleep(12_000);
  await publish(40);
  await sim.sleep(1_000);
  expectCovered();
});

describe("one incident gives one report", () => {
  const names = [0, 1, 2].map((partition) => `${topic}-part-${partition}`);

  /** One client publishes, and consumes billing and mail. The consumer of audit is down. */
  async function crashAll(sim: Simulation, mayManage: boolean) {
    const { cluster, app, danube } = await setUp(sim, { brokers: 3, failoverMs, faults: losesLog });
    const subscriptions = ["audit", "billing", "mail"].map((name) => ({ name }));
    await cluster.createTopic(topic, { partitions: 3 });
    for (const name of names) {
      await cluster.moveTopic(name, 1);
    }
    const { send } = await danube.createProducer({ topic, subscriptions });
    for (const subscription of ["billing", "mail"]) {
      void (await danube.subscribe({ topic, subscription })).run(() => {});
    }
    const publish = () => Promise.all(Array.from({ length: 30 }, () => send("order")));
    await publish();
    await sim.sleep(11_000);
    if (!mayManage) {
      denyManageTopic(cluster);
    }
    await cluster.kill(1);
    await publish();
    const reports = () => app.warnings("BACKLOG_SUSPECT").map(({ message }) => message);
    return { danube, publish, reports };
  }

  scenario("that lists the subscriptions and partitions, and says which logs are lost", async (sim) => {
    const { publish, reports } = await crashAll(sim, true);
    await sim.sleep(30_000);
    await publish();
    await sim.sleep(30_000);
    const list = names.join(", ");
    const facts = `a broker has failed, and has lost the end of the log of ${list}; these subscriptions may have missed messages: audit (${list}), billing (${list}), mail (${list}); republish`;
    expect(reports()).toEqual([expect.stringContaining(facts)]);
    expect(reports()[0]).toMatch(/from \S+Z to \S+Z$|up to \S+Z$/);
  });

  scenario("that lists the commands, and claims no proof, without ManageTopic", async (sim) => {
    const { publish, reports } = await crashAll(sim, false);
    await sim.sleep(30_000);
    await publish();
    await publish();
    await sim.sleep(30_000);
    expect(reports()).toEqual([
      expect.stringMatching(/^a broker has failed, and may have lost.*until delivery resumes$/),
    ]);
    expect(reports()[0]?.match(/subscriptions seek \S+ (billing|mail) 0/g)).toHaveLength(6);
  });

  scenario("that close() brings forward", async (sim) => {
    const { danube, reports } = await crashAll(sim, true);
    expect(reports()).toEqual([]);
    await danube.close();
    expect(reports()).toHaveLength(1);
  });
});
