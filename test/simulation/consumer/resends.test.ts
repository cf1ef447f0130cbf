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

scenario.each([true, false])("the next run handles a failed event once (stopped: %s)", async (sim, isStopped) => {
  const { cluster, send, orders } = await open(sim, { type: "exclusive" });
  await send("original", event);
  await send("resend", event);
  const fail = () => {
    if (isStopped) {
      orders.stop();
    }
    throw new Error("no");
  };
  const failing = orders.run(fail, { retries: 0 });
  await (isStopped ? failing : expect(failing).rejects.toMatchObject({ code: "HANDLER_FAILED" }));
  expect(await orders.run(() => sim.sleep(100), { forMs: 1_000, concurrency: 2, order: "none" })).toMatchObject({
    handled: 1,
  });
  await cluster.acknowledged(topic, "billing", 1_000);
});
