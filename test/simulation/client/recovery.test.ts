import { describe, expect } from "vitest";
import type { DanubeError } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { trackPromise } from "../../support/outcomes.ts";
import { denied, failoverMs, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";
import { startProxy } from "./proxy.ts";

// The recovery table in docs/reliability.md, with the socket transport and the default timeouts.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const rttMs = 2;
/** A failover takes 24 to 40 s, including the client's backoff. */
const maxFailoverMs = 40_000;
const holdMs = 3_000;
/** The limit for "about 2 s". */
const aboutTwoSecondsMs = 3_000;

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs, ...options });
  const { cluster, app } = fixture;
  app.link.shape({ rttMs });
  await cluster.createTopic(topic);
  const stored = () => cluster.messages(topic).map(({ text }) => text);
  return { ...fixture, owner: ownerOf(cluster, topic), stored };
}

/** Starts an application that has sent one message. */
async function startProducer(sim: Simulation, options?: BrokerOptions) {
  const fixture = await start(sim, options);
  const { send } = await fixture.danube.createProducer({ topic });
  await send("before");
  return { ...fixture, send };
}

/** Starts an application that has handled one message, and is waiting for more. */
async function startConsumer(sim: Simulation, options?: BrokerOptions) {
  const fixture = await start(sim, options);
  const { cluster, danube } = fixture;
  const orders = await danube.subscribe(billing);
  const handled: string[] = [];
  void orders.run(({ text }) => handled.push(text()));
  await cluster.publish(topic, "before");
  await cluster.acknowledged(topic, "billing");

  /** Publishes a message, and expects the application to handle it within `ms`. */
  async function expectDeliveryWithin(ms: number) {
    const publishing = cluster.publish(topic, "after");
    await sim.until(() => handled.includes("after"), ms);
    await publishing;
    expect(handled).toEqual(["before", "after"]);
  }

  return { ...fixture, orders, handled, expectDeliveryWithin };
}

async function timeOf(sim: Simulation, promise: Promise<unknown>): Promise<number> {
  const startedAt = sim.now();
  await promise;
  return sim.now() - startedAt;
}

describe("a topic moves to another broker", () => {
  scenario("the new owner acknowledges an in-flight send within 0.2 s", async (sim) => {
    const { cluster, owner, send } = await startProducer(sim);
    const sending = timeOf(sim, send("after"));
    await cluster.moveTopic(topic, (owner + 1) % 3);
    expect(await sending).toBeLessThan(200);
    expect(cluster.messages(topic).slice(1)).toMatchObject([{ text: "after", broker: (owner + 1) % 3 }]);
  });

  scenario.each([0, 300, 600, 900])("a subscription that was idle for %i ms resumes within 2 s", async (sim, ms) => {
    const { cluster, owner, expectDeliveryWithin } = await startConsumer(sim);
    await sim.sleep(ms);
    await cluster.moveTopic(topic, (owner + 1) % 3);
    await expectDeliveryWithin(2_000);
  });
});

const brokerFailures: [string, (cluster: SimulatedCluster, broker: number) => unknown][] = [
  ["dies", (cluster, broker) => cluster.kill(broker)],
  ["hangs", (cluster, broker) => cluster.suspend(broker)],
];

describe.each(brokerFailures)("a broker in a cluster %s", (_, fail) => {
  scenario.slow("an in-flight send is acknowledged after the failover and the hold", async (sim) => {
    const { cluster, owner, send, stored } = await startProducer(sim);
    // With the list, the producer would not have to wait for consumers.
    cluster.fault({ rpc: "ListSubscriptions", ...denied });
    const sending = timeOf(sim, send("after"));
    await fail(cluster, owner);
    expect(await sending).toBeGreaterThan(failoverMs + holdMs);
    expect(await sending).toBeLessThan(maxFailoverMs + holdMs);
    expect(stored()).toEqual(["before", "after"]);
  });

  scenario.slow.each(["partition", "key", "none"])(
    "every message is accounted for while lookups still return the failed broker (order: %s)",
    async (sim, order) => {
      const { cluster, app, danube, owner, stored } = await start(sim);
      const { send } = await danube.createProducer({ topic, order });
      const outcomes = new Map<string, Promise<string | undefined>>();
      for (const [i, text] of numberedTexts(200).entries()) {
        // Every fifth send times out during the outage.
        const sending = send(text, { key: String(i % 3), timeoutMs: i % 5 === 0 ? 5_000 : undefined });
        outcomes.set(
          text,
          sending.then(
            () => "acknowledged",
            ({ outcome }: DanubeError) => outcome,
          ),
        );
        await sim.sleep(rttMs / 2);
        await (i === 21 ? fail(cluster, owner) : sim.sleep(200));
      }
      await Promise.all(outcomes.values());
      const firstCopies = [...new Set(stored())];
      for (const [text, outcome] of outcomes) {
        const allowed = firstCopies.includes(text) ? ["acknowledged", "unknown"] : ["not-sent", "unknown"];
        expect(allowed, text).toContain(await outcome);
      }
      const longTimeoutIds = firstCopies.map((text) => Number(text.split(" ")[1])).filter((i) => i % 5 > 0);
      expect(longTimeoutIds).toHaveLength(160);
      const groups = Map.groupBy(longTimeoutIds, (i) => ({ partition: 0, key: i % 3, none: i })[order]);
      for (const group of groups.values()) {
        expect(group).toEqual(group.toSorted((a, b) => a - b));
      }
      // Only the message that was in flight may be duplicated.
      expect(stored().length - firstCopies.length).toBeLessThanOrEqual(1);
      expect(app.events.map(({ type }) => type)).toContain("retrying");
    },
  );

  scenario("a subscription resumes after the failover", async (sim) => {
    const { cluster, owner, expectDeliveryWithin } = await startConsumer(sim);
    await fail(cluster, owner);
    await sim.sleep(failoverMs);
    await expectDeliveryWithin(maxFailoverMs - failoverMs);
  });
});

describe("a broker is slow", () => {
  const delayMs = 8_000;

  scenario("an in-flight send waits on the same connection", async (sim) => {
    const { cluster, app, danube, send, stored } = await startProducer(sim);
    const connections = [...app.link.connections];
    cluster.fault({ rpc: "SendMessage", delayMs });
    expect(await timeOf(sim, send("after"))).toBeCloseTo(delayMs + rttMs, 0);
    expect(connections).toEqual(expect.arrayContaining([...app.link.connections]));
    expect(danube.status().counters).toMatchObject({ retries: 0, disconnected: 0 });
    expect(stored()).toEqual(["before", "after"]);
  });

  scenario("a subscription waits without reconnecting", async (sim) => {
    const { cluster, danube, expectDeliveryWithin } = await startConsumer(sim);
    const streams = cluster.calls("ReceiveMessages");
    for (const rpc of ["Ack", "HealthCheck"] as const) {
      cluster.fault({ rpc, delayMs, times: 1_000 });
    }
    await expectDeliveryWithin(100);
    await sim.sleep(60_000);
    await cluster.acknowledged(topic, "billing", 1);
    expect([cluster.calls("ReceiveMessages"), danube.status().counters.disconnected]).toEqual([streams, 0]);
  });
});

describe("a NAT drops the connection", () => {
  scenario("an in-flight send is retried after about 2 s", async (sim) => {
    const { app, send, stored } = await startProducer(sim);
    const sending = timeOf(sim, send("after"));
    app.link.drop();
    expect(await sending).toBeLessThan(aboutTwoSecondsMs);
    expect(stored()).toEqual(["before", "after"]);
  });

  scenario("a subscription resumes after about 2 s", async (sim) => {
    const { app, expectDeliveryWithin } = await startConsumer(sim);
    app.link.drop();
    await expectDeliveryWithin(aboutTwoSecondsMs);
  });

  scenario("a subscription gets its dead stream's messages although a later health check fails", async (sim) => {
    const { cluster, app } = await start(sim, { faults: "0.23" });
    // A health check times out before a PING does, so the client replaces the stream.
    const orders = await app.connect({ attemptTimeoutMs: 500 }).subscribe(billing);
    const handled: string[] = [];
    void orders.run(({ text }) => handled.push(text()));
    await sim.sleep(3_000);
    app.link.drop();
    const checks = cluster.calls("HealthCheck");
    await cluster.publish(topic, "order");
    await sim.until(() => cluster.calls("HealthCheck") > checks);
    cluster.fault({ rpc: "HealthCheck", delayMs: 1_000 });
    await sim.until(() => handled.length > 0, aboutTwoSecondsMs);
    expect([handled, app.warnings()]).toEqual([["order"], []]);
  });
});

describe("the process is suspended", () => {
  scenario("a send succeeds if its response arrived during a suspension that exceeds its timeout", async (sim) => {
    const { app, send, stored } = await startProducer(sim);
    const sending = send("after");
    await sim.sleep(rttMs / 2);
    app.pause();
    await sim.sleep(120_000);
    app.resume();
    await sending;
    expect(stored()).toEqual(["before", "after"]);
  });

  scenario.slow("another consumer receives the unacknowledged message after the ack timeout", async (sim) => {
    const { cluster, app, danube } = await start(sim);
    const suspended = await danube.subscribe(billing);
    void suspended.run(() => app.sleep(1_000));
    await cluster.publish(topic, "order");
    await sim.until(() => suspended.status().received === 1);
    app.pause();
    const handled: string[] = [];
    void (await sim.spawn().connect().subscribe(billing)).run(({ text }) => handled.push(text()));
    expect(await timeOf(sim, cluster.acknowledged(topic, "billing", 35_000))).toBeGreaterThan(29_000);
    expect(handled).toEqual(["order"]);
  });

  scenario.each(["shared", "exclusive", "key-shared"])(
    "the only consumer handles every unacknowledged message once it resumes (%s)",
    async (sim, type) => {
      const { cluster, app, danube } = await start(sim);
      const orders = await danube.subscribe({ ...billing, type });
      const handled: string[] = [];
      void orders.run(({ text }) => app.sleep(1_000).then(() => handled.push(text())));
      await cluster.publish(topic, "started");
      await cluster.publish(topic, "buffered");
      await sim.until(() => orders.status().received === 2);
      app.pause();
      await cluster.publish(topic, "unread");
      await sim.sleep(90_000);
      app.resume();
      await cluster.acknowledged(topic, "billing");
      expect([...new Set(handled)]).toEqual(["started", "buffered", "unread"]);
    },
  );
});

describe("no broker responds", () => {
  const all = [0, 1, 2];

  scenario("a send waits through a restart of all brokers, and reports only its stall", async (sim) => {
    const { cluster, app, send, stored } = await startProducer(sim);
    await Promise.all(all.map(cluster.kill));
    const sending = trackPromise(send("after"));
    await sim.sleep(45_000);
    expect(app.warnings()).toMatchObject([{ code: "SEND_STALLED" }]);
    expect(sending.state).toBe("pending");
    await Promise.all(all.map(cluster.restart));
    await sim.until(() => sending.state === "resolved", 5_000);
    expect(stored()).toEqual(["before", "after"]);
  });

  scenario("a new client warns with NO_BROKER_ANSWERS after 1 s", async (sim) => {
    const { cluster } = await startProducer(sim);
    await Promise.all(all.map(cluster.kill));
    const app = sim.spawn();
    const creation = app.connect().createProducer({ topic });
    const warnedAfterMs = await sim.until(() => app.warnings("NO_BROKER_ANSWERS").length > 0);
    expect(warnedAfterMs).toBeGreaterThanOrEqual(1_000);
    expect(warnedAfterMs).toBeLessThan(2_000);
    await Promise.all(all.map(cluster.restart));
    await creation;
  });

  scenario("a subscription reports one stall, even if its own broker returns last", async (sim) => {
    const { cluster, app } = await startConsumer(sim, { failoverMs: 60_000 });
    const owner = ownerOf(cluster, topic);
    await Promise.all(all.map(cluster.kill));
    await sim.until(() => app.warnings("RECEIVE_STALLED").length > 0, 12_000);
    await Promise.all(all.filter((broker) => broker !== owner).map(cluster.restart));
    await sim.sleep(15_000);
    expect(app.warnings()).toMatchObject([{ code: "RECEIVE_STALLED" }]);
  });

  scenario.slow("a subscription waits for longer than any timeout", async (sim) => {
    const { cluster, expectDeliveryWithin } = await startConsumer(sim);
    await Promise.all(all.map(cluster.kill));
    await sim.sleep(180_000);
    await Promise.all(all.map(cluster.restart));
    await expectDeliveryWithin(5_000);
  });
});

describe("behind a proxy", () => {
  async function startBehindProxy(sim: Simulation, maxStreams?: number) {
    const { cluster, app, stored } = await start(sim, { brokers: 1 });
    const proxy = await startProxy(sim, cluster.urls[0] as string, { maxStreams });
    const danube = app.connect({ brokers: proxy.url, mapBrokerUrl: () => proxy.url });
    return { cluster, app, danube, proxy, stored };
  }

  scenario("subscriptions that exceed the stream limit use another connection, and do not block sends", async (sim) => {
    const { cluster, app, danube } = await startBehindProxy(sim, 10);
    const { send } = await danube.createProducer({ topic });
    const names = numberedTexts(12);
    for (const subscription of names) {
      void (await danube.subscribe({ topic, subscription })).run(() => {});
    }
    expect(await timeOf(sim, send("order"))).toBeLessThan(2 * rttMs);
    await Promise.all(names.map((name) => cluster.acknowledged(topic, name, 100)));
    expect(app.link.connections.size).toBe(2);
  });

  scenario("a send succeeds if the proxy resets streams for 8 s", async (sim) => {
    const { danube, proxy, stored } = await startBehindProxy(sim);
    const { send } = await danube.createProducer({ topic });
    void sim.sleep(8_000).then(proxy.resetStreams());
    await send("order");
    expect(stored()).toEqual(["order"]);
  });

  scenario("a send is retried for 10 s if the proxy keeps resetting streams", async (sim) => {
    const { danube, proxy } = await startBehindProxy(sim);
    const { send } = await danube.createProducer({ topic });
    proxy.resetStreams();
    const ms = await timeOf(sim, expect(send("order")).rejects.toMatchObject({ code: "UNAVAILABLE" }));
    expect(ms).toBeGreaterThanOrEqual(10_000);
    // The last retry starts after a backoff of up to 2 s.
    expect(ms).toBeLessThan(12_100);
  });

  async function expectToReconnectAfter(sim: Simulation, resetMs: number) {
    const { cluster, danube, proxy } = await startBehindProxy(sim);
    const running = (await danube.subscribe(billing)).run(() => {}, { limit: 1 });
    await Promise.race([running, sim.sleep(resetMs).then(proxy.resetStreams())]);
    await cluster.publish(topic, "order");
    await cluster.acknowledged(topic, "billing", 6_000);
  }

  scenario("a subscription reconnects if the proxy resets streams for 8 s", (sim) =>
    expectToReconnectAfter(sim, 8_000),
  );

  scenario("a subscription reconnects if the proxy resets streams for 20 s", (sim) =>
    expectToReconnectAfter(sim, 20_000),
  );
});

// Without a row in the table: no attempt times out by itself, because each send is abandoned first.
scenario("detects a hung topic owner even if sendTimeoutMs is shorter than attemptTimeoutMs", async (sim) => {
  const { cluster, danube, owner, send } = await startProducer(sim);
  cluster.suspend(owner);
  const outcomes: string[] = [];
  await sim.until(async () => {
    const outcome = await send("after", { timeoutMs: 3_000 }).then(
      () => "acknowledged",
      ({ code, outcome }: DanubeError) => `${code} ${outcome}`,
    );
    outcomes.push(outcome);
    await sim.sleep(4_000);
    return outcome === "acknowledged";
  });
  expect(outcomes[0]).toBe("TIMEOUT unknown");
  expect(danube.status().counters.ownersLost).toBeGreaterThan(0);
});
