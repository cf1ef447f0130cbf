import { describe, expect } from "vitest";
import type { Admin } from "../../../src/entries/admin.ts";
import type { Danube, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { type Fixture, ownerOf, setUp, shortWaitMs } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Subscription repairs that the `admin` option of `subscribe` enables.

const topic = "/default/orders";
const names = { topic, subscription: "billing", name: "billing" };

async function start(sim: Simulation, options: BrokerOptions = {}): Promise<Fixture> {
  const fixture = await setUp(sim, { generation: "0.15", brokers: 2, ...options });
  await fixture.cluster.createTopic(topic);
  return fixture;
}

/** Subscribes, and returns an array that collects the received texts. */
async function read(danube: Danube, options: Partial<SubscribeOptions>): Promise<string[]> {
  const subscription = await danube.subscribe({ ...names, ...options });
  const texts: string[] = [];
  void subscription.run(({ text }) => void texts.push(text()));
  return texts;
}

/** Lists the witness subscriptions that check the health of "billing". */
const witnesses = async ({ subscriptions }: Admin) =>
  (await subscriptions.list(topic)).filter((name) => name.startsWith("billing-witness"));
const repairs = ({ events }: Application) => events.filter(({ type }) => type === "subscription-repaired");
const lossReports = (app: Application) =>
  app.warnings().flatMap(({ code, message }) => (code === "MESSAGES_MISSED" ? message : []));

function expectRangeToCover(report: string | undefined, time: number): void {
  const [, from = "", to = ""] = /sent from (\S+Z) to (\S+Z)/.exec(report ?? "") ?? [];
  expect(Date.parse(from), report).toBeLessThanOrEqual(time);
  expect(Date.parse(to), report).toBeGreaterThanOrEqual(time);
}

scenario.slow("sets a long ack timeout only if the subscription has no failure policy", async (sim) => {
  const { admin, danube } = await start(sim);
  await read(danube, { admin });
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({
    ackTimeoutMs: 600_000,
    maxRedeliveryCount: 1_000_000,
  });
  await admin.subscriptions.setFailurePolicy(topic, "other", { ackTimeoutMs: 5_000 });
  await read(danube, { admin, subscription: "other", name: "other" });
  expect(await admin.subscriptions.failurePolicy(topic, "other")).toMatchObject({ ackTimeoutMs: 5_000 });
});

scenario.slow.each(["exclusive", "shared"])(
  "recreates a stalled %s subscription without losing messages published during the repair",
  async (sim, type) => {
    const { cluster, admin, danube, app } = await start(sim, { faults: ["resumed-subscription-stops"] });
    const policy = { ackTimeoutMs: 45_000, maxRedeliveryCount: 7, poisonPolicy: "drop" } as const;
    await admin.subscriptions.setFailurePolicy(topic, "billing", policy);
    const texts = await read(danube, { admin, type });
    const { send } = await danube.createProducer({ topic, order: "none" });
    await send("before");
    await sim.eventually(() => expect(texts).toEqual(["before"]), shortWaitMs);
    const [before] = await witnesses(admin);
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    // Messages published before the witness starts are lost with the subscription.
    await sim.eventually(
      async () => expect((await witnesses(admin)).filter((name) => name !== before)).toHaveLength(1),
      shortWaitMs,
    );
    const sent = ["before"];
    await sim.eventually(async () => {
      await sim.sleep(100);
      // Concurrent publishes trigger the stall.
      const batch = Array.from({ length: 3 }, (_, i) => `message ${sent.length + i}`);
      sent.push(...batch);
      await Promise.all(batch.map((text) => send(text)));
      expect(repairs(app)).toMatchObject([{ topic, subscription: "billing", how: "renewed" }]);
    }, 30_000);
    expect(app.warnings()).toEqual([]);
    await send("after");
    await sim.eventually(() => expect(texts).toContain("after"), shortWaitMs);
    await sim.eventually(() => expect(new Set(texts)).toEqual(new Set([...sent, "after"])), shortWaitMs);
    // The witness is deleted once the subscription is known to work.
    await sim.eventually(async () => {
      await Promise.all(Array.from({ length: 20 }, () => send("more")));
      expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
    }, 30_000);
    expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject(policy);
  },
);

scenario("does not try to repair offset gaps on Danube 0.17", async (sim) => {
  const { cluster, admin, danube, app } = await start(sim, { generation: "0.17", faults: ["lag-is-lost"] });
  const calls: string[] = [];
  const spyAdmin = { ...admin, topics: { ...admin.topics, unload: async () => void calls.push("unload") } };
  const subscription = await danube.subscribe({ ...names, admin: spyAdmin, sharedStorage: true, type: "exclusive" });
  // This is the broker's default policy, not the one that the client sets for older brokers.
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ maxRedeliveryCount: 5 });
  const published = Promise.withResolvers<void>();
  void subscription.run(() => published.promise);
  for (let i = 0; i < 400; i++) {
    await cluster.publish(topic, String(i));
  }
  published.resolve();
  await sim.eventually(() => expect(subscription.status().missed).toBeGreaterThan(100), shortWaitMs);
  expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
  expect(cluster.calls("Subscribe")).toBe(1);
  expect(calls).toEqual([]);
  expect(app.warnings()).toMatchObject([{ code: "MESSAGES_MISSED" }]);
});

scenario.slow("moves the topic to recover skipped messages when sharedStorage is set", async (sim) => {
  const { cluster, admin, danube, app } = await start(sim, { faults: ["lag-is-lost"] });
  const subscription = await danube.subscribe({ ...names, admin, sharedStorage: true, type: "exclusive" });
  const texts = new Set<string>();
  const published = Promise.withResolvers<void>();
  void subscription.run(async ({ text }) => {
    await published.promise;
    texts.add(text());
  });
  for (let i = 0; i < 600; i++) {
    await cluster.publish(topic, String(i));
  }
  published.resolve();
  await sim.eventually(() => expect(texts.size).toBe(600), shortWaitMs);
  expect(subscription.status().missed).toBe(0);
  expect(repairs(app)).toMatchObject([{ topic, how: "moved" }]);
});

scenario.slow.each(["exclusive", "shared"])(
  "warns about a lost backlog after recreating a stalled %s subscription",
  async (sim, type) => {
    const { cluster, admin, danube, app } = await start(sim, { faults: ["resumed-subscription-stops"] });
    const first = await danube.subscribe({ ...names, admin, type });
    const { send } = await danube.createProducer({ topic, order: "none" });
    await send("before");
    await first.run(() => {}, { limit: 1 });
    await first.close();
    await send("backlog");
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    // Without `admin` there is no witness, so nothing keeps the messages that stop the subscription.
    const second = await danube.subscribe({ ...names, type });
    await Promise.all(Array.from({ length: 20 }, () => send("lost")));
    await second.close();
    await read(danube, { admin, type });
    await sim.eventually(
      async () => expect(await send("more").then(() => repairs(app))).toMatchObject([{ how: "renewed" }]),
      // A shared consumer that starts later first waits for busy replicas.
      type === "shared" ? 38_000 : shortWaitMs,
    );
    const message = expect.stringMatching(
      /billing on \/default\/orders stalled.*may have lost messages; republish .* sent up to 20.*Z/,
    );
    expect(app.warnings()).toContainEqual(expect.objectContaining({ code: "MESSAGES_MISSED", message }));
  },
);

/** Returns an admin client that calls `unsubscribe` instead of deleting the "billing" subscription. */
function withUnsubscribe(admin: Admin, unsubscribe: () => Promise<boolean>): Admin {
  const { subscriptions } = admin;
  return {
    ...admin,
    subscriptions: {
      ...subscriptions,
      unsubscribe: (name, subscription) =>
        subscription === "billing" ? unsubscribe() : subscriptions.unsubscribe(name, subscription),
    },
  };
}

/** Stalls the subscription, and returns the messages that were published to it. */
async function stopSubscription(sim: Simulation, { cluster, admin, danube }: Fixture): Promise<string[]> {
  await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
  await sim.eventually(async () => expect(await witnesses(admin)).toHaveLength(1), shortWaitMs);
  await sim.eventually(() => expect(danube.status().subscriptions).toMatchObject([{ ready: true }]), shortWaitMs);
  const { send } = await danube.createProducer({ topic, order: "none" });
  const sent = Array.from({ length: 5 }, (_, i) => `message ${i}`);
  await Promise.all(sent.map((text) => send(text)));
  return sent;
}

scenario("finishes recreating a subscription if the client closes during the repair", async (sim) => {
  const fixture = await start(sim, { faults: ["resumed-subscription-stops"] });
  const { cluster, admin, danube } = fixture;
  const [deleted, isClosing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const spyAdmin = withUnsubscribe(admin, async () => {
    const isDeleted = await admin.subscriptions.unsubscribe(topic, "billing");
    deleted.resolve();
    await isClosing.promise;
    return isDeleted;
  });
  await read(danube, { admin: spyAdmin });
  await cluster.publish(topic, "before");
  await stopSubscription(sim, fixture);
  await deleted.promise;
  const closed = danube.close();
  isClosing.resolve();
  await closed;
  await cluster.publish(topic, "later");
  const next = sim.spawn().connect();
  const texts = await read(next, {});
  await sim.eventually(() => expect(texts).toContain("later"), shortWaitMs);
});

scenario.slow("reports what is lost if the broker dies between the deletion and the recreation", async (sim) => {
  const fixture = await start(sim, { faults: "0.15.1", brokers: 3 });
  const { cluster, admin, app } = fixture;
  let lostAt = Number.NaN;
  const interrupted = withUnsubscribe(admin, async () => {
    const isDeleted = await admin.subscriptions.unsubscribe(topic, "billing");
    await cluster.restart(ownerOf(cluster, topic));
    await sim.eventually(() => expect(ownerOf(cluster, topic)).toBeGreaterThanOrEqual(0));
    lostAt = sim.wallClock();
    await cluster.publish(topic, "lost");
    return isDeleted;
  });
  const texts = await read(fixture.danube, { admin: interrupted, type: "exclusive" });
  await cluster.publish(topic, "before");
  await stopSubscription(sim, fixture);
  await sim.eventually(() => expect(repairs(app)).toHaveLength(1), 60_000);
  expect(texts).not.toContain("lost");
  expectRangeToCover(lossReports(app)[0], lostAt);
  await cluster.publish(topic, "later");
  await sim.eventually(() => expect(texts).toContain("later"), shortWaitMs);
});

scenario.slow("reports the loss of each failover, whose size is unknown", async (sim) => {
  const { cluster, admin } = await start(sim, { faults: "0.15.1", brokers: 3 });
  const app = sim.spawn();
  // The consumer finds the new owner after the first messages have been published.
  const danube = app.connect({ backoff: () => 5_000 });
  const texts = await read(danube, { admin, type: "exclusive" });
  for (const round of [1, 2]) {
    for (let i = 0; i < 100; i++) {
      await cluster.publish(topic, "earlier");
      await sim.sleep(10);
    }
    await cluster.moveTopic(topic, 1);
    await sim.sleep(100_000);
    await cluster.kill(1);
    await sim.eventually(() => expect(ownerOf(cluster, topic)).toBeOneOf([0, 2]));
    const lostAt = sim.wallClock();
    for (let i = 0; i < 7; i++) {
      await cluster.publish(topic, "lost");
    }
    await sim.sleep(10_000);
    void cluster.publish(topic, "new");
    await sim.eventually(() => expect(lossReports(app)).toHaveLength(round), 20_000);
    expect(lossReports(app).at(-1)).toContain("may have lost messages");
    expectRangeToCover(lossReports(app).at(-1), lostAt);
    expect([texts.includes("lost"), danube.status().subscriptions[0]?.missed]).toEqual([false, 0]);
    await cluster.restart(1);
  }
});

scenario("keeps consuming if the stalled subscription cannot be deleted", async (sim) => {
  const fixture = await start(sim, { faults: ["resumed-subscription-stops"] });
  const { cluster, admin, danube, app } = fixture;
  const failing = withUnsubscribe(admin, () => Promise.reject(new Error("no")));
  const texts = await read(danube, { admin: failing });
  await cluster.publish(topic, "before");
  const sent = await stopSubscription(sim, fixture);
  await sim.eventually(() => expect(new Set(texts)).toEqual(new Set(["before", ...sent])), shortWaitMs);
  expect(app.warnings()).toContainEqual(expect.objectContaining({ code: "ADMIN_FAILED" }));
  expect(danube.status().subscriptions).toMatchObject([{ ready: true }]);
});

scenario.each(["exclusive", "shared", "key-shared"])(
  "does not repair a subscription whose messages are delivered to another process (%s)",
  async (sim, type) => {
    const { cluster, admin, danube } = await start(sim);
    const other = sim.spawn().connect();
    let deletions = 0;
    const countingAdmin = withUnsubscribe(admin, () => {
      deletions++;
      return admin.subscriptions.unsubscribe(topic, "billing");
    });
    const options = { type, admin: countingAdmin, name: type === "exclusive" ? "billing" : undefined };
    const texts = [await read(danube, options), await read(other, options)];
    for (let i = 0; i < 4; i++) {
      await cluster.publish(topic, String(i), { key: "a" });
    }
    await sim.eventually(() => expect(texts.flat().sort()).toEqual(["0", "1", "2", "3"]), shortWaitMs);
    // Longer than it takes to detect a stall.
    await sim.sleep(3_000);
    expect(deletions).toBe(0);
  },
);

scenario("subscribe() rejects with TIMEOUT if the admin API does not respond", async (sim) => {
  const { admin, danube } = await start(sim);
  const response = Promise.withResolvers<undefined>();
  const silent = { ...admin, subscriptions: { ...admin.subscriptions, failurePolicy: () => response.promise } };
  const subscribing = danube.subscribe({ ...names, admin: silent, createTimeoutMs: 100 });
  await expect(subscribing).rejects.toMatchObject({ code: "TIMEOUT" });
  response.resolve(undefined);
});

scenario.each([
  [{ admin: "http://127.0.0.1:50051" }, /connectAdmin/],
  [{ sharedStorage: true }, /requires "admin"/],
])("rejects invalid repair options: %j", async (sim, options, message) => {
  const { danube } = await start(sim);
  await expect(danube.subscribe({ ...names, ...(options as object) })).rejects.toThrow(message);
});

describe("with a cursor past the end of the log", () => {
  /** The owner dies after the cursor was stored at 100. Returns a function that publishes without waiting. */
  async function strandSubscription(sim: Simulation, { cluster, danube }: Fixture): Promise<(text: string) => void> {
    const subscription = await danube.subscribe({ ...names, type: "exclusive" });
    const running = subscription.run(() => {}, { limit: 100 });
    for (let i = 0; i < 100; i++) {
      await cluster.publish(topic, "earlier");
    }
    await running;
    await subscription.close();
    await cluster.moveTopic(topic, 1);
    await sim.eventually(() => expect(cluster.topics()[0]?.servedBy).toEqual([1]), shortWaitMs);
    await cluster.restart(1);
    return (text) => void cluster.publish(topic, text);
  }

  scenario.slow("recreates a subscription that is blocking its topic once it ignores a new message", async (sim) => {
    const fixture = await start(sim, { faults: "0.15.1" });
    const { danube, admin, app } = fixture;
    const publish = await strandSubscription(sim, fixture);
    const withoutAdmin = await danube.subscribe({ ...names, type: "exclusive" });
    Array.from({ length: 40 }, () => publish("lost"));
    await withoutAdmin.close();
    const texts = await read(danube, { admin, type: "exclusive" });
    // A subscription that does not respond may just be waiting for the next message.
    await sim.sleep(60_000);
    expect(repairs(app)).toEqual([]);
    const command = `danube subscriptions unsubscribe ${topic} billing`;
    expect(app.warnings()).toMatchObject([{ code: "SUBSCRIPTION_SUSPECT", message: expect.stringContaining(command) }]);
    publish("new");
    await sim.eventually(() => expect(texts).toEqual(["new"]), shortWaitMs);
    await sim.eventually(() => expect(repairs(app)).toHaveLength(1), shortWaitMs);
  });

  scenario.slow("reports the number of missed messages if the repair buffer overflows", async (sim) => {
    const fixture = await start(sim, { faults: ["cursor-is-stored-late", "killed-broker-loses-log"] });
    const { danube, admin, cluster } = fixture;
    await strandSubscription(sim, fixture);
    const published = Promise.withResolvers<void>();
    const waiting = withUnsubscribe(admin, () =>
      published.promise.then(() => admin.subscriptions.unsubscribe(topic, "billing")),
    );
    const texts = await read(danube, { admin: waiting, type: "exclusive" });
    await sim.eventually(async () => expect(await witnesses(admin)).toHaveLength(1), shortWaitMs);
    for (let i = 0; i < 17; i++) {
      await cluster.publish(topic, String(i).padEnd(1024 * 1024));
    }
    // The repair must not start before the witness has acknowledged them all.
    await cluster.acknowledged(topic, (await witnesses(admin))[0] as string);
    published.resolve();
    const missed = { code: "MESSAGES_MISSED", message: expect.stringContaining("lost at least 1 message(s)") };
    await sim.eventually(() => expect(danube.status().warnings).toMatchObject([missed]), 20_000);
    expect(texts.map(Number)).toEqual(Array.from({ length: 16 }, (_, i) => i + 1));
  });

  scenario("repairs the subscription once the admin API recovers", async (sim) => {
    const fixture = await start(sim, { faults: "0.15.1" });
    const { danube, admin, cluster } = fixture;
    const publish = await strandSubscription(sim, fixture);
    const endOutage = cluster.fault({ rpc: "GetSubscriptionFailurePolicy", code: 8, message: "busy", times: 1_000 });
    const texts = await read(danube, { admin, type: "exclusive" });
    endOutage();
    await sim.eventually(async () => expect(await witnesses(admin)).toHaveLength(1), 20_000);
    publish("new");
    await sim.eventually(() => expect(texts).toEqual(["new"]), 20_000);
  });
});

scenario("does not recreate a subscription whose acknowledgements are delayed", async (sim) => {
  const { danube, admin, cluster, app } = await start(sim);
  // Only a subscription that already exists gets a witness.
  await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 600_000 });
  await admin.subscriptions.setFailurePolicy(topic, "held", { ackTimeoutMs: 600_000 });
  const texts = await read(danube, { admin, type: "exclusive" });
  await sim.eventually(async () => expect(await witnesses(admin)).toHaveLength(1), shortWaitMs);
  const held = await danube.subscribe({ topic, subscription: "held", type: "exclusive", admin });
  await sim.eventually(async () => expect((await admin.subscriptions.list(topic)).length).toBe(4), shortWaitMs);
  for (let i = 0; i < 10; i++) {
    await cluster.publish(topic, "first");
  }
  await cluster.acknowledged(topic, "billing");
  await sim.eventually(() => expect(held.status().received).toBe(10), shortWaitMs);
  await sim.sleep(300);
  cluster.fault({ rpc: "Ack", delayMs: 4_000, times: 10 });
  const running = held.run(() => {}, { limit: 11 });
  await sim.eventually(() => expect(held.status().handled).toBe(10), shortWaitMs);
  await sim.sleep(100);
  await cluster.publish(topic, "next");
  await running;
  expect([texts.length, repairs(app)]).toEqual([11, []]);
});

scenario.slow("repairs a subscription that stalls some time after its topic has moved", async (sim) => {
  const { danube, admin, cluster, app } = await start(sim, { faults: ["resumed-subscription-stops"] });
  const texts = await read(danube, { admin, type: "exclusive" });
  await cluster.moveTopic(topic, 1);
  await sim.eventually(
    () => expect(danube.status().subscriptions[0]?.partitions[0]?.url).toBe(cluster.urls[1]),
    shortWaitMs,
  );
  for (let i = 0; i < 200; i++) {
    await cluster.publish(topic, "one by one");
    await sim.sleep(10);
  }
  await Promise.all([cluster.publish(topic, "together"), cluster.publish(topic, "together")]);
  await sim.eventually(async () => {
    await cluster.publish(topic, "later");
    await sim.sleep(200);
    expect(texts).toContain("later");
  }, 30_000);
  await sim.eventually(() => expect(repairs(app)).toHaveLength(1), shortWaitMs);
});

scenario.slow.each([
  { failure: "request", hasBacklog: true },
  { failure: "response", hasBacklog: true },
  { failure: "request", hasBacklog: false },
  { failure: "response", hasBacklog: false },
])("reports only a real loss if the first deletion fails: %j", async (sim, { failure, hasBacklog }) => {
  const { danube, admin, cluster, app } = await start(sim, { faults: ["resumed-subscription-stops"] });
  let attempts = 0;
  const failingOnce = withUnsubscribe(admin, async () => {
    const isFirst = attempts++ === 0;
    const isDeleted = !(isFirst && failure === "request") && (await admin.subscriptions.unsubscribe(topic, "billing"));
    return isFirst ? Promise.reject(new Error("connection lost")) : isDeleted;
  });
  const texts = await read(danube, { admin: failingOnce, type: "exclusive" });
  await cluster.moveTopic(topic, 1);
  await sim.sleep(10_000);
  // After many deliveries, the witness closes, and misses the start of the stall.
  for (let i = 0; i < (hasBacklog ? 200 : 5); i++) {
    await cluster.publish(topic, "one by one");
    await sim.sleep(10);
  }
  const stalledAt = sim.wallClock();
  await Promise.all([cluster.publish(topic, "together"), cluster.publish(topic, "together")]);
  for (let i = 0; i < 50; i++) {
    await cluster.publish(topic, "later");
    await sim.sleep(400);
  }
  expect(attempts).toBe(failure === "request" ? 2 : 1);
  expect(texts.length < cluster.messages(topic).length).toBe(hasBacklog);
  expect(lossReports(app)).toHaveLength(hasBacklog ? 1 : 0);
  for (const report of lossReports(app)) {
    expectRangeToCover(report, stalledAt);
  }
});

scenario("deletes a leftover witness, but not a subscription with a similar name", async (sim) => {
  const { admin, danube } = await start(sim);
  const [leftover, similar] = ["billing-witness-0b0e7a52-6c1d-4f3e-9a47-5d2c8e91f6ab", "billing-witness-fees"];
  for (const subscription of ["billing", leftover, similar]) {
    await (await danube.subscribe({ topic, subscription })).close();
  }
  await sim.sleep(1_000);
  await read(danube, { admin });
  await sim.sleep(5_000);
  expect(await witnesses(admin)).toContain(similar);
  expect(await witnesses(admin)).not.toContain(leftover);
});
