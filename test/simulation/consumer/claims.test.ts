// A consumer waits for another consumer of the same process that holds its message, but not for ever.

import { expect } from "vitest";
import type { Handler, SubscribeOptions } from "../../../src/entries/main.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/inbox";
const hang = () => new Promise<void>(() => {});

async function open(sim: Simulation, dispatch: "reliable" | "non-reliable" = "reliable", partitions?: number) {
  const fixture = await setUp(sim);
  const { send } = await fixture.danube.createProducer({
    topic,
    dispatch,
    partitions,
    route: partitions ? ({ key }) => Number(key) : undefined,
  });
  async function consume(options: Partial<SubscribeOptions>, handler: Handler<Uint8Array>, concurrency = 1) {
    const subscription = await fixture.danube.subscribe({ topic, subscription: "s", ...options });
    const texts: string[] = [];
    const record: typeof handler = (message, context) => texts.push(message.text()) && handler(message, context);
    void subscription.run(record, { concurrency, order: "none" });
    return texts;
  }
  return { ...fixture, send, consume };
}

scenario.each([
  ["never calls ack()", "exclusive", true],
  ["never calls ack()", "failover", false],
  ["hangs", "exclusive", false],
  ["hangs in every slot", "exclusive", true],
])("takes over within 5 s from a consumer that %s (%s, ManageTopic: %s)", async (sim, fault, type, mayQuery) => {
  const { cluster, send, consume } = await open(sim);
  if (!mayQuery) {
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  }
  const isManual = fault === "never calls ack()";
  await consume(
    { type, name: "inbox", ack: isManual ? "manual" : "auto" },
    isManual ? () => {} : hang,
    fault === "hangs" ? 1 : 4,
  );
  for (const text of ["a", "b", "c", "d"]) {
    await send(text);
  }
  await sim.sleep(15_000);
  const texts = await consume({ type, name: "inbox" }, () => {});
  await send("e");
  await sim.sleep(5_100);
  expect(texts).toEqual(["a", "b", "c", "d", "e"]);
  await cluster.acknowledged(topic, "s");
});

scenario("does not repeat a message that the former consumer finishes in time", async (sim) => {
  const { send, consume } = await open(sim);
  await consume({ type: "exclusive" }, () => sim.sleep(4_000));
  await send("a");
  const texts = await consume({ type: "exclusive" }, () => {});
  await send("b");
  await sim.sleep(10_000);
  expect(texts).toEqual(["b"]);
});

scenario("does not start a message that the former consumer finishes while this one is busy", async (sim) => {
  const { cluster, send, consume } = await open(sim);
  await consume({ type: "exclusive" }, ({ text }) => (text() === "a" ? hang() : sim.sleep(8_000)), 2);
  await send("a");
  await send("b");
  const texts = await consume({ type: "exclusive" }, () => sim.sleep(6_000));
  await sim.sleep(20_000);
  expect(texts).toEqual(["a"]);
  await cluster.acknowledged(topic, "s");
});

scenario("handles a resend after a takeover on a non-reliable topic", async (sim) => {
  const { send, consume } = await open(sim, "non-reliable");
  await consume({ type: "exclusive" }, hang);
  await send("original", { deduplicationId: "1" });
  await sim.sleep(100);
  const texts = await consume({ type: "exclusive" }, () => {});
  await send("resend", { deduplicationId: "1" });
  await send("next");
  await sim.sleep(5_100);
  expect(texts).toEqual(["resend", "next"]);
});

scenario("a resend stops waiting if its original is taken over later", async (sim) => {
  const { send, consume } = await open(sim, "reliable", 2);
  const first: Partial<SubscribeOptions> = { type: "exclusive", partitions: [0] };
  await consume(first, hang);
  const texts = await consume({ type: "exclusive", partitions: [1] }, () => {});
  await send("original", { deduplicationId: "1", key: "0" });
  await send("resend", { deduplicationId: "1", key: "1" });
  await sim.sleep(12_000);
  expect(texts).toEqual([]);
  void (
    await sim
      .spawn()
      .connect()
      .subscribe({ topic, subscription: "s", ...first })
  ).run(hang);
  await sim.until(() => texts.includes("resend"), 10_000);
});

scenario("a resend waits for a long job of another consumer", async (sim) => {
  const { cluster, send, consume } = await open(sim);
  const texts = [await consume({}, () => sim.sleep(18_000)), await consume({}, () => sim.sleep(18_000))];
  await send("original", { deduplicationId: "1" });
  await send("resend", { deduplicationId: "1" });
  await sim.sleep(20_000);
  expect(texts.flat()).toEqual(["original"]);
  await cluster.acknowledged(topic, "s");
});

scenario("a redelivery after the acknowledgement timeout passes a stuck consumer, which then skips it", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
  await admin.subscriptions.setFailurePolicy(topic, "s", { ackTimeoutMs: 8_000 });
  const texts: [string[], string[]] = [[], []];
  const stuck = await danube.subscribe({ topic, subscription: "s" });
  void stuck.run(({ text }) => texts[0].push(text()) && sim.sleep(20_000));
  await send("started");
  await send("queued");
  const other = await danube.subscribe({ topic, subscription: "s" });
  void other.run(({ text }) => texts[1].push(text()));
  await sim.until(() => texts[1].includes("queued"), 15_000);
  await sim.sleep(15_000);
  expect(texts[0]).toEqual(["started"]);
  await cluster.acknowledged(topic, "s");
});
