import { describe, expect } from "vitest";
import type { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import type { FailurePolicy } from "../../../src/entries/admin.ts";
import type { StallCause, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { wireTypes } from "../../../src/wire/subscription-type.ts";
import { numbered, subscriber } from "../../support/grpc-consumers.ts";
import { allBugs, connectGrpc, denied, failoverMs, ownerOf, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// SUBSCRIPTION_STALLED: each cause with its fix, and healthy subscriptions that look alike.

const topic = "/default/orders";
const subscription = "billing";
const code = "SUBSCRIPTION_STALLED";
const types = ["exclusive", "failover", "shared", "key-shared"] as const;
const reportMs = 30_000;
const hang = () => new Promise<never>(() => {});

type Options = Partial<SubscribeOptions>;

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const faults = [...allBugs, "concurrent-sends-disorder-log"] as const;
  const fixture = await setUp(sim, { brokers: 2, failoverMs, faults, ...options });
  const { cluster, app, danube, admin } = fixture;
  await cluster.createTopic(topic);
  const handled: string[] = [];

  async function publish(count: number, from = 0, attributes: Record<string, string> = {}) {
    for (const text of numbered(count, from)) {
      await cluster.publish(topic, text, { key: text, attributes });
      await sim.sleep(1);
    }
  }
  async function consume(more: Options = {}) {
    const orders = await danube.subscribe({ topic, subscription, ...more });
    void orders.run(({ text }) => void handled.push(text()));
    return orders;
  }
  /** Starts a replica that never finishes the message "0". */
  async function busyReplica(more: Options = {}, concurrency = 1): Promise<Application> {
    const replica = sim.spawn();
    const orders = await replica.connect().subscribe({ topic, subscription, ...more });
    void orders.run(({ text }) => (text() === "0" ? hang() : undefined), { concurrency });
    return replica;
  }
  async function plainConsumer(type: Type) {
    const over = connectGrpc(sim, cluster.urls[ownerOf(cluster, topic)]);
    const consumer = await subscriber({ topic, subscription, name: "plain", type, over });
    const stream = consumer.receive();
    await stream.accepted;
    return { ...consumer, stream };
  }
  const create = async (more: Options = {}) => (await danube.subscribe({ topic, subscription, ...more })).close();
  const setPolicy = (policy: Partial<FailurePolicy>) =>
    admin.subscriptions.setFailurePolicy(topic, subscription, policy);
  const causes = () => danube.status().stalls.flatMap((stall) => stall.causes ?? []);

  /** Resolves with the message of the warning. */
  async function expectStall(expected: StallCause[], withinMs = reportMs): Promise<string> {
    await sim.eventually(() => expect(causes()).toEqual(expected), withinMs);
    await sim.sleep(1_000);
    const { message = "" } = app.warnings(code).at(-1) ?? {};
    expect(danube.status().stalls).toEqual([{ code, topic, subscription, causes: expected, message }]);
    expect(danube.health()).toMatchObject({ ready: true, reasons: [message] });
    return message;
  }
  async function expectCured(count: number) {
    await sim.eventually(() => expect([new Set(handled).size, causes()]).toEqual([count, []]), reportMs);
  }
  async function expectHealthy(ms = 200_000) {
    await sim.sleep(ms);
    expect(app.warnings(code)).toEqual([]);
  }
  /** Leaves the subscription with 20 messages from before a move and a restart. */
  async function hideLog(more: Options = {}) {
    await create(more);
    await publish(20);
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    await sim.sleep(1_000);
    await cluster.restart(ownerOf(cluster, topic));
  }
  const helpers = { publish, consume, busyReplica, plainConsumer, create, setPolicy, hideLog };
  return { ...fixture, ...helpers, handled, causes, expectStall, expectCured, expectHealthy };
}

describe("an unreadable log", () => {
  scenario.each(types)("is cured by a message and an unload (%s)", async (sim, type) => {
    const { admin, hideLog, consume, publish, expectStall, expectCured } = await start(sim);
    await hideLog({ type });
    const orders = await consume({ type });
    const message = await expectStall(["blocked-dispatcher"]);
    expect(message).toMatch(/backlog of 20.*first publish a message.*"danube-js topics unload \/default\/orders"/);
    expect((await orders.explain()).reasons).toContain(message);
    await publish(1, 20);
    expect(await expectStall(["unreadable-log"])).not.toContain("first publish");
    await admin.topics.unload(topic);
    await expectCured(21);
  });

  scenario("is cured by the seek that the warning names, if it is out of order", async (sim) => {
    const { cluster, admin, create, consume, publish, expectStall, expectCured } = await start(sim, { brokers: 1 });
    await create();
    await publish(30);
    await Promise.all([cluster.publish(topic, "30"), cluster.publish(topic, "31")]);
    await publish(8, 32);
    await cluster.restart(0);
    await consume();
    const message = await expectStall(["blocked-dispatcher"]);
    expect(message).toMatch(/TOKIO_WORKER_THREADS=1.*"danube-js subscriptions seek \/default\/orders billing 31"/);
    await admin.subscriptions.seek(topic, subscription, 31);
    await expectCured(39);
  });

  scenario.each([0, 30])("is reported under traffic and latency, after %i messages", async (sim, readable) => {
    const { cluster, create, publish } = await start(sim, { brokers: 1 });
    await create();
    await publish(readable);
    await Promise.all([cluster.publish(topic, "first"), cluster.publish(topic, "second")]);
    await cluster.restart(0);
    const app = sim.spawn({ rttMs: 200 });
    void (await app.connect().subscribe({ topic, subscription })).run(() => {});
    for (const end = sim.now() + reportMs; sim.now() < end; await sim.sleep(50)) {
      await publish(1);
    }
    expect(app.warnings(code)).toMatchObject([{ message: expect.stringContaining(`billing ${readable + 1}"`) }]);
  });

  scenario("is reported without an offset if the broker does not tell the end of its log", async (sim) => {
    const { cluster, hideLog, consume, expectStall } = await start(sim);
    await hideLog();
    await consume();
    cluster.fault({ rpc: "GetTopicTimeRange", code: 13, message: "wal live gap could not be repaired", times: 1_000 });
    expect(await expectStall(["blocked-dispatcher"])).toContain('billing OFFSET"');
  });

  scenario("is reported soon after a query has failed", async (sim) => {
    const { cluster, hideLog, consume, expectStall } = await start(sim);
    await hideLog();
    await consume();
    await sim.sleep(5_000);
    cluster.fault({ rpc: "ExplainConsumerStall", code: 13 });
    await expectStall(["blocked-dispatcher"]);
  });

  scenario("is reported once, without filling the queue of the blocked dispatcher", async (sim) => {
    const { cluster, app, hideLog, consume, expectStall } = await start(sim);
    await hideLog();
    await consume();
    await expectStall(["blocked-dispatcher"]);
    const calls = cluster.calls("ExplainConsumerStall");
    await sim.sleep(120_000);
    expect([cluster.calls("ExplainConsumerStall"), app.warnings(code).length]).toEqual([calls, 1]);
  });

  scenario("is reported for each partition", async (sim) => {
    const { cluster, app, danube } = await start(sim);
    const topic = "/default/parts";
    await cluster.createTopic(topic, { partitions: 3 });
    await (await danube.subscribe({ topic, subscription })).close();
    for (const name of [`${topic}-part-0`, `${topic}-part-2`]) {
      await cluster.moveTopic(name, 0);
      await cluster.publish(name, "old");
      await cluster.moveTopic(name, 1);
    }
    await sim.sleep(1_000);
    await cluster.restart(1);
    void (await danube.subscribe({ topic, subscription })).run(() => {});
    await sim.until(() => app.warnings(code).length === 2, reportMs);
    expect(danube.status().stalls).toMatchObject(
      [0, 2].map((partition) => ({ topic, partition, message: expect.stringContaining(`${topic}-part-${partition}`) })),
    );
  });

  scenario("is reported through the admin option", async (sim) => {
    const { admin, hideLog, consume, expectStall } = await start(sim);
    await hideLog();
    await consume({ admin });
    await expectStall(["blocked-dispatcher"]);
  });

  scenario("is reported only while the application reads", async (sim) => {
    const { danube, hideLog, expectHealthy, expectStall, causes } = await start(sim);
    await hideLog({ type: "exclusive" });
    const orders = await danube.subscribe({ topic, subscription, type: "exclusive" });
    await expectHealthy(60_000);
    void orders.run(() => {});
    await expectStall(["blocked-dispatcher"]);
    orders.stop();
    expect(causes()).toEqual([]);
  });
});

describe("a blocking policy", () => {
  const fix = '"danube-js subscriptions policy /default/orders billing --redeliveries 1000000"';

  async function block(sim: Simulation, type: (typeof types)[number], count = 20) {
    const fixture = await start(sim);
    await fixture.setPolicy({ maxRedeliveryCount: 0 });
    const plain = await fixture.plainConsumer(wireTypes[type]);
    await fixture.publish(count);
    const [first] = await plain.stream.count(1);
    await plain.nack(first as NonNullable<typeof first>);
    await plain.close();
    return fixture;
  }

  scenario.each(["exclusive", "failover", "key-shared"] as const)(
    "is reported by a new %s consumer",
    async (sim, type) => {
      const { consume, setPolicy, expectStall, expectCured } = await block(sim, type);
      await consume({ type });
      expect(await expectStall(["blocking-policy"], type === "key-shared" ? 240_000 : reportMs)).toContain(fix);
      await setPolicy({ maxRedeliveryCount: 1_000_000 });
      await expectCured(20);
    },
  );

  scenario.each(types)("is reported by the %s consumer that was frozen", async (sim, type) => {
    const { app, consume, publish, setPolicy, expectStall } = await start(sim);
    await setPolicy({ maxRedeliveryCount: 4 });
    await consume({ type });
    app.pause();
    await publish(3);
    await sim.sleep(240_000);
    app.resume();
    await expectStall(["blocking-policy"]);
  });

  scenario.each([1, 2])("is reported by %i shared consumer(s) once they have missed their turn", async (sim, count) => {
    const { busyReplica, consume, publish, expectHealthy, expectStall } = await block(sim, "shared", 1);
    await (count > 1 && busyReplica());
    await consume();
    await expectHealthy(30_000);
    await publish(2, 1);
    await expectStall(["blocking-policy"], 70_000);
  });
});

describe("a frozen replica", () => {
  async function freeze(sim: Simulation) {
    const fixture = await start(sim);
    await fixture.setPolicy({ maxRedeliveryCount: 1_000_000 });
    const replica = await fixture.busyReplica();
    await fixture.consume();
    replica.pause();
    await fixture.publish(300);
    const message = await fixture.expectStall(["frozen-replica"], 40_000);
    return { ...fixture, replica, message };
  }

  scenario.slow("is reported once, until it is killed", async (sim) => {
    const { app, replica, expectCured } = await freeze(sim);
    await sim.sleep(120_000);
    expect(app.warnings(code)).toHaveLength(1);
    replica.kill();
    await expectCured(300);
  });

  scenario.slow("is disconnected by the seek that the warning names", async (sim) => {
    const { admin, message, expectCured } = await freeze(sim);
    const offset = /"danube-js subscriptions seek \/default\/orders billing (\d+)"/.exec(message)?.[1];
    await admin.subscriptions.seek(topic, subscription, Number(offset));
    await expectCured(300);
  });
});

describe("no stall is reported", () => {
  scenario.slow.each(["shared", "key-shared"] as const)("beside the long job of a %s replica", async (sim, type) => {
    const { busyReplica, consume, publish, expectHealthy } = await start(sim);
    await busyReplica({ type }, 4);
    await publish(30);
    await consume({ type });
    await expectHealthy();
  });

  scenario("beside a paused replica whose jobs have been delivered before", async (sim) => {
    const { busyReplica, consume, create, publish, setPolicy, expectHealthy } = await start(sim);
    await setPolicy({ maxRedeliveryCount: 2 });
    await create();
    await publish(40);
    await create();
    await create();
    await busyReplica();
    await consume();
    await expectHealthy(60_000);
  });

  scenario.slow("beside a replica that has paused and handed its messages back", async (sim) => {
    const { admin, busyReplica, consume, publish, expectHealthy } = await start(sim);
    await busyReplica();
    await publish(6);
    await consume();
    await expectHealthy(100_000);
    expect(await admin.subscriptions.explain(topic, subscription)).toMatchObject([{ consumers: 1, open: 1 }]);
    await publish(1, 6);
    await publish(3, 7, { "x-danube-deadline-ms": "1" });
    await sim.sleep(1_000);
    await publish(1, 10);
    await expectHealthy();
  });

  scenario.slow("while long jobs of a replica fill the window, and the backlog grows", async (sim) => {
    const { admin, consume, publish, expectHealthy } = await start(sim);
    await admin.subscriptions.setWindow(topic, subscription, 4);
    void (await sim.spawn().connect().subscribe({ topic, subscription })).run(hang, { concurrency: 4, order: "none" });
    await publish(4);
    await consume();
    for (let i = 0; i < 30; i++) {
      await publish(2);
      await expectHealthy(5_000);
    }
  });

  scenario.slow("if the job of a killed replica arrives while another one is busy", async (sim) => {
    const { admin, busyReplica, consume, publish, expectHealthy } = await start(sim);
    await admin.subscriptions.setWindow(topic, subscription, 2);
    const replica = sim.spawn();
    void (await replica.connect().subscribe({ topic, subscription })).run(hang, { concurrency: 2, order: "none" });
    await publish(2, 1);
    await busyReplica({}, 2);
    await consume();
    for (let i = 0; i < 10; i++) {
      await publish(1);
    }
    await sim.sleep(25_000);
    replica.kill();
    await expectHealthy();
  });

  scenario.slow.each(["the same", "its own"])("by a failover standby with %s name", async (sim, name) => {
    const { busyReplica, consume, publish, expectHealthy } = await start(sim);
    const standby = () => consume({ type: "failover", ...(name === "its own" && { name: "standby" }) });
    const active = () => busyReplica({ type: "failover" });
    await (name === "its own" ? active().then(standby) : standby().then(active));
    await publish(30);
    await expectHealthy();
  });

  scenario.slow("by a consumer whose key filter matches nothing", async (sim) => {
    const { busyReplica, consume, publish, expectHealthy } = await start(sim);
    await busyReplica({ type: "key-shared", keys: ["*"] }, 4);
    await consume({ type: "key-shared", keys: ["none"] });
    for (let i = 0; i < 30; i++) {
      await publish(3, 3 * i);
      await expectHealthy(5_000);
    }
  });

  scenario.slow.each(types)("during the delay of a redelivery (%s)", async (sim, type) => {
    const { plainConsumer, consume, publish, expectHealthy, handled } = await start(sim);
    const plain = await plainConsumer(wireTypes[type]);
    await publish(1);
    const [first] = await plain.stream.count(1);
    await plain.nack(first as NonNullable<typeof first>, 55_000);
    await plain.close();
    await consume({ type });
    await publish(5, 1);
    await expectHealthy();
    expect(handled).toHaveLength(6);
  });

  scenario.slow.each(types)("after a failed message has ended run() (%s)", async (sim, type) => {
    const { danube, setPolicy, publish } = await start(sim);
    await setPolicy({ maxRedeliveryCount: 0 });
    const orders = await danube.subscribe({ topic, subscription, type });
    await publish(5);
    await expect(orders.run(({ nack }) => nack(), { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    await sim.sleep(300_000);
    expect(danube.status().stalls.map(({ code }) => code)).toEqual(["RUN_FAILED"]);
  });

  scenario.slow("for expired messages, seeks and moves", async (sim) => {
    const { cluster, admin, consume, publish, expectHealthy, handled } = await start(sim);
    await consume();
    await publish(5);
    for (let i = 0; i < 8; i++) {
      await publish(3, 0, { "x-danube-deadline-ms": "1" });
      await expectHealthy(14_000 + 500 * i);
      await (i % 2 ? admin.subscriptions.seek(topic, subscription, 4) : cluster.moveTopic(topic, (i / 2) % 2));
    }
    await expectHealthy();
    expect(new Set(handled).size).toBe(5);
  });
});

describe("the queries", () => {
  /** Returns a function that counts the queries from now on, and thus leaves out the check of a starting consumer. */
  function countQueries(cluster: SimulatedCluster): () => number {
    const earlier = cluster.calls("ExplainConsumerStall");
    return () => cluster.calls("ExplainConsumerStall") - earlier;
  }

  scenario.slow("of an idle subscription become rare", async (sim) => {
    const { cluster, consume } = await start(sim);
    await consume();
    const queries = countQueries(cluster);
    await sim.sleep(14_000);
    expect(queries()).toBe(0);
    await sim.sleep(1_030_000);
    // After 15, 75, 195, 435, 735 and 1,035 s.
    expect([queries(), cluster.calls("GetTopicTimeRange")]).toEqual([6, 0]);
  });

  scenario("of a quiet topic are a minute apart, and a busy one has none", async (sim) => {
    const { cluster, consume, publish } = await start(sim);
    await consume();
    const queries = countQueries(cluster);
    for (const [gapMs, calls] of [
      [10_000, 0],
      [20_000, 4],
    ] as const) {
      for (let i = 0; i < 12; i++) {
        await publish(1);
        await sim.sleep(gapMs);
      }
      expect(queries()).toBe(calls);
    }
  });

  scenario.slow("of many subscriptions take turns", async (sim) => {
    const { cluster, consume } = await start(sim);
    await Promise.all(numbered(100).map((subscription) => consume({ subscription })));
    const queries = countQueries(cluster);
    await sim.sleep(25_000);
    expect(queries()).toBeLessThanOrEqual(44);
    await sim.sleep(20_000);
    expect(queries()).toBe(100);
  });

  scenario.each([false, true])(
    "continue after a refusal, and report a stall once they are allowed (admin: %s)",
    async (sim, hasAdmin) => {
      const { cluster, app, admin, hideLog, consume, causes } = await start(sim);
      await hideLog();
      await consume(hasAdmin ? { admin } : {});
      const queries = countQueries(cluster);
      const allow = cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
      await sim.sleep(16_000);
      const calls = queries();
      await sim.sleep(250_000);
      expect([queries(), app.warnings()]).toEqual([5 * calls, []]);
      allow();
      await sim.until(() => causes().length > 0, 66_000);
    },
  );
});
