import { expect } from "vitest";
import type { RunOptions, Subscription } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/events";
const options = { topic, subscription: "job" };

scenario.each<[string, (subscription: Subscription, app: Application) => unknown]>([
  ["limit", ({ run }) => run(() => {}, { limit: 1 })],
  ["forMs", ({ run }, app) => run(() => app.sleep(200), { forMs: 100 })],
  [
    "break",
    async (subscription) => {
      for await (const { ack } of subscription) {
        ack();
        break;
      }
    },
  ],
])("after %s, close() counts the non-reliable backlog without a warning", async (sim, _, read) => {
  const { app, danube } = await setUp(sim);
  const { send } = await danube.createProducer({ topic });
  const subscription = await danube.subscribe(options);
  await Promise.all(["a", "b", "c"].map((payload) => send(payload)));
  await sim.sleep(100);
  await read(subscription, app);
  await danube.close();
  expect(subscription.status()).toMatchObject({ received: 3, handled: 1, dropped: 2 });
  expect(app.warnings()).toEqual([]);
});

scenario.each<[string, number, (app: Application) => RunOptions]>([
  ["forMs", 1, () => ({ forMs: 1_000 })],
  ["a timeout signal", 1, (app) => ({ signal: app.timeoutSignal(1_000) })],
  ["less than the retry delay", 0, () => ({ forMs: 1_000, retries: (_, attempt) => attempt < 3 && 60_000 })],
])("runs that are limited by %s dead-letter %i failing message(s)", async (sim, _, deadLettered, runOptions) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run, status } = await danube.subscribe({ ...options, create: { dispatch: "reliable" }, deadLetter() {} });
  await cluster.publish(topic, "bad");
  for (let i = 0; i < 8; i++) {
    await run(() => app.sleep(400).then(() => Promise.reject(new Error("failed"))), runOptions(app));
  }
  expect(status().deadLettered).toBe(deadLettered);
});

scenario("a job that handles a backlog of 400 messages and closes does not warn", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  await (await danube.subscribe({ ...options, create: { dispatch: "reliable" } })).close();
  for (const limit of [3, 400]) {
    await sim.sleep(1_000);
    for (let i = 0; i < limit; i++) {
      await cluster.publish(topic, String(i));
    }
    await sim.sleep(1_000);
    const { run, close } = await danube.subscribe(options);
    await run(() => {}, { limit });
    await close();
  }
  expect(app.warnings()).toEqual([]);
});

scenario("short runs can postpone a message more often than they would retry it", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  const { run, status } = await danube.subscribe({ ...options, create: { dispatch: "reliable" }, deadLetter() {} });
  await cluster.publish(topic, "early");
  for (let i = 0; i < 10; i++) {
    await run(({ nack }) => i < 9 && nack({ delayMs: 1_000 }), { forMs: 1_500 });
  }
  expect(status()).toMatchObject({ handled: 1, deadLettered: 0 });
});
