import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import type { Warning } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Warnings that a subscription emits for non-fatal problems.

const topic = "/default/t";

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const fixture = await setUp(sim, options);
  const warning = (code: Warning["code"]) => sim.until(() => fixture.app.warnings(code).length > 0, shortWaitMs);
  return { ...fixture, warning };
}

scenario("TOPIC_MISSING: waits for a missing topic to be created", async (sim) => {
  const { cluster, danube, warning } = await start(sim);
  const subscribing = danube.subscribe({ topic, subscription: "s" });
  await warning("TOPIC_MISSING");
  await cluster.createTopic(topic);
  await subscribing;
});

scenario("rejects with TOPIC_NOT_FOUND if the topic is not created in time", async (sim) => {
  const { danube } = await start(sim);
  const subscribing = danube.subscribe({ topic, subscription: "s" });
  await expect(subscribing).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

scenario("rejects with TOPIC_NOT_FOUND if createTimeoutMs expires during a topic lookup", async (sim) => {
  const { cluster, danube, warning } = await start(sim);
  const subscribing = danube.subscribe({ topic, subscription: "s", createTimeoutMs: 8_000 });
  await warning("TOPIC_MISSING");
  cluster.fault({ rpc: "TopicPartitions", delayMs: 600_000, times: 100 });
  await expect(subscribing).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

scenario("TOPIC_MISSING: does not recreate a topic that was deleted", async (sim) => {
  const { cluster, app, danube, admin, warning } = await start(sim);
  const subscription = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  const first = subscription.messages()[Symbol.asyncIterator]().next();
  await admin.topics.delete(topic);
  await warning("TOPIC_MISSING");
  expect(app.warnings()).toContainEqual(
    expect.objectContaining({ message: expect.stringContaining(`${topic} was deleted`) }),
  );
  expect([subscription.status().ready, cluster.topics()]).toEqual([false, []]);
  await cluster.createTopic(topic);
  await sim.eventually(() => expect(subscription.status().ready).toBe(true), shortWaitMs);
  await cluster.publish(topic, "after");
  expect((await first).value.text()).toBe("after");
});

scenario.each([undefined, 2])(
  "TOPIC_MISSING: recreates a topic that was lost in a broker restart (partitions: %s)",
  async (sim, partitions) => {
    const { cluster, danube, warning } = await start(sim);
    const create = { dispatch: "reliable", partitions } as const;
    const subscription = await danube.subscribe({ topic, subscription: "s", create });
    await cluster.close();
    const next = await sim.startCluster({ port: Number(new URL(cluster.urls[0] as string).port) });
    await warning("TOPIC_MISSING");
    await sim.eventually(() => expect(next.topics().length > 0 && subscription.status().ready).toBe(true), shortWaitMs);
    expect(next.topics()).toHaveLength(partitions ?? 1);
    await next.publish(topic, "after");
    for await (const message of subscription.messages({ limit: 1 })) {
      expect(message.text()).toBe("after");
    }
  },
);

scenario("NO_BROKER_ANSWERS: follows the stall when the broker of an idle consumer stays down", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  await cluster.createTopic(topic);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  await cluster.close();
  const stalledAfterMs = await sim.until(() => app.warnings().length > 0, 12_000);
  expect(stalledAfterMs).toBeGreaterThanOrEqual(10_000);
  const laterMs = await sim.until(() => app.warnings().length > 1, 52_000);
  expect(stalledAfterMs + laterMs).toBeGreaterThanOrEqual(60_000);
  expect(app.warnings()).toMatchObject([
    { code: "RECEIVE_STALLED" },
    { code: "NO_BROKER_ANSWERS", message: expect.stringMatching(/ECONNREFUSED.*; retrying$/) },
  ]);
  expect(subscription.status().ready).toBe(false);
});

scenario.slow("TOPIC_MISSING: warns once for each deletion", async (sim) => {
  const { cluster, app, admin, danube } = await start(sim);
  await cluster.createTopic(topic);
  await danube.subscribe({ topic, subscription: "s" });
  for (const round of [1, 2]) {
    await admin.topics.delete(topic);
    await sim.sleep(10_000);
    expect(app.warnings()).toMatchObject(Array(round).fill({ code: "TOPIC_MISSING" }));
    await cluster.createTopic(topic);
    await sim.eventually(() => expect(danube.health().ready).toBe(true));
  }
});

scenario.slow(
  "MESSAGES_DROPPED: drops and counts the oldest unconsumed messages of a non-reliable topic",
  async (sim) => {
    const { cluster, danube, warning } = await start(sim);
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const subscription = await danube.subscribe({ topic, subscription: "s" });
    // 80 MiB, of which 64 are kept.
    const large = new Uint8Array(4 * 2 ** 20 - 1_000);
    for (let i = 0; i < 20; i++) {
      await cluster.publish(topic, large);
      await sim.eventually(() => expect(subscription.status().received).toBe(i + 1), shortWaitMs);
    }
    await warning("MESSAGES_DROPPED");
    const { dropped } = subscription.status();
    expect(dropped).toBeGreaterThan(2);
    expect((await subscription.run(() => {}, { limit: 20 - dropped })).handled).toBe(20 - dropped);
  },
);

scenario.slow("MESSAGES_DROPPED: buffers at most 10,000 messages of a non-reliable topic", async (sim) => {
  const { cluster, danube, warning } = await start(sim);
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  for (let i = 0; i < 10_005; i++) {
    await cluster.publish(topic, String(i));
  }
  await sim.eventually(() => expect(subscription.status().received).toBe(10_005), shortWaitMs);
  await warning("MESSAGES_DROPPED");
  expect(subscription.status().dropped).toBe(5);
  const texts: string[] = [];
  await subscription.run(({ text }) => texts.push(text()), { limit: 1 });
  expect(texts).toEqual(["5"]);
});

scenario.slow(
  "SUBSCRIPTION_BEHIND: applies backpressure when a reliable subscription is not being read",
  async (sim) => {
    const { cluster, danube, warning } = await start(sim, { maxUnackedMessages: 100 });
    await cluster.createTopic(topic);
    const subscription = await danube.subscribe({ topic, subscription: "s" });
    const large = new Uint8Array(4 * 2 ** 20 - 1_000);
    const publishing = (async () => {
      for (let i = 0; i < 40; i++) {
        await cluster.publish(topic, large);
      }
    })();
    await warning("SUBSCRIPTION_BEHIND");
    expect(subscription.status().received).toBeLessThan(30);
    expect((await subscription.run(() => {}, { limit: 40, forMs: 30_000 })).handled).toBe(40);
    await publishing;
  },
);

scenario("a standby consumer takes over when the active consumer closes", async (sim) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic);
  const [item, other] = [sim.spawn(), sim.spawn()];
  const subscribed = { topic, subscription: "s", type: "exclusive" } as const;
  const danube = other.connect();
  const first = await item.connect().subscribe(subscribed);
  const second = await danube.subscribe(subscribed);
  await sim.until(() => item.events.some(({ type }) => type === "standby"), shortWaitMs);
  expect(first.status()).toMatchObject({ ready: false, partitions: [{ state: "standby", url: undefined }] });
  await cluster.publish(topic, "for the second");
  for await (const message of second.messages({ limit: 1 })) {
    expect(message.text()).toBe("for the second");
  }
  await danube.close();
  await sim.eventually(() => expect(first.status().ready).toBe(true), shortWaitMs);
  await cluster.publish(topic, "for the first");
  for await (const message of first.messages({ limit: 1 })) {
    expect(message.text()).toBe("for the first");
  }
});
