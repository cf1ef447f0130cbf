// A process handles again what another process's seek brings back, but still discards all other duplicates.

import { describe, expect } from "vitest";
import type { Handler, Message, ProducerOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/events";
const all = numberedTexts(6);

async function open(sim: Simulation, broker: BrokerOptions = {}, { partitions }: Partial<ProducerOptions> = {}) {
  const { cluster, app, danube } = await setUp(sim, broker);
  await cluster.createTopic(topic, { dispatch: "reliable", partitions });
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "index" }] });
  const operator = sim.spawn().connectAdmin();

  /** Subscribes, reads for a while, and closes. Returns what the handler has received. */
  async function runOnce(handler?: Handler<Uint8Array>, options?: Partial<SubscribeOptions>, forMs = 3_000) {
    const subscription = await danube.subscribe({ topic, subscription: "index", ...options });
    const texts: string[] = [];
    await subscription.run((message, context) => texts.push(message.text()) && handler?.(message, context), {
      forMs,
      order: "none",
      blockingRetries: false,
    });
    await subscription.close({ timeoutMs: 2_000 });
    return texts;
  }

  async function sendAll(hasIds = false): Promise<void> {
    for (const text of all) {
      await send(text, hasIds ? { deduplicationId: text } : {});
    }
  }

  const seek = (to: number | "beginning" = "beginning") => operator.subscriptions.seek(topic, "index", to);
  return { cluster, app, danube, operator, send, sendAll, runOnce, seek };
}

const postponing =
  (postponed: string | undefined): Handler<Uint8Array> =>
  ({ text, nack }) =>
    text() === postponed && nack({ delayMs: 60_000 });

describe("handles the messages again", () => {
  scenario.each([
    [undefined, false],
    [3, false],
    [3, true],
  ])("after each seek (partitions: %s, custom IDs: %s)", async (sim, partitions, hasIds) => {
    const { app, sendAll, runOnce, seek } = await open(sim, {}, { partitions });
    await sendAll(hasIds);
    for (let round = 0; round < 3; round++) {
      expect((await runOnce()).toSorted()).toEqual(all);
      expect(await runOnce()).toEqual([]);
      await seek();
    }
    expect(app.warnings()).toEqual([]);
  });

  scenario("in order, and only once if they were stored twice", async (sim) => {
    const { send, sendAll, runOnce, seek } = await open(sim);
    await sendAll(true);
    await sendAll(true);
    expect(await runOnce()).toEqual(all);
    await seek();
    await send("new");
    expect(await runOnce()).toEqual([...all, "new"]);
  });

  scenario("beyond a postponed message, also after it has been handled", async (sim) => {
    const { sendAll, runOnce, seek } = await open(sim);
    await sendAll();
    await runOnce(postponing(all[0]));
    await seek(3);
    expect(await runOnce(postponing(all[3]))).toEqual(all.slice(3));
    expect(await runOnce()).toEqual([all[3]]);
    await seek(5);
    expect(await runOnce()).toEqual([all[5]]);
  });

  scenario("if the topic has also moved", async (sim) => {
    const { cluster, sendAll, runOnce, seek } = await open(sim, { brokers: 2 });
    await sendAll();
    await runOnce();
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    await seek();
    expect(await runOnce()).toEqual(all);
  });

  scenario("whichever of two consumers has closed last", async (sim) => {
    const { send, runOnce, seek } = await open(sim);
    const both = Promise.all([runOnce(() => sim.sleep(3_500)), sim.sleep(100).then(() => runOnce())]);
    await sim.sleep(200);
    await send("slow");
    await send("fast");
    expect(await both).toEqual([["slow"], ["fast"]]);
    await seek(1);
    expect(await runOnce()).toEqual(["fast"]);
  });

  scenario("and two consumers then share what they have handled", async (sim) => {
    const { send, sendAll, runOnce, seek } = await open(sim, {}, { partitions: 2 });
    await sendAll(true);
    await runOnce();
    await seek();
    const both = Promise.all([0, 1].map((share) => runOnce(undefined, { partitions: { share, of: 2 } })));
    await sim.sleep(1_000);
    // The resends go to the other partition.
    await send("offset");
    await sendAll(true);
    expect((await both).flat().toSorted()).toEqual([...all, "offset"]);
  });
});

describe("discards after a close", () => {
  scenario("a resend", async (sim) => {
    const { sendAll, runOnce } = await open(sim);
    await sendAll(true);
    await runOnce();
    await sendAll(true);
    expect(await runOnce()).toEqual([]);
  });

  scenario("a retried send, which keeps its publish time", async (sim) => {
    const { cluster, send, runOnce } = await open(sim);
    cluster.fault({ rpc: "SendMessage", drop: "response" });
    const stop = cluster.fault({ rpc: "SendMessage", code: 14, times: 1_000 });
    const sent = send("a");
    expect(await runOnce()).toEqual(["a"]);
    stop();
    await sent;
    expect([await runOnce(), cluster.messages(topic).length]).toEqual([[], 2]);
  });

  scenario("what a move redelivers behind a postponed message", async (sim) => {
    const { cluster, send, sendAll, runOnce } = await open(sim, { brokers: 2 });
    await sendAll();
    await send("later");
    await runOnce(postponing(all[1]));
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    expect(await runOnce()).toEqual([all[1]]);
  });

  scenario("what a restart redelivers behind a postponed message", async (sim) => {
    const { cluster, sendAll, runOnce } = await open(sim);
    await sendAll();
    await runOnce(postponing(all[1]));
    await cluster.restart(0);
    expect(await runOnce()).toEqual([all[1]]);
  });

  scenario("the rest of what a restart redelivers", async (sim) => {
    const { cluster, danube, send, runOnce } = await open(sim);
    for (const text of numberedTexts(40)) {
      await send(text);
    }
    await runOnce(postponing(all[0]));
    await cluster.restart(0);
    // This consumer closes before the broker has repeated everything.
    const stop = cluster.fault({ rpc: "Ack", delayMs: 500, times: 1_000 });
    const subscription = await danube.subscribe({ topic, subscription: "index" });
    await subscription.run(() => {}, { limit: 1 });
    await subscription.close();
    stop();
    const acks = cluster.calls("Ack");
    expect(await runOnce()).toEqual([]);
    expect(cluster.calls("Ack")).toBeGreaterThan(acks);
  });

  /** Another process holds the first message, and this one handles its share of the others. */
  async function besideReplica(sim: Simulation, broker?: BrokerOptions) {
    const fixture = await open(sim, broker);
    const other = sim.spawn();
    const replica = await other.connect().subscribe({ topic, subscription: "index" });
    void replica.run(({ text }) => sim.sleep(text() === "first" ? 1e9 : 0), { concurrency: 4, order: "none" });
    await fixture.send("first");
    return { ...fixture, other };
  }

  scenario("what a move redelivers behind the long job of another process", async (sim) => {
    const { cluster, other, sendAll, runOnce } = await besideReplica(sim, { brokers: 2 });
    const [before] = await Promise.all([runOnce(), sim.sleep(500).then(() => sendAll())]);
    other.kill();
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    expect([...before, ...(await runOnce())].toSorted()).toEqual(["first", ...all]);
  });

  scenario.each(["open", "closed meanwhile"])(
    "what a restart redelivers to a consumer that is %s",
    async (sim, state) => {
      const { cluster, danube, other, sendAll, runOnce } = await besideReplica(sim);
      const texts: string[] = [];
      const lasting = await danube.subscribe({ topic, subscription: "index" });
      void lasting.run(({ text }) => void texts.push(text()));
      await Promise.all([runOnce(({ text }) => void texts.push(text())), sim.sleep(500).then(() => sendAll())]);
      await cluster.kill(0);
      other.kill();
      await sim.sleep(2_000);
      if (state !== "open") {
        await lasting.close();
      }
      await cluster.restart(0);
      await runOnce(({ text }) => void texts.push(text()));
      await sim.sleep(10_000);
      expect(texts.toSorted()).toEqual(["first", ...all]);
    },
  );

  scenario("what a restart redelivers to a consumer that has received nothing yet", async (sim) => {
    const { cluster, other, sendAll, runOnce } = await besideReplica(sim);
    const [before] = await Promise.all([runOnce(), sim.sleep(500).then(() => sendAll())]);
    const texts = runOnce(undefined, {}, 10_000);
    await sim.sleep(1_000);
    await cluster.kill(0);
    other.kill();
    await cluster.restart(0);
    expect([...before, ...(await texts)].toSorted()).toEqual(["first", ...all]);
  });

  scenario("a message whose handler has outlasted the close of an earlier consumer", async (sim) => {
    const { danube, send, runOnce } = await open(sim);
    const subscribe = () => danube.subscribe({ topic, subscription: "index" });
    const [slow, fast] = [await subscribe(), await subscribe()];
    void slow.run(() => sim.sleep(3_000));
    void fast.run(() => {});
    await send("slow");
    await send("fast");
    await sim.sleep(500);
    await fast.stop();
    await slow.close({ timeoutMs: 0 });
    await fast.close();
    await sim.sleep(3_000);
    expect(await runOnce()).toEqual([]);
  });

  scenario("what a move redelivers behind the long job of a replica", async (sim) => {
    const { cluster, danube, sendAll, runOnce } = await open(sim, { brokers: 2 });
    const texts: string[] = [];
    const busy = await danube.subscribe({ topic, subscription: "index" });
    const handle = ({ text }: Message) => texts.push(text()) && sim.sleep(text() === all[0] ? 10_000 : 0);
    void busy.run(handle, { concurrency: 4, order: "none" });
    const [others] = await Promise.all([runOnce(), sim.sleep(500).then(() => sendAll())]);
    await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
    await sim.sleep(15_000);
    expect([others.length, [...texts, ...others].toSorted()]).toEqual([3, all]);
  });

  scenario("a message whose handler has outlasted the close", async (sim) => {
    const { danube, sendAll, runOnce } = await open(sim);
    await sendAll();
    const subscription = await danube.subscribe({ topic, subscription: "index" });
    void subscription.run(({ text }) => sim.sleep(text() === all[1] ? 3_000 : 0), { concurrency: 2, order: "none" });
    await sim.sleep(1_000);
    await subscription.close({ timeoutMs: 100 });
    await sim.sleep(3_000);
    expect(await runOnce()).toEqual([]);
  });

  scenario.each([
    ["refused", { code: 13, message: "Error acknowledging message" }],
    ["unanswered", { delayMs: 60_000 }],
  ])("a message whose acknowledgement was %s", async (sim, _, fault) => {
    const { cluster, send, runOnce } = await open(sim);
    await send("a");
    const stop = cluster.fault({ rpc: "Ack", times: 1_000, ...fault });
    expect(await runOnce()).toEqual(["a"]);
    stop();
    expect(await runOnce()).toEqual([]);
  });

  scenario("a message that was handled while its stream was down", async (sim) => {
    const { cluster, app, danube, sendAll, runOnce } = await open(sim);
    await sendAll();
    const subscription = await danube.subscribe({ topic, subscription: "index" });
    void subscription.run(({ text }) => sim.sleep(text() === all[1] ? 3_000 : 0), { concurrency: 2, order: "none" });
    await sim.sleep(1_000);
    const stop = cluster.fault({ rpc: "Subscribe", code: 14, times: 1_000 });
    const stopReceiving = cluster.fault({ rpc: "ReceiveMessages", code: 14, times: 1_000 });
    app.link.reset();
    await sim.sleep(3_000);
    await subscription.close();
    stop();
    stopReceiving();
    expect(await runOnce()).toEqual([]);
  });

  scenario("a resend at an earlier offset of a new log", async (sim) => {
    const { cluster, sendAll, runOnce } = await open(sim, { brokers: 2, faults: ["killed-broker-loses-log"] });
    await sendAll(true);
    await runOnce();
    await cluster.kill(ownerOf(cluster, topic));
    await runOnce();
    await sendAll(true);
    expect(await runOnce()).toEqual([]);
  });
});
