import { Code } from "@connectrpc/connect";
import { expect } from "vitest";
import type { FailurePolicy } from "../../../src/entries/admin.ts";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import { connectGrpc, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Handlers that take two minutes, four times the broker's ack timeout.

const topic = "/default/reports";
const dead = "/default/dead-reports";
const names = { topic, subscription: "printer", name: "printer" };
const durationMs = 120_000;

async function start(sim: Simulation, policy: Partial<FailurePolicy> = {}) {
  const { cluster, app, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic);
  await cluster.createTopic(dead);
  await admin.subscriptions.setFailurePolicy(topic, names.subscription, { ackTimeoutMs: 30_000, ...policy });
  const msgId = (offset: number) => ({ topicName: topic, topicOffset: BigInt(offset) });
  const { consumers } = connectGrpc(sim, cluster.urls[0]);
  return {
    cluster,
    app,
    subscribe: (options: Partial<SubscribeOptions>) => danube.subscribe({ ...names, admin, ...options }),
    /** Nacks or acks a message directly on the broker, bypassing the client. */
    nack: (offset: number) => consumers.nack({ msgId: msgId(offset), subscriptionName: names.subscription }),
    ack: (offset: number) => consumers.ack({ msgId: msgId(offset), subscriptionName: names.subscription }),
  };
}

scenario("does not dead-letter a long-running job after one lost connection and one nack", async (sim) => {
  // One less than for the intent "event_stream": the third failure dead-letters the message.
  const policy = { maxRedeliveryCount: 2, poisonPolicy: "dead-letter", deadLetterTopic: dead } as const;
  const { cluster, app, subscribe, nack } = await start(sim, policy);
  const reports = await subscribe({ type: "exclusive" });
  let started = 0;
  const running = reports.run(
    async () => {
      started++;
      await sim.sleep(durationMs);
    },
    { limit: 1 },
  );
  await cluster.publish(topic, "report");
  await sim.sleep(0.7 * durationMs);
  expect([cluster.calls("ReceiveMessages"), cluster.calls("ExtendVisibility")]).toEqual([1, 2]);
  app.link.reset();
  await sim.sleep(1_000);
  expect(reports.status()).toMatchObject({ ready: true, partitions: [{ unacknowledged: 1 }] });
  await nack(0);
  expect(await running).toMatchObject({ handled: 1 });
  await cluster.acknowledged(topic, names.subscription);
  expect(started).toBe(1);
  expect(cluster.messages(dead)).toEqual([]);
});

scenario.each(["shared", "exclusive", "key-shared"])(
  "keeps the stream open during a long-running handler (%s)",
  async (sim, type) => {
    const { cluster, subscribe } = await start(sim);
    const reports = await subscribe({ type });
    const streams = cluster.calls("ReceiveMessages");
    const texts: string[] = [];
    const running = reports.run(
      async ({ text }) => {
        texts.push(text());
        await sim.sleep(text() === "0" ? durationMs : 0);
      },
      { limit: 5 },
    );
    for (let i = 0; i < 5; i++) {
      await cluster.publish(topic, String(i), { key: "a" });
    }
    await running;
    await cluster.acknowledged(topic, names.subscription);
    expect(texts).toEqual(["0", "1", "2", "3", "4"]);
    expect(cluster.calls("ReceiveMessages")).toBe(streams);
  },
);

scenario.each(["Canceled", "Aborted", "ResourceExhausted"])(
  "retries an extension that fails with %s",
  async (sim, status) => {
    const { cluster, subscribe } = await start(sim, {
      maxRedeliveryCount: 1,
      poisonPolicy: "dead-letter",
      deadLetterTopic: dead,
    });
    const reports = await subscribe({ type: "exclusive" });
    const streams = cluster.calls("ReceiveMessages");
    const running = reports.run(() => sim.sleep(durationMs), { limit: 1 });
    await cluster.publish(topic, "report");
    await sim.sleep(15_000);
    cluster.fault({ rpc: "ExtendVisibility", code: Code[status] });
    await running;
    expect([cluster.calls("ReceiveMessages"), cluster.messages(dead)]).toEqual([streams, []]);
  },
);

scenario.each([
  ["shared", true],
  ["exclusive", false],
])(
  "when another %s consumer acknowledges the message, the handler's signal.aborted is %s",
  async (sim, type, isLost) => {
    const { cluster, app, subscribe, ack } = await start(sim);
    const reports = await subscribe({ type });
    const aborted: boolean[] = [];
    const running = reports.run(
      async ({ text }, { signal }) => {
        await app.sleep(text() === "long" ? durationMs / 2 : 0, signal).catch(() => {});
        aborted.push(signal.aborted);
      },
      { limit: 2 },
    );
    await cluster.publish(topic, "short");
    await cluster.publish(topic, "long");
    await sim.eventually(() => expect(reports.status().handled).toEqual(1), shortWaitMs);
    // Simulates another consumer that also received the message.
    await ack(1);
    await running;
    expect(aborted).toEqual([false, isLost]);
  },
);
