import { expect } from "vitest";
import type { Message, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const deadLetter = "/default/failed";
const event = { deduplicationId: "row 42", key: "ada" };

/** Each reader passes messages to a function that returns whether the message was handled successfully. */
const readers: Record<string, (orders: Subscription, handle: (message: Message) => boolean) => Promise<unknown>> = {
  run: (orders, handle) =>
    orders.run((message) => (handle(message) ? message.ack() : message.nack()), { retries: 0, concurrency: 4 }),
  async loop(orders, handle) {
    for await (const message of orders) {
      handle(message) ? message.ack() : message.nack();
    }
  },
  async batches(orders, handle) {
    for await (const batch of orders.batches()) {
      for (const message of batch) {
        handle(message) ? message.ack() : message.nack();
      }
    }
  },
};

async function open(sim: Simulation, options: Partial<SubscribeOptions> = {}, partitions?: number) {
  const fixture = await setUp(sim, { faults: "0.23" });
  const { danube } = fixture;
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", partitions });
  const orders = await danube.subscribe({ topic, subscription: "billing", ...options });
  const succeeded: string[] = [];
  const handle = ({ text }: Message) => !text().startsWith("bad") && succeeded.push(text()) > 0;
  const read = (mode = "run") => readers[mode]?.(orders, handle);
  return { ...fixture, send, orders, succeeded, read };
}

scenario.each([
  ["run", "auto", "shared"],
  ["run", "manual", "key-shared"],
  ["loop", "auto", "exclusive"],
  ["loop", "manual", "shared"],
  ["batches", "auto", "shared"],
])("handles one resend of a dead-lettered message (%s, %s ack, %s)", async (sim, mode, ack, type) => {
  const { cluster, send, orders, succeeded, read } = await open(sim, { deadLetter, ack, type }, 2);
  await send("bad", event);
  await send("waiting resend", event);
  void read(mode);
  await sim.sleep(shortWaitMs);
  await send("late resend", event);
  await sim.sleep(1_000);
  expect(succeeded).toEqual(["waiting resend"]);
  expect(orders.status()).toMatchObject({ deadLettered: 1, duplicates: 1 });
  await cluster.acknowledged(topic, "billing");
});

scenario("handles a resend of an expired message", async (sim) => {
  const { send, succeeded, read } = await open(sim);
  await send("expired", { ...event, ttlMs: 500 });
  await send("resend", event);
  await sim.sleep(3_000);
  void read();
  await sim.sleep(1_000);
  expect(succeeded).toEqual(["resend"]);
});

scenario("resends of a parked message do not fill the window", async (sim) => {
  const { cluster, send, orders, succeeded, read } = await open(sim);
  const running = read();
  for (let i = 0; i < 25; i++) {
    await send("bad", event);
  }
  await send("other");
  await sim.sleep(1_000);
  expect(succeeded).toEqual(["other"]);
  await send("resend", event);
  await cluster.acknowledged(topic, "billing", 1_000);
  expect(succeeded).toEqual(["other", "resend"]);
  orders.stop();
  expect(await running).toMatchObject({ handled: 2, failed: 25 });
});

scenario("the latest parked resend survives a restart", async (sim) => {
  const { danube, send, read } = await open(sim, { type: "exclusive" });
  void read();
  await send("bad 1", event);
  await send("bad 2", event);
  await sim.sleep(1_000);
  await danube.close();
  const next = await sim.spawn().connect().subscribe({ topic, subscription: "billing", type: "exclusive" });
  const seen: string[] = [];
  await next.run(({ text }) => seen.push(text()), { forMs: shortWaitMs });
  expect(seen).toEqual(["bad 2"]);
});

scenario("a resend that expires leaves the parked message for the next run", async (sim) => {
  const { send, orders } = await open(sim);
  await send("bad", event);
  const running = orders.run(({ text }) => (text() === "bad" ? Promise.reject(new Error("no")) : sim.sleep(3_000)), {
    retries: 0,
    forMs: 5_000,
  });
  await send("slow", { key: "ada" });
  await send("resend", { ...event, ttlMs: 500 });
  await running;
  const seen: string[] = [];
  await orders.run(({ text }) => seen.push(text()), { forMs: 1_000 });
  expect([seen, orders.status().expired]).toEqual([["bad"], 1]);
});

scenario.each([true, false])("the next run handles a parked event once (stopped: %s)", async (sim, isStopped) => {
  const { cluster, send, orders } = await open(sim, { type: "exclusive" });
  await send("original", event);
  await send("resend", event);
  const fail = () => {
    if (isStopped) {
      orders.stop();
    }
    throw new Error("no");
  };
  await orders.run(fail, { retries: 0, limit: 1 });
  expect(await orders.run(() => sim.sleep(100), { forMs: 1_000, concurrency: 2, order: "none" })).toMatchObject({
    handled: 1,
  });
  await cluster.acknowledged(topic, "billing", 1_000);
});
