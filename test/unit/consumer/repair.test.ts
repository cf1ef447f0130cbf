import { describe, expect, onTestFinished, test } from "vitest";
import { type Admin, connectAdmin } from "../../../src/entries/admin.ts";
import { connect, type Danube, type DanubeEvent, type SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// Subscription repairs that the `admin` option of `subscribe` enables.

const topic = "/default/orders";
const names = { topic, subscription: "billing", name: "billing" };
const patience = { timeout: 30_000 };

interface Trial {
  broker: EmbeddedBroker;
  admin: Admin;
  danube: Danube;
  events: DanubeEvent[];
}

async function start(options: BrokerOptions = {}): Promise<Trial> {
  const broker = await startBroker({ brokers: 2, ...options });
  onTestFinished(() => broker.close());
  const admin = connectAdmin(broker.adminUrl);
  onTestFinished(() => admin.close());
  const events: DanubeEvent[] = [];
  const danube = connect({ brokers: broker.urls, onEvent: (event) => events.push(event) });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  await broker.createTopic(topic, { dispatch: "reliable" });
  return { broker, admin, danube, events };
}

/** Subscribes, and returns an array that collects the received texts. */
async function read(danube: Danube, options: Partial<SubscribeOptions>): Promise<string[]> {
  const subscription = await danube.subscribe({ ...names, ...options });
  const texts: string[] = [];
  void subscription.run(({ text }) => void texts.push(text()));
  return texts;
}

/** Lists the probe subscriptions that check the health of "billing". */
const witnesses = async ({ subscriptions }: Admin) =>
  (await subscriptions.list(topic)).filter((name) => name.startsWith("billing-witness"));
const repaired = (events: readonly DanubeEvent[]) => events.filter(({ type }) => type === "subscription-repaired");
const warnings = (events: readonly DanubeEvent[]) => events.filter(({ type }) => type === "warning");

test("sets a long ack timeout only if the subscription has no failure policy", async () => {
  const { admin, danube } = await start();
  await read(danube, { admin });
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({
    ackTimeoutMs: 600_000,
    maxRedeliveryCount: 1_000_000,
  });
  await admin.subscriptions.setFailurePolicy(topic, "other", { ackTimeoutMs: 5_000 });
  await read(danube, { admin, subscription: "other", name: "other" });
  expect(await admin.subscriptions.failurePolicy(topic, "other")).toMatchObject({ ackTimeoutMs: 5_000 });
});

test.each(["exclusive", "shared"] as const)(
  "recreates a stalled %s subscription without losing messages published during the repair",
  { timeout: 60_000 },
  async (type) => {
    const { broker, admin, danube, events } = await start({ faults: ["resumed-subscription-stops"] });
    const policy = { ackTimeoutMs: 45_000, maxRedeliveryCount: 7, poisonPolicy: "drop" } as const;
    await admin.subscriptions.setFailurePolicy(topic, "billing", policy);
    const texts = await read(danube, { admin, type });
    const { send } = await danube.createProducer({ topic, order: "none" });
    await send("before");
    await expect.poll(() => texts, patience).toEqual(["before"]);
    const [before] = await witnesses(admin);
    const owner = broker.topics().find((one) => one.topic === topic)?.owner ?? 0;
    await broker.moveTopic(topic, 1 - owner);
    // Messages published before the probe starts are lost with the subscription.
    await expect.poll(async () => (await witnesses(admin)).filter((name) => name !== before), patience).toHaveLength(1);
    const sent = ["before"];
    await expect
      .poll(
        async () => {
          // Concurrent publishes trigger the stall.
          const more = Array.from({ length: 3 }, (_, i) => `message ${sent.length + i}`);
          sent.push(...more);
          await Promise.all(more.map((text) => send(text)));
          return repaired(events);
        },
        { ...patience, interval: 100 },
      )
      .toMatchObject([{ topic, subscription: "billing", how: "renewed" }]);
    expect(warnings(events)).toEqual([]);
    await send("after");
    await expect.poll(() => texts, patience).toContain("after");
    await expect.poll(() => new Set(texts), patience).toEqual(new Set([...sent, "after"]));
    // The probe is deleted once the subscription is known to work.
    await expect
      .poll(async () => {
        await Promise.all(Array.from({ length: 20 }, () => send("more")));
        return admin.subscriptions.list(topic);
      }, patience)
      .toEqual(["billing"]);
    expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject(policy);
  },
);

test("does not try to repair offset gaps on Danube 0.17", async () => {
  const { broker, admin, danube, events } = await start({ generation: "0.17", faults: ["lag-is-lost"] });
  const asked: string[] = [];
  const watched = { ...admin, topics: { ...admin.topics, unload: async () => void asked.push("unload") } };
  const subscription = await danube.subscribe({ ...names, admin: watched, sharedStorage: true, type: "exclusive" });
  // This is the broker's default policy, not the one that the client sets for older brokers.
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ maxRedeliveryCount: 5 });
  const published = Promise.withResolvers<void>();
  void subscription.run(() => published.promise);
  for (let i = 0; i < 400; i++) {
    await broker.publish(topic, String(i));
  }
  published.resolve();
  await expect.poll(() => subscription.status().missed, patience).toBeGreaterThan(100);
  expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
  expect(broker.calls("Subscribe")).toBe(1);
  expect(asked).toEqual([]);
  expect(events.filter(({ type }) => type === "warning")).toMatchObject([{ code: "MESSAGES_MISSED" }]);
});

test("moves the topic to recover skipped messages when sharedStorage is set", {
  timeout: 60_000,
}, async () => {
  const { broker, admin, danube, events } = await start({ faults: ["lag-is-lost"] });
  const subscription = await danube.subscribe({ ...names, admin, sharedStorage: true, type: "exclusive" });
  const texts = new Set<string>();
  const published = Promise.withResolvers<void>();
  void subscription.run(async ({ text }) => {
    await published.promise;
    texts.add(text());
  });
  for (let i = 0; i < 600; i++) {
    await broker.publish(topic, String(i));
  }
  published.resolve();
  await expect.poll(() => texts.size, patience).toBe(600);
  expect(repaired(events)).toMatchObject([{ topic, how: "moved" }]);
});

test.each(["exclusive", "shared"] as const)(
  "warns about a lost backlog after recreating a stalled %s subscription",
  { timeout: 60_000 },
  async (type) => {
    const { broker, admin, danube, events } = await start({ faults: ["resumed-subscription-stops"] });
    const first = await danube.subscribe({ ...names, admin, type });
    const { send } = await danube.createProducer({ topic, order: "none" });
    await send("before");
    await first.run(() => {}, { limit: 1 });
    await first.close();
    await send("backlog");
    await broker.moveTopic(topic, 1 - (broker.topics().find((one) => one.topic === topic)?.owner ?? 0));
    // Without `admin` there is no probe, so nothing keeps the messages that stop the subscription.
    const second = await danube.subscribe({ ...names, type });
    await Promise.all(Array.from({ length: 20 }, () => send("lost")));
    await second.close();
    await read(danube, { admin, type });
    await expect.poll(() => send("more").then(() => repaired(events)), patience).toMatchObject([{ how: "renewed" }]);
    const message = expect.stringMatching(/billing on \/default\/orders stalled.*backlog may be lost/);
    expect(warnings(events)).toContainEqual({ type: "warning", code: "MESSAGES_MISSED", message });
  },
);

/** Returns an admin client that calls `unsubscribe` instead of deleting the "billing" subscription. */
function administrator(admin: Admin, unsubscribe: () => Promise<boolean>): Admin {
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
async function stopSubscription({ broker, admin, danube }: Trial): Promise<string[]> {
  await expect.poll(() => witnesses(admin), patience).toHaveLength(1);
  const before = await witnesses(admin);
  const owner = broker.topics().find((one) => one.topic === topic)?.owner ?? 0;
  await broker.moveTopic(topic, 1 - owner);
  await expect
    .poll(async () => (await witnesses(admin)).filter((name) => !before.includes(name)), patience)
    .toHaveLength(1);
  const { send } = await danube.createProducer({ topic, order: "none" });
  const sent = Array.from({ length: 5 }, (_, i) => `message ${i}`);
  await Promise.all(sent.map((text) => send(text)));
  return sent;
}

test("finishes recreating a subscription if the client closes during the repair", patience, async () => {
  const trial = await start({ faults: ["resumed-subscription-stops"] });
  const { broker, admin, danube } = trial;
  const [deleted, isClosing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const watched = administrator(admin, async () => {
    const isDeleted = await admin.subscriptions.unsubscribe(topic, "billing");
    deleted.resolve();
    await isClosing.promise;
    return isDeleted;
  });
  await read(danube, { admin: watched });
  await broker.publish(topic, "before");
  await stopSubscription(trial);
  await deleted.promise;
  const closed = danube.close();
  isClosing.resolve();
  await closed;
  await broker.publish(topic, "later");
  const next = connect({ brokers: broker.urls });
  onTestFinished(() => next.close({ timeoutMs: 0 }));
  const texts = await read(next, {});
  await expect.poll(() => texts, patience).toContain("later");
});

test("keeps consuming if the stalled subscription cannot be deleted", patience, async () => {
  const trial = await start({ faults: ["resumed-subscription-stops"] });
  const { broker, admin, danube, events } = trial;
  const refusing = administrator(admin, () => Promise.reject(new Error("no")));
  const texts = await read(danube, { admin: refusing });
  await broker.publish(topic, "before");
  const sent = await stopSubscription(trial);
  await expect.poll(() => new Set(texts), patience).toEqual(new Set(["before", ...sent]));
  expect(events).toContainEqual(expect.objectContaining({ code: "ADMIN_FAILED" }));
  expect(danube.status().subscriptions).toMatchObject([{ ready: true }]);
});

test.each(["exclusive", "shared", "key-shared"] as const)(
  "does not repair a subscription whose messages are delivered to another process (%s)",
  patience,
  async (type) => {
    const { broker, admin, danube } = await start();
    const other = connect({ brokers: broker.urls });
    onTestFinished(() => other.close({ timeoutMs: 0 }));
    let deletions = 0;
    const counting = administrator(admin, () => {
      deletions++;
      return admin.subscriptions.unsubscribe(topic, "billing");
    });
    const options = { type, admin: counting, name: type === "exclusive" ? "billing" : undefined };
    const texts = [await read(danube, options), await read(other, options)];
    for (let i = 0; i < 4; i++) {
      await broker.publish(topic, String(i), { key: "a" });
    }
    await expect.poll(() => texts.flat().sort(), patience).toEqual(["0", "1", "2", "3"]);
    // Longer than it takes to detect a stall.
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    expect(deletions).toBe(0);
  },
);

test("subscribe() rejects with TIMEOUT if the admin API does not respond", async () => {
  const { admin, danube } = await start();
  const answer = Promise.withResolvers<undefined>();
  const silent = { ...admin, subscriptions: { ...admin.subscriptions, failurePolicy: () => answer.promise } };
  const subscribing = danube.subscribe({ ...names, admin: silent, createTimeoutMs: 100 });
  await expect(subscribing).rejects.toMatchObject({ code: "TIMEOUT" });
  answer.resolve(undefined);
});

test.each([
  [{ admin: "http://127.0.0.1:50051" }, /connectAdmin/],
  [{ sharedStorage: true }, /requires "admin"/],
])("rejects invalid repair options: %j", async (options, words) => {
  const { danube } = await start();
  await expect(danube.subscribe({ ...names, ...(options as object) })).rejects.toThrow(words);
});

describe("with a cursor past the end of the log", () => {
  /** The owner dies after the cursor was stored at 100. Returns a function that publishes without waiting. */
  async function strand({ broker, danube }: Trial): Promise<(text: string) => void> {
    const subscription = await danube.subscribe({ ...names, type: "exclusive" });
    const running = subscription.run(() => {}, { limit: 100 });
    for (let i = 0; i < 100; i++) {
      await broker.publish(topic, "earlier");
    }
    await running;
    await subscription.close();
    await broker.moveTopic(topic, 1);
    await expect.poll(() => broker.topics()[0]?.servedBy).toEqual([1]);
    await broker.restart(1);
    return (text) => void broker.publish(topic, text);
  }

  test("subscribe() recreates a subscription that is blocking its topic", patience, async () => {
    const trial = await start({ faults: "0.15.1" });
    const { danube, admin, broker, events } = trial;
    const publish = await strand(trial);
    const withoutAdmin = await danube.subscribe({ ...names, type: "exclusive" });
    Array.from({ length: 40 }, () => publish("lost"));
    await withoutAdmin.close();
    const texts = await read(danube, { admin, type: "exclusive" });
    await broker.publish(topic, "new");
    await expect.poll(() => texts).toEqual(["new"]);
    expect(repaired(events)).toHaveLength(1);
  });

  test("reports the number of missed messages if the repair buffer overflows", async () => {
    const trial = await start({ faults: ["cursor-is-stored-late", "killed-broker-loses-log"] });
    const { danube, admin, broker } = trial;
    await strand(trial);
    const published = Promise.withResolvers<void>();
    const waiting = administrator(admin, () =>
      published.promise.then(() => admin.subscriptions.unsubscribe(topic, "billing")),
    );
    const texts = await read(danube, { admin: waiting, type: "exclusive" });
    await expect.poll(() => witnesses(admin)).toHaveLength(1);
    for (let i = 0; i < 17; i++) {
      await broker.publish(topic, String(i).padEnd(1024 * 1024));
    }
    // The repair must not start before the probe has acknowledged them all.
    await broker.acknowledged(topic, (await witnesses(admin))[0] as string, patience.timeout);
    published.resolve();
    const backlog = { code: "MESSAGES_MISSED", message: expect.stringContaining("backlog may be lost") };
    const missed = { code: "MESSAGES_MISSED", message: expect.stringContaining("missed 1 message(s)") };
    await expect.poll(() => danube.status().warnings, { timeout: 20_000 }).toMatchObject([backlog, missed]);
    expect(texts.map(Number)).toEqual(Array.from({ length: 16 }, (_, i) => i + 1));
  });

  test("repairs the subscription once the admin API recovers", patience, async () => {
    const trial = await start({ faults: "0.15.1" });
    const { danube, admin, broker } = trial;
    const publish = await strand(trial);
    const endOutage = broker.fault({ rpc: "GetSubscriptionFailurePolicy", code: 8, message: "busy", times: 1_000 });
    const texts = await read(danube, { admin, type: "exclusive" });
    endOutage();
    await expect.poll(() => witnesses(admin), { timeout: 20_000 }).toHaveLength(1);
    publish("new");
    await expect.poll(() => texts, { timeout: 20_000 }).toEqual(["new"]);
  });
});

test("does not recreate a subscription whose acknowledgements are delayed", patience, async () => {
  const { danube, admin, broker, events } = await start();
  const texts = await read(danube, { admin, type: "exclusive" });
  await expect.poll(() => witnesses(admin)).toHaveLength(1);
  const held = await danube.subscribe({ topic, subscription: "held", type: "exclusive", admin });
  await expect.poll(async () => (await admin.subscriptions.list(topic)).length).toBe(4);
  for (let i = 0; i < 10; i++) {
    await broker.publish(topic, "first");
  }
  await broker.acknowledged(topic, "billing");
  await expect.poll(() => held.status().received).toBe(10);
  await new Promise((resolve) => setTimeout(resolve, 300));
  broker.fault({ rpc: "Ack", delayMs: 4_000, times: 10 });
  const running = held.run(() => {}, { limit: 11 });
  await expect.poll(() => held.status().handled).toBe(10);
  await new Promise((resolve) => setTimeout(resolve, 100));
  await broker.publish(topic, "next");
  await running;
  expect([texts.length, repaired(events)]).toEqual([11, []]);
});

test("repairs a subscription that stalls some time after its topic has moved", { timeout: 60_000 }, async () => {
  const { danube, admin, broker, events } = await start({ faults: ["resumed-subscription-stops"] });
  const texts = await read(danube, { admin, type: "exclusive" });
  await broker.moveTopic(topic, 1);
  await expect.poll(() => danube.status().subscriptions[0]?.partitions[0]?.url, patience).toBe(broker.urls[1]);
  for (let i = 0; i < 200; i++) {
    await broker.publish(topic, "one by one");
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  await Promise.all([broker.publish(topic, "together"), broker.publish(topic, "together")]);
  const publishing = setInterval(() => broker.publish(topic, "later"), 200);
  onTestFinished(() => clearInterval(publishing));
  await expect.poll(() => texts, { timeout: 30_000 }).toContain("later");
  expect(repaired(events)).toHaveLength(1);
});
