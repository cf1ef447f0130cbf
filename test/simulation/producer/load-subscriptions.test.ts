import { describe, expect } from "vitest";
import type { ProducerOptions, SubscriptionType } from "../../../src/entries/main.ts";
import type { Rpc } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { rejection } from "../../support/outcomes.ts";
import { denied, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const types: SubscriptionType[] = ["shared", "exclusive", "failover", "key-shared"];
/** More than a broker's cache holds. */
const backlog = numberedTexts(1_100);

async function start(sim: Simulation, ...deniedCalls: Rpc[]) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs: 5_000, faults: ["late-subscription-skips-backlog"] });
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic);
  for (const rpc of deniedCalls) {
    cluster.fault({ rpc, ...denied });
  }

  async function createProducer(options: Partial<ProducerOptions> = {}) {
    const producer = await danube.createProducer({ topic, ...options });
    await producer.send("before");
    await sim.sleep(1_000);
    return producer;
  }

  const subscribe = (type?: SubscriptionType, subscription = "billing", name?: string) =>
    sim.spawn().connect().subscribe({ topic, subscription, type, name });

  /** Returns the messages of `backlog` that the subscription does not get. */
  async function missedBy(type?: SubscriptionType, subscription?: string): Promise<number> {
    const missed = new Set(backlog);
    const consumer = await subscribe(type, subscription);
    await consumer.run(({ text }) => missed.delete(text()), { forMs: 5_000 });
    await consumer.close();
    return missed.size;
  }

  async function durationOf(operation: () => Promise<unknown>): Promise<number> {
    const startedAt = sim.now();
    await operation();
    return sim.now() - startedAt;
  }

  return {
    ...fixture,
    createProducer,
    subscribe,
    missedBy,
    durationOf,
    createOffline: async (type?: SubscriptionType, name?: string) => (await subscribe(type, name)).close(),
    move: () => cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3),
  };
}

const sendBacklog = ({ send }: { send(text: string): Promise<unknown> }) =>
  Promise.all(backlog.map((text) => send(text)));

describe("a subscription whose consumer is down keeps its backlog", () => {
  scenario.each(types)("after a move, if it is not listed (%s)", async (sim, type) => {
    const { app, createOffline, createProducer, move, missedBy } = await start(sim);
    await createOffline(type);
    const producer = await createProducer();
    await move();
    await sendBacklog(producer);
    expect(await missedBy(type)).toBe(0);
    expect(app.warnings()).toEqual([]);
  });

  scenario.slow("after a move of a partition that takes its dispatch from the first one", async (sim) => {
    const { cluster, danube } = await start(sim);
    const events = { topic: "/default/events", subscription: "billing" };
    const second = `${events.topic}-part-1`;
    await cluster.createTopic(events.topic, { partitions: 2 });
    await (await danube.subscribe(events)).close();
    const producer = await danube.createProducer({ topic: events.topic, route: () => 1 });
    await producer.send("before");
    await sim.sleep(1_000);
    await cluster.moveTopic(second, (ownerOf(cluster, second) + 1) % 3);
    await sendBacklog(producer);
    const missed = new Set(backlog);
    await (await danube.subscribe(events)).run(({ text }) => missed.delete(text()), { forMs: 5_000 });
    expect(missed.size).toBe(0);
  });

  scenario.each(["billing", "team/billing"])("without ManageTopic, if it is listed (%s)", async (sim, name) => {
    const { app, cluster, createProducer, move, missedBy } = await start(sim, "ListSubscriptions");
    const producer = await createProducer({ subscriptions: [{ name }] });
    await move();
    await sendBacklog(producer);
    expect(cluster.calls("ListSubscriptions")).toBeLessThanOrEqual(2);
    expect(await missedBy("shared", name)).toBe(0);
    expect(app.warnings()).toEqual([]);
  });

  scenario("without ManageTopic, never with a type that the producer has guessed", async (sim) => {
    const { createOffline, createProducer, move, subscribe } = await start(sim, "ListSubscriptions");
    await createOffline("exclusive");
    const producer = await createProducer({ subscriptions: [{ name: "billing" }] });
    await move();
    await producer.send("after");
    await subscribe("exclusive", "billing", "first");
    expect(await rejection(subscribe("exclusive", "billing", "second"))).toMatchObject({ code: "EXCLUSIVE_CONSUMER" });
  });

  scenario("if it is listed with a slash, and exclusive", async (sim) => {
    const { createProducer, move, missedBy } = await start(sim);
    const producer = await createProducer({ subscriptions: [{ name: "team/billing", type: "exclusive" }] });
    await move();
    await sendBacklog(producer);
    expect(await missedBy("exclusive", "team/billing")).toBe(0);
  });

  scenario("after a failover", async (sim) => {
    const { cluster, createOffline, createProducer, move, missedBy } = await start(sim);
    await createOffline();
    const producer = await createProducer();
    await move();
    await cluster.kill(ownerOf(cluster, topic));
    await sendBacklog(producer);
    expect(await missedBy()).toBe(0);
  });

  scenario("after a move and back, which the producer has not seen", async (sim) => {
    const { cluster, createOffline, createProducer, move, missedBy } = await start(sim);
    await createOffline();
    const producer = await createProducer();
    const owner = ownerOf(cluster, topic);
    await move();
    await cluster.moveTopic(topic, owner);
    await sendBacklog(producer);
    expect(await missedBy()).toBe(0);
  });

  scenario("if the producer starts after the move", async (sim) => {
    const { cluster, danube, createOffline, move, missedBy } = await start(sim);
    await createOffline();
    await cluster.publish(topic, "before");
    await move();
    await sendBacklog(await danube.createProducer({ topic, order: "none" }));
    expect(await missedBy()).toBe(0);
  });

  scenario("if a process sends one message after the move, and closes", async (sim) => {
    const { cluster, danube, createOffline, move, missedBy } = await start(sim);
    await createOffline();
    await cluster.publish(topic, "before");
    await move();
    await (await danube.createProducer({ topic })).send("only");
    await danube.close();
    await Promise.all(backlog.map((text) => cluster.publish(topic, text)));
    expect(await missedBy()).toBe(0);
  });
});

describe("loading changes nothing", () => {
  scenario.each([false, true])(
    "an exclusive subscription stays exclusive (has a cursor: %s)",
    async (sim, hasCursor) => {
      const { cluster, admin, createOffline, createProducer, move, subscribe } = await start(sim);
      if (hasCursor) {
        await cluster.publish(topic, "earlier");
        await admin.subscriptions.setFailurePolicy(topic, "billing", { maxRedeliveryCount: 99 });
      }
      await createOffline("exclusive");
      const { send } = await createProducer();
      await move();
      await send("after");
      await subscribe("shared", "billing", "a");
      expect(await rejection(subscribe("shared", "billing", "b"))).toMatchObject({ code: "EXCLUSIVE_CONSUMER" });
    },
  );

  scenario.each(["policy", "seek", "slash", "deleted", "reply"])(
    "no Subscribe for this name: %s",
    async (sim, kind) => {
      const { cluster, admin, createOffline, createProducer, move } = await start(sim);
      const { send } = await createProducer({
        subscriptions: kind === "deleted" ? [{ name: "billing", type: "shared" }] : [],
      });
      const arrange = {
        policy: () => admin.subscriptions.setFailurePolicy(topic, "billing", { maxRedeliveryCount: 99 }),
        seek: () => admin.subscriptions.seek(topic, "billing", 1),
        slash: () => createOffline("shared", "team/billing"),
        deleted: () => admin.subscriptions.unsubscribe(topic, "billing"),
        reply: () => createOffline("shared", "requester-0b0f8f0e-6f0c-4a52-9d4e-3a1f6c7d8e9f"),
      };
      await arrange[kind as keyof typeof arrange]();
      const before = cluster.calls("Subscribe");
      await move();
      await send("after");
      await sim.sleep(5_000);
      expect(cluster.calls("Subscribe")).toBe(before);
    },
  );

  scenario("an added partition gets the type of the first", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    const first = await danube.createProducer({ topic, partitions: 1, subscriptions: [{ name: "billing" }] });
    await first.close();
    const { send } = await danube.createProducer({ topic, partitions: 2, grow: true, route: () => 1 });
    await send("before");
    await cluster.moveTopic(`${topic}-part-1`, (ownerOf(cluster, `${topic}-part-1`) + 1) % 3);
    await send("after");
    const replicas = ["a", "b"].map((name) =>
      sim.spawn().connect().subscribe({ topic, subscription: "billing", name }),
    );
    expect(await Promise.all(replicas)).toHaveLength(2);
  });
});

describe("the hold of a reliable topic", () => {
  scenario("ends when the consumers are back", async (sim) => {
    const { cluster, createProducer, subscribe, move, durationOf } = await start(sim);
    await subscribe();
    const { send } = await createProducer();
    await move();
    await sim.sleep(1_000);
    const before = cluster.calls("Subscribe");
    expect(await durationOf(() => send("after"))).toBeLessThan(150);
    expect(cluster.calls("Subscribe")).toBe(before);
  });

  scenario("does not wait for a consumer that is down, even after a long outage", async (sim) => {
    const { app, cluster, createOffline, createProducer } = await start(sim);
    await createOffline();
    const { send } = await createProducer();
    await cluster.kill(ownerOf(cluster, topic));
    await send("after");
    const recoveredAt = app.events.find(({ type }) => type === "recovered")?.at ?? 0;
    expect(sim.now() - recoveredAt).toBeLessThan(500);
  });

  scenario.each([
    [undefined, 750],
    [200, 200],
    [0, 0],
  ])(
    "with only Produce and failoverHoldMs: %s, gives the consumers %i ms after a move",
    async (sim, failoverHoldMs, ms) => {
      const { app, cluster, createProducer, move } = await start(sim, "ListSubscriptions", "Nack", "Subscribe");
      const { send } = await createProducer({ failoverHoldMs });
      await move();
      await send("after");
      const recoveredAt = app.events.find(({ type }) => type === "recovered")?.at ?? 0;
      expect(sim.now() - recoveredAt).toBeCloseTo(ms, -2);
      expect(cluster.calls("ListSubscriptions")).toBe(1);
      expect(app.warnings()).toEqual([]);
    },
  );

  scenario("does not follow a restart", async (sim) => {
    const { app, cluster, createProducer } = await start(sim);
    const producer = await createProducer({ subscriptions: [{ name: "billing" }] });
    const owner = ownerOf(cluster, topic);
    const before = cluster.calls("Subscribe");
    await cluster.kill(owner);
    void sim.sleep(2_000).then(() => cluster.restart(owner));
    await producer.send("after");
    expect(sim.now() - (app.events.find(({ type }) => type === "recovered")?.at ?? 0)).toBeLessThan(50);
    await sim.sleep(1_000);
    expect(cluster.calls("Subscribe")).toBe(before);
  });
});

scenario("a message that only a former owner has refused is not sent", async (sim) => {
  const { createProducer, move } = await start(sim, "ListSubscriptions");
  const { send } = await createProducer();
  await move();
  const cancel = new AbortController();
  void sim.sleep(300).then(() => cancel.abort());
  expect(await rejection(send("after", { signal: cancel.signal }))).toMatchObject({ outcome: "not-sent" });
});

scenario.each<SubscriptionType>(["shared", "exclusive"])(
  "a %s consumer reports what it has skipped",
  async (sim, type) => {
    const { app, danube, createOffline, createProducer, move } = await start(sim, "ListSubscriptions");
    await createOffline(type);
    const producer = await createProducer();
    // No gap is measured from the offset 0.
    await producer.send("second");
    await move();
    await sendBacklog(producer);
    await sim.sleep(1_000);
    const consumer = await danube.subscribe({ topic, subscription: "billing", type });
    await consumer.run(() => {}, { limit: 1_026 });
    expect(app.warnings()).toMatchObject([
      { code: "MESSAGES_MISSED", message: expect.stringContaining("skipped 76 ") },
    ]);
  },
);
