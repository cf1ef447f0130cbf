import { describe, expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { rejection } from "../../support/outcomes.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const failoverMs = 10_000;

/** Starts an application that has sent one message. */
async function start(sim: Simulation, options: Partial<ProducerOptions> = {}, brokerOptions: BrokerOptions = {}) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs, ...brokerOptions });
  const { cluster, app, danube } = fixture;
  app.link.shape({ rttMs: 20 });
  const producer = await danube.createProducer({ topic, ...options });
  await producer.send("before");
  const owner = ownerOf(cluster, options.partitions ? `${topic}-part-0` : topic);
  const recoveries = () => app.events.filter((event) => event.type === "recovered");
  const recovered = () => sim.until(() => recoveries().length > 0);

  /** Returns the time from the recreation of the producer until `sending` resolves. */
  async function heldMs(sending: Promise<unknown>): Promise<number> {
    await sending;
    return sim.now() - (recoveries().at(-1)?.at ?? Number.NaN);
  }

  return { ...fixture, producer, send: producer.send, owner, recovered, heldMs };
}

describe("after a failover", () => {
  scenario("a consumer of a non-reliable topic misses nothing", async (sim) => {
    const { cluster, send, owner } = await start(sim);
    const handled: string[] = [];
    // The consumer finds the new owner long after the producer.
    const consumer = sim.spawn().connect({ backoff: () => 2_400 });
    void (await consumer.subscribe({ topic, subscription: "billing" })).run(({ text }) => handled.push(text()));
    await cluster.kill(owner);
    await Promise.all(numberedTexts(20).map((text) => send(text)));
    await sim.sleep(100);
    expect(handled).toEqual(numberedTexts(20));
  });

  scenario.each([
    [undefined, 3_000],
    [500, 500],
    [0, 0],
  ])("failoverHoldMs: %s holds messages for %i ms", async (sim, failoverHoldMs, ms) => {
    const { cluster, send, owner, heldMs } = await start(sim, { failoverHoldMs });
    await cluster.kill(owner);
    expect(await heldMs(send("after"))).toBeCloseTo(ms, -2);
  });

  scenario("the hold lasts no longer than the outage", async (sim) => {
    const { cluster, app, send, heldMs } = await start(sim, {}, { brokers: 1, mode: "cluster" });
    await cluster.kill(0);
    void sim.sleep(500).then(() => cluster.restart(0));
    const ms = await heldMs(send("after"));
    expect(ms).toBeGreaterThan(500);
    expect(ms).toBeCloseTo(app.events.find((event) => event.type === "recovered")?.tookMs ?? 0, -2);
  });

  scenario("the wait for a hung broker counts as part of the outage", async (sim) => {
    const { cluster, send, owner, heldMs } = await start(sim, {}, { failoverMs: 1_000 });
    cluster.suspend(owner);
    expect(await heldMs(send("after"))).toBeCloseTo(3_000, -2);
  });

  scenario.slow.each(["partition", "key", "none"])(
    "new messages wait too, in a ready client (order: %s)",
    async (sim, order) => {
      const { cluster, danube, producer, send, owner, recovered, heldMs } = await start(sim, { order });
      await cluster.kill(owner);
      void send("first", { key: "a" });
      await recovered();
      void send("second", { key: "b" });
      danube.health();
      await sim.sleep(2_800);
      expect(cluster.messages(topic).map(({ text }) => text)).not.toContain("second");
      expect(danube.health()).toMatchObject({ ready: true, reasons: [] });
      expect(await heldMs(producer.flush())).toBeCloseTo(3_000, -2);
    },
  );

  scenario("other partitions are not held", async (sim) => {
    const route: ProducerOptions["route"] = ({ key }) => Number(key ?? 0);
    const { cluster, send, owner, recovered } = await start(sim, { partitions: 2, route });
    await cluster.moveTopic(`${topic}-part-1`, (owner + 1) % 3);
    await cluster.kill(owner);
    void send("held");
    await recovered();
    const startedAt = sim.now();
    await send("not held", { key: "1" });
    expect(sim.now() - startedAt).toBeLessThan(300);
  });

  scenario.slow("short-lived producers of the same client share the hold", async (sim) => {
    const { cluster, danube, producer, owner } = await start(sim);
    await producer.close();
    await cluster.kill(owner);
    const killedAt = sim.now();
    const sending: Promise<number>[] = [];
    for (const text of numberedTexts(26)) {
      sending.push(danube.createProducer({ topic }).then(({ send }) => send(text).then(() => sim.now() - killedAt)));
      await sim.sleep(500);
    }
    expect(Math.min(...(await Promise.all(sending)))).toBeGreaterThan(failoverMs + 3_000);
  });

  scenario("a held message can be canceled", async (sim) => {
    const { cluster, send, owner, recovered } = await start(sim);
    await cluster.kill(owner);
    await sim.sleep(100);
    const cancel = new AbortController();
    const sending = rejection(send("canceled", { signal: cancel.signal }));
    await recovered();
    cancel.abort();
    expect(await sending).toMatchObject({ code: "CANCELED", outcome: "not-sent" });
    await send("after");
    expect(cluster.messages(topic).map(({ text }) => text)).not.toContain("canceled");
  });
});

describe("the hold never makes a send miss its deadline", () => {
  scenario.slow.each(["partition", "key", "none"])(
    "a short timeout behind a held message (order: %s)",
    async (sim, order) => {
      const { cluster, send, owner, recovered, heldMs } = await start(sim, { order });
      await cluster.kill(owner);
      void send("patient");
      await recovered();
      const urgent = send("urgent", { timeoutMs: 200 });
      const laterSend = send("later");
      await urgent;
      expect(await heldMs(laterSend)).toBeCloseTo(3_000, -2);
    },
  );

  scenario("a message that has spent most of its timeout in the outage", async (sim) => {
    const { cluster, send, owner } = await start(sim);
    await cluster.kill(owner);
    await Promise.all([send("patient"), send("urgent", { timeoutMs: failoverMs + 2_500 })]);
  });

  scenario("a queue that needs most of its remaining time to drain", async (sim) => {
    const { cluster, app, send, owner } = await start(sim, { sendTimeoutMs: failoverMs + 12_500 });
    app.link.shape({ rttMs: 200 });
    await Promise.all(numberedTexts(30).map((text) => send(text)));
    await cluster.kill(owner);
    await Promise.all(numberedTexts(48).map((text) => send(text)));
  });

  scenario("close() with a timeout", async (sim) => {
    const { cluster, producer, send, owner, recovered } = await start(sim);
    await cluster.kill(owner);
    const sending = Promise.all(numberedTexts(3).map((text) => send(text)));
    await recovered();
    await Promise.all([sending, producer.close({ timeoutMs: 500 })]);
  });

  scenario.slow("a reply", async (sim) => {
    const { cluster, danube, owner } = await start(sim, {}, { failoverMs: 4_000 });
    const replyTopic = "/default/replies";
    const other = (owner + 1) % 3;
    await cluster.createTopic(replyTopic);
    await cluster.moveTopic(replyTopic, other);
    const service = sim.spawn().connect({ backoff: () => 100 });
    void (await service.subscribe({ topic, subscription: "service" })).run((message) => message.reply(message.text()));
    const { request } = await danube.createRequester({ topic, replyTopic });
    await request("first");
    await cluster.kill(other);
    await request("second", { timeoutMs: 6_000 }).catch(() => {});
    expect(cluster.messages(replyTopic).at(-1)?.text).toBe("second");
  });
});

describe("messages are not held", () => {
  scenario("after a planned move, even a slow one", async (sim) => {
    const { cluster, send, owner, heldMs } = await start(sim, {}, { loadMs: 1_500 });
    const moving = cluster.moveTopic(topic, (owner + 1) % 3);
    await sim.sleep(100);
    expect(await heldMs(send("after"))).toBeLessThan(50);
    await moving;
  });

  scenario("after a network outage, if the broker still knows the producer", async (sim) => {
    const { app, send, heldMs } = await start(sim);
    void sim.sleep(15_000).then(app.link.hang());
    expect(await heldMs(send("after"))).toBeLessThan(50);
  });

  scenario("in a client that started during the outage", async (sim) => {
    const { cluster, owner } = await start(sim);
    await cluster.kill(owner);
    const { send } = await sim.spawn().connect().createProducer({ topic });
    const startedAt = sim.now();
    await send("first");
    expect(sim.now() - startedAt).toBeLessThan(50);
  });
});
