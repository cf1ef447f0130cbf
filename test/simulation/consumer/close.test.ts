import { expect } from "vitest";
import type { Message, SubscribeOptions } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function open(sim: Simulation, options: Partial<SubscribeOptions> = {}) {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic);
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", ...options });
  return { sim, cluster, app, danube, subscription };
}

type Fixture = Awaited<ReturnType<typeof open>>;

// The loop runs in a function that is not awaited. If the first next() marked the caller with enterWith(), the caller's
// close() would be mistaken for a call from inside the loop.
scenario("close() waits for the message that a background loop is processing", async (sim) => {
  const { cluster, danube, subscription } = await open(sim);
  await cluster.publish(topic, "work");
  let begin = () => {};
  const started = new Promise<void>((resolve) => {
    begin = resolve;
  });
  let isDone = false;
  const loop = (async () => {
    for await (const _ of subscription) {
      begin();
      await sim.sleep(200);
      isDone = true;
    }
  })();
  await started;
  await danube.close();
  expect(isDone).toBe(true);
  await loop;
  await cluster.acknowledged(topic, "s", 1_000);
});

scenario("closing the client during subscribe() does not block the topic", async (sim) => {
  const { cluster, danube } = await open(sim);
  const before = cluster.calls("Subscribe");
  const end = cluster.fault({ rpc: "Subscribe", delayMs: 200 });
  const subscribing = danube.subscribe({ topic, subscription: "other" }).catch(() => {});
  await sim.until(() => cluster.calls("Subscribe") > before);
  await danube.close();
  await subscribing;
  await sim.sleep(300);
  end();
  for (let i = 0; i < 60; i++) {
    await cluster.publish(topic, "x");
  }
  expect(sim.now()).toBeLessThan(shortWaitMs);
});

scenario.each<[string, (fixture: Fixture) => Promise<unknown>]>([
  [
    "a batch loop",
    async ({ subscription }) => {
      for await (const [first] of subscription.batches()) {
        first?.text();
        await subscription.close();
      }
    },
  ],
  [
    "two concurrent handlers",
    ({ sim, subscription }) =>
      subscription.run(
        async () => {
          await sim.sleep(50);
          await subscription.close();
        },
        { concurrency: 2, order: "none" },
      ),
  ],
  [
    "a handler while another close() is pending",
    ({ sim, subscription }) => {
      const run = subscription.run(async () => {
        void Promise.resolve();
        await sim.sleep(100);
        await subscription.close();
      });
      return Promise.all([run, sim.sleep(50).then(() => subscription.close())]);
    },
  ],
  [
    "a loop that has not accessed its message",
    async ({ subscription }) => {
      for await (const _ of subscription) {
        await subscription.close();
      }
    },
  ],
  [
    "a loop that has read from another subscription",
    async ({ cluster, danube, subscription }) => {
      const other = await danube.subscribe({ topic, subscription: "other", type: "exclusive" });
      for await (const _ of subscription) {
        await cluster.publish(topic, "2");
        for await (const __ of other.messages({ limit: 1 })) {
          await Promise.resolve();
        }
        await subscription.close();
      }
    },
  ],
  [
    "a nested handler of another subscription",
    async ({ cluster, danube, subscription }) => {
      const other = await danube.subscribe({ topic, subscription: "other", type: "exclusive" });
      await subscription.run(async () => {
        await cluster.publish(topic, "2");
        await other.run(() => subscription.close(), { limit: 1 });
      });
    },
  ],
])("close() does not deadlock when awaited in %s", async (sim, _, use) => {
  const fixture = await open(sim);
  await fixture.cluster.publish(topic, "0");
  await fixture.cluster.publish(topic, "1");
  const from = sim.now();
  await use(fixture);
  // A deadlock would last 20 s.
  expect(sim.now() - from).toBeLessThan(10_000);
  await fixture.danube.close();
});

/** Ways to spend `ms` on a message, each with its acknowledgement mode and the advice if `close()` gives up on it. */
const slowWork: [string, "auto" | "manual", (fixture: Fixture, ms: number) => Promise<unknown>, RegExp][] = [
  [
    "a handler",
    "auto",
    ({ app, subscription }, ms) => subscription.run((_, { signal }) => app.sleep(ms, signal)),
    /to be handled; increase "timeoutMs"/,
  ],
  [
    "a loop body",
    "auto",
    async ({ app, subscription }, ms) => {
      for await (const _ of subscription) {
        await app.sleep(ms);
      }
    },
    /to be handled; .*exit loops with break/,
  ],
  [
    "a manual acknowledgement",
    "manual",
    ({ app, subscription }, ms) => subscription.run(({ ack }) => void app.sleep(ms).then(ack)),
    /to be acked or nacked; call ack\(\)/,
  ],
];

async function closeDuring(sim: Simulation, [, ack, fn]: (typeof slowWork)[number], ms: number, timeoutMs?: number) {
  const fixture = await open(sim, { ack });
  await fixture.cluster.publish(topic, "0");
  void fn(fixture, ms);
  await sim.sleep(100);
  await fixture.danube.close({ timeoutMs });
  return fixture;
}

scenario.each(slowWork)("close() does not warn while it waits for %s", async (sim, ...testCase) => {
  const { cluster, app } = await closeDuring(sim, testCase, 15_000);
  await cluster.acknowledged(topic, "s", 1_000);
  expect(app.warnings()).toEqual([]);
});

scenario.each(slowWork)("close() warns with CLOSE_WAITS if it gives up on %s", async (sim, ...testCase) => {
  const { app } = await closeDuring(sim, testCase, 15_000, 5_000);
  expect(app.warnings()).toMatchObject([{ code: "CLOSE_WAITS", message: expect.stringMatching(testCase[3]) }]);
});

scenario.each(slowWork)("close() with a timeout of 0 does not warn about %s", async (sim, ...testCase) => {
  const { app } = await closeDuring(sim, testCase, 15_000, 0);
  expect(app.warnings()).toEqual([]);
});

scenario.each([
  { delayMs: 60_000, timeoutMs: 5_000, warnings: 1 },
  { delayMs: 60_000, timeoutMs: 0, warnings: 0 },
  { delayMs: 2_000, timeoutMs: 5_000, warnings: 0 },
])("close() warns only if its timeout abandons acknowledgements: %j", async (sim, { delayMs, timeoutMs, warnings }) => {
  const { cluster, app, subscription } = await open(sim);
  cluster.fault({ rpc: "Ack", delayMs, times: 100 });
  await cluster.publish(topic, "0");
  await subscription.run(() => {}, { limit: 1 });
  await subscription.close({ timeoutMs });
  const expected = { code: "CLOSE_WAITS", message: expect.stringContaining("confirmed all acknowledgements") };
  expect(app.warnings()).toMatchObject(Array(warnings).fill(expected));
});

scenario("close() warns with CLOSE_WAITS about an abandoned iterator", async (sim) => {
  const { cluster, app, subscription } = await open(sim);
  await cluster.publish(topic, "0");
  await subscription.messages().next();
  await subscription.close();
  expect(app.warnings()).toMatchObject([{ code: "CLOSE_WAITS", message: expect.stringContaining("exit loops") }]);
});

scenario.each(["auto", "manual"])("honors ack() after breaking out of a loop (%s mode)", async (sim, ack) => {
  const { cluster, danube, subscription } = await open(sim, { ack });
  await cluster.publish(topic, "0");
  let retained: Message | undefined;
  for await (const message of subscription) {
    retained = message;
    break;
  }
  retained?.ack();
  const redelivered: string[] = [];
  for await (const message of subscription.messages({ forMs: 100 })) {
    redelivered.push(message.text());
  }
  expect(redelivered).toEqual([]);
  await danube.close({ timeoutMs: 0 });
});

// After the first message fails because the writer schema is unavailable, the second must not fall back to the reader
// schema.
scenario("never decodes with the wrong schema while the registry is unavailable", async (sim) => {
  const field = (name: string) => ({ name, type: "string" });
  const record = (...names: string[]) => ({ type: "record", name: "P", fields: names.map(field) });
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23" });
  const schemaOf = (...names: string[]) =>
    app.modules.avro<{ first: string; last: string }>("people", { schema: record(...names), encoding: "datum" });
  await cluster.createTopic(topic);
  const schema = schemaOf("last", "first");
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", schema });
  const other = app.connect();
  const people = await other.createProducer({ topic, schema: schemaOf("first", "last"), dispatch: "reliable" });
  cluster.fault({ rpc: "GetSchema", code: 7, message: "unavailable", times: 1 });
  await Promise.all([people.send({ first: "Ada", last: "Lovelace" }), people.send({ first: "Alan", last: "Turing" })]);
  await sim.until(() => subscription.status().received === 2);
  await sim.sleep(200);
  const read: string[] = [];
  await subscription.run(({ payload }) => read.push(payload.first), {
    limit: 2,
    retries: 0,
  });
  // Either message may be rejected, but neither may be decoded with its fields swapped.
  expect(read.filter((first) => first !== "Ada" && first !== "Alan")).toEqual([]);
  await danube.close({ timeoutMs: 0 });
  await other.close();
});
