import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerFault, BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const losesLog: BrokerFault[] = ["killed-broker-loses-log", "cursor-is-stored-late"];

/** A consumer that has handled 30 messages from broker 1, with a cursor stored after the 21st. */
async function start(
  sim: Simulation,
  options: BrokerOptions,
  consumer: Partial<SubscribeOptions> = {},
  hasAdmin = false,
) {
  const { admin, cluster, app, danube } = await setUp(sim, {
    generation: "0.15",
    brokers: 3,
    failoverMs: 5_000,
    ...options,
  });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const orders = await danube.subscribe({ topic, subscription: "billing", ...consumer, ...(hasAdmin && { admin }) });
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

  function expectCovered(): void {
    const [, from = "", to = ""] = /from (\S+Z) to (\S+Z)/.exec(reports().at(-1)?.message ?? "") ?? [];
    expect(unhandled.size).toBeGreaterThan(0);
    expect([...unhandled.values()].filter((at) => !(Date.parse(from) <= at && at <= Date.parse(to)))).toEqual([]);
  }

  return { cluster, app, danube, orders, publish, reports, unhandled, expectCovered };
}

describe.each([false, true])("proxy: %s", (proxy) => {
  scenario.slow.each(["shared", "exclusive", "key-shared"] as const)(
    "a %s consumer reports a crash",
    async (sim, type) => {
      const { cluster, danube, orders, publish, reports, expectCovered } = await start(
        sim,
        { proxy, faults: losesLog },
        { type },
      );
      await cluster.kill(1);
      await sim.sleep(12_000);
      expect(reports()).toMatchObject([
        { code: "BACKLOG_SUSPECT", message: expect.stringContaining("until delivery resumes") },
      ]);
      expect(danube.health()).toMatchObject({ ready: true, live: true });

      await sim.sleep(600_000);
      await publish(25);
      await sim.sleep(1_000);
      expect(reports().map(({ code }) => code)).toEqual(["BACKLOG_SUSPECT", "BACKLOG_SUSPECT"]);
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

scenario.slow.each(["shared", "exclusive", "key-shared"] as const)(
  "restart-redelivers-old-log: contiguous offsets do not hide the loss of a %s consumer",
  async (sim, type) => {
    const faults: BrokerFault[] = [...losesLog, "restart-redelivers-old-log"];
    const { cluster, publish, unhandled, expectCovered } = await start(sim, { faults }, { type });
    await cluster.kill(1);
    await cluster.restart(1);
    await sim.sleep(10_000);
    await publish(40);
    await sim.sleep(1_000);
    expect(unhandled.size).toBe(30);
    expectCovered();
  },
);

scenario.slow.each([
  ["0.23", "a log that has survived", 0],
  ["0.23", "no permission to check the log", 2],
  ["0.17", "a new log that is longer than the old one", 1],
  ["0.15", "a log that has survived", 2],
] as const)("Danube %s with %s gives %i reports", async (sim, generation, situation, count) => {
  const faults = generation === "0.17" ? losesLog : [];
  const { cluster, app, publish, reports } = await start(sim, { generation, faults });
  if (situation.startsWith("no permission")) {
    cluster.fault({ rpc: "GetTopicTimeRange", ...denied });
  }
  app.pause();
  await cluster.kill(1);
  await publish(50);
  app.resume();
  await sim.sleep(10_000);
  await publish(1);
  await sim.sleep(1_000);
  expect(reports().length).toBe(count);
});

scenario.slow.each([
  ["0.23", "has always been empty", 0],
  ["0.17", "has lost its log", 1],
] as const)(
  "on Danube %s, a consumer without messages whose topic %s gives %i reports",
  async (sim, generation, _, count) => {
    const { cluster, app, danube } = await setUp(sim, { generation, faults: generation, brokers: 3 });
    await cluster.createTopic(topic);
    const earlier = await danube.subscribe({ topic, subscription: "billing" });
    for (let i = 0; i < 5 * count; i++) {
      await Promise.all([cluster.publish(topic, "old"), earlier.run(() => {}, { limit: 1 })]);
    }
    await earlier.close();
    await cluster.moveTopic(topic, 0);
    await cluster.moveTopic(topic, 1);
    void (await danube.subscribe({ topic, subscription: "billing" })).run(() => {});
    await cluster.kill(1);
    await sim.sleep(60_000);
    await cluster.publish(topic, "new");
    await sim.sleep(15_000);
    expect(app.warnings("BACKLOG_SUSPECT")).toHaveLength(count);
  },
);

scenario.slow("a non-reliable topic has no log to lose", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { generation: "0.15", brokers: 3 });
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  await cluster.moveTopic(topic, 1);
  await danube.subscribe({ topic, subscription: "billing" });
  await cluster.kill(1);
  await sim.sleep(10_000);
  expect(app.warnings("BACKLOG_SUSPECT")).toEqual([]);
});

scenario.slow("an idle key-shared consumer keeps its name on a slow link", async (sim) => {
  const faults: BrokerFault[] = ["key-shared-loses-messages", "key-shared-name-expires", "key-shared-redelivers-late"];
  const { app, publish, unhandled } = await start(sim, { faults }, { type: "key-shared" });
  app.link.shape({ rttMs: 2_000 });
  for (let i = 0; i < 10; i++) {
    await sim.sleep(6_000);
    await publish(5);
  }
  await sim.sleep(10_000);
  expect([...unhandled.keys()]).toEqual([]);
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

scenario.slow.each([false, true])(
  "log-continues-after-upload: history is not counted as lost (admin: %s)",
  async (sim, hasAdmin) => {
    const faults: BrokerFault[] = [...losesLog, "log-continues-after-upload"];
    const { cluster, orders, publish, unhandled, expectCovered } = await start(
      sim,
      { faults },
      { type: "exclusive" },
      hasAdmin,
    );
    await cluster.moveTopic(topic, 2);
    await sim.sleep(20_000);
    await publish(4);
    await sim.sleep(11_000);
    await publish(3);
    await cluster.kill(2);
    await sim.sleep(12_000);
    await publish(3);
    await sim.sleep(60_000);
    await publish(7);
    await sim.sleep(1_000);
    expect([unhandled.size, orders.status().missed]).toEqual([hasAdmin ? 0 : 5, 0]);
    if (!hasAdmin) {
      expectCovered();
    }
  },
);

scenario.slow.each([
  [10, 1],
  [40, 0],
] as const)(
  "after a redelivery of the old log, %i new messages give %i stall warnings",
  async (sim, count, warnings) => {
    const { cluster, app, publish } = await start(sim, { faults: [...losesLog, "restart-redelivers-old-log"] });
    await cluster.restart(1);
    await sim.sleep(5_000);
    await publish(count);
    await sim.sleep(30_000);
    expect(app.warnings("SUBSCRIPTION_SUSPECT")).toHaveLength(warnings);
  },
);

scenario.slow.each([
  ["a planned restart", 0, 0],
  ["a crash", 1, 1],
  ["a crash just after the active consumer's exit", 1, 2],
] as const)(
  "after %s, a standby gives %i reports, and %i in total once it receives messages",
  async (sim, event, first, total) => {
    const { cluster, orders, publish, reports } = await start(sim, { faults: losesLog }, { type: "exclusive" });
    const active = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
    void active.run(() => {});
    await sim.sleep(30_000);
    expect(orders.status().partitions[0]?.state).toBe("standby");
    if (event !== "a crash") {
      await (event === "a planned restart" ? cluster.moveTopic(topic, 2) : active.close());
      await sim.sleep(1_500);
    }
    await cluster.kill(1);
    await sim.sleep(40_000);
    expect(reports()).toHaveLength(first);
    await publish(40);
    await active.close();
    await sim.sleep(30_000);
    await publish(5);
    expect(orders.status().partitions[0]?.state).toBe("attached");
    expect(reports()).toHaveLength(total);
  },
);

scenario.slow("a standby reports a crash between the active consumer's exit and its replacement", async (sim) => {
  const { cluster, publish, reports } = await start(sim, { faults: losesLog }, { type: "exclusive" });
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

scenario.slow(
  "a message that was sent during the outage shows that a quiet subscription is not stalled",
  async (sim) => {
    const { cluster, app, publish, unhandled } = await start(sim, {});
    await cluster.kill(1);
    await sim.sleep(1_000);
    await publish(1);
    await sim.sleep(60_000);
    expect([unhandled.size, app.warnings("SUBSCRIPTION_SUSPECT")]).toEqual([0, []]);
  },
);

scenario.slow("a standby reports a crash of the new owner if no other consumer has followed the move", async (sim) => {
  const { cluster, publish, reports } = await start(sim, { faults: losesLog }, { type: "exclusive" });
  const active = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
  await sim.sleep(30_000);
  await active.close();
  await cluster.moveTopic(topic, 2);
  await publish(1);
  await sim.sleep(1_500);
  await cluster.kill(2);
  await sim.sleep(60_000);
  expect(reports()).toHaveLength(1);
});

scenario("a backlog from a new owner shows that a quiet subscription is not stalled", async (sim) => {
  const { cluster, app, publish, unhandled } = await start(sim, {});
  app.link.drop();
  await publish(3);
  await cluster.kill(1);
  await sim.sleep(60_000);
  expect([unhandled.size, app.warnings("SUBSCRIPTION_SUSPECT")]).toEqual([0, []]);
});

scenario.slow("the range covers an older message that the consumer has not handled", async (sim) => {
  const { cluster, orders, publish, unhandled, expectCovered } = await start(sim, { faults: losesLog });
  orders.stop();
  await sim.sleep(100);
  void orders.run(({ text, nack }) => (text() === "order 30" ? nack() : unhandled.delete(text())));
  await publish(1);
  await sim.sleep(70_000);
  await publish(1);
  await cluster.kill(1);
  await sim.sleep(12_000);
  await publish(40);
  await sim.sleep(1_000);
  expectCovered();
});
