// Concurrent sends can disorder a broker's log, so a client sends its dead letters and replays one at a time.

import type { Interceptor } from "@connectrpc/connect";
import { expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const [topic, deadLetter] = ["/default/orders", "/default/dead-orders"];
const sendTimeoutMs = 5_000;
const reject = () => Promise.reject(new Error("no database"));

interface Sent {
  payload: Uint8Array;
  msgId: { topicName: string };
}

/** Starts a client whose sends take `delayOf` their text longer, and counts those in flight. */
async function start(sim: Simulation, delayOf: (text: string) => number = () => 0) {
  const fixture = await setUp(sim);
  const { cluster } = fixture;
  await cluster.createTopic(topic);
  const app = sim.spawn({ rttMs: 20 });
  const inFlight: string[] = [];
  const most = { total: 0, perPartition: 0 };
  const count: Interceptor = (next) => async (request) => {
    if (request.method.name !== "SendMessage") {
      return next(request);
    }
    const { payload, msgId } = request.message as unknown as Sent;
    most.total = Math.max(most.total, inFlight.push(msgId.topicName));
    most.perPartition = Math.max(most.perPartition, inFlight.filter((name) => name === msgId.topicName).length);
    try {
      await app.sleep(delayOf(new TextDecoder().decode(payload)));
      return await next(request);
    } finally {
      inFlight.splice(inFlight.indexOf(msgId.topicName), 1);
    }
  };
  const danube = app.connect({ interceptors: [count], sendTimeoutMs });
  return {
    ...fixture,
    app,
    danube,
    most,
    subscribe: (subscription: string, options: Partial<SubscribeOptions> = {}) =>
      danube.subscribe({ topic, subscription, deadLetter, ...options }),
    async publish(length: number) {
      for (let i = 0; i < length; i++) {
        await cluster.publish(topic, `order ${i}`, { key: `${i}` });
      }
    },
  };
}

const failAll = (limit: number, forMs?: number) => [reject, { retries: 0, concurrency: 10, limit, forMs }] as const;

scenario("the subscriptions and schema versions of a client take turns", async (sim) => {
  const { cluster, danube, most, subscribe, publish } = await start(sim);
  const subscriptions = await Promise.all(["billing", "mail"].map((name) => subscribe(name)));
  const schema = { subject: "orders-value", type: "bytes", encode: (bytes: Uint8Array) => bytes } as const;
  const tagged = await danube.createProducer({ topic, schema });
  for (let i = 0; i < 10; i++) {
    await tagged.send(Uint8Array.of(i), { key: `tagged ${i}` });
    await publish(1);
  }
  await Promise.all(subscriptions.map(({ run }) => run(...failAll(20))));
  expect(cluster.messages(deadLetter)).toHaveLength(40);
  expect(most.total).toBe(1);
});

scenario("the partitions of a dead-letter topic do not wait for each other, and keep each key", async (sim) => {
  const { cluster, danube, most, subscribe, publish } = await start(sim);
  const { send } = await danube.createProducer({ topic: deadLetter, dispatch: "reliable", partitions: 2 });
  const billing = await subscribe("billing");
  await publish(10);
  await billing.run(...failAll(10));
  expect(most).toEqual({ total: 2, perPartition: 1 });
  for (let i = 0; i < 10; i++) {
    const { partition } = await send("control", { key: `${i}` });
    expect(cluster.messages(`${deadLetter}-part-${partition}`).map(({ text }) => text)).toContain(`order ${i}`);
  }
});

scenario("the wait for a turn does not count towards the send timeout", async (sim) => {
  const { app, subscribe, publish } = await start(sim, () => sendTimeoutMs / 2);
  const billing = await subscribe("billing");
  await publish(10);
  await billing.run(...failAll(10));
  expect(billing.status().deadLettered).toBe(10);
  expect(app.warnings()).toMatchObject([{ code: "DEAD_LETTERED" }]);
});

scenario("a dead letter that times out does not fail those behind it", async (sim) => {
  const { app, subscribe, publish } = await start(sim, (text) => (/[14]/.test(text) ? 60_000 : 0));
  const billing = await subscribe("billing");
  await publish(10);
  await billing.run(...failAll(10, 12_000));
  expect(billing.status().deadLettered).toBe(8);
  expect(app.warnings("DEAD_LETTER_FAILED")).toHaveLength(2);
});

scenario("rejected dead letters do not fail those behind them", async (sim) => {
  const { cluster, subscribe, publish } = await start(sim);
  const billing = await subscribe("billing");
  await publish(10);
  cluster.fault({ rpc: "SendMessage", code: 3, message: "schema validation failed", times: 3 });
  await billing.run(...failAll(10, 5_000));
  expect(billing.status().deadLettered).toBe(7);
});

scenario("in an outage, the waiting dead letters fail after two timeouts, but not a newer one", async (sim) => {
  const { app, cluster, subscribe, publish } = await start(sim, (text) => (text === "new" ? 0 : 60_000));
  const billing = await subscribe("billing");
  await publish(4);
  const running = billing.run(...failAll(5, 12_000));
  await sim.sleep(1.5 * sendTimeoutMs);
  await cluster.publish(topic, "new", { key: "new" });
  await sim.until(() => app.warnings("DEAD_LETTER_FAILED").length === 4, sendTimeoutMs);
  await running;
  expect(app.warnings("DEAD_LETTER_FAILED").at(-1)?.message).toMatch(/not sent, because earlier ones to/);
  expect(cluster.messages(deadLetter).map(({ text }) => text)).toEqual(["new"]);
});

scenario("close() keeps its timeout while another subscription's dead letter has the turn", async (sim) => {
  let delayMs = 4_000;
  const { cluster, most, subscribe, publish } = await start(sim, () => delayMs);
  const [billing, mail] = await Promise.all([subscribe("billing"), subscribe("mail")]);
  await publish(1);
  const running = billing.run(...failAll(1));
  await sim.until(() => most.total === 1);
  delayMs = 0;
  const interrupted = mail.run(...failAll(1));
  await sim.sleep(500);
  const startedAt = sim.now();
  await Promise.all([mail.close({ timeoutMs: 1_000 }), interrupted]);
  expect(sim.now() - startedAt).toBeLessThan(1_100);
  await running;
  await sim.sleep(1_000);
  expect(cluster.messages(deadLetter)).toHaveLength(1);
  expect(await (await subscribe("mail")).run(() => {}, { limit: 1, forMs: 5_000 })).toMatchObject({ handled: 1 });
});

scenario("waiting dead letters follow a topic that was recreated with other partitions", async (sim) => {
  const { admin, app, subscribe, publish } = await start(sim);
  const billing = await subscribe("billing");
  await publish(1);
  await billing.run(...failAll(1));
  await admin.topics.delete(deadLetter);
  await admin.topics.create(deadLetter, { dispatch: "reliable", partitions: 2 });
  await publish(8);
  await billing.run(...failAll(8));
  expect(app.warnings("DEAD_LETTER_FAILED")).toEqual([]);
  expect(billing.status().deadLettered).toBe(9);
});

scenario.each(["function", "admin"])("%s: concurrent replays to one topic take turns", async (sim, path) => {
  const { admin, app, cluster, danube, subscribe, publish } = await start(sim);
  const names = ["billing", "mail"];
  const subscriptions = await Promise.all(names.map((name) => subscribe(name, { deadLetter: `/default/${name}` })));
  await publish(5);
  await Promise.all(subscriptions.map(({ run }) => run(...failAll(5))));
  cluster.fault({ rpc: "SendMessage", delayMs: 1_000, times: 10 });
  const replays = names.map((name) =>
    path === "function"
      ? app.modules.replayDeadLetters(danube, `/default/${name}`)
      : admin.subscriptions.replayDeadLetters(topic, name, { deadLetterTopic: `/default/${name}` }),
  );
  expect(await sim.until(() => cluster.messages(topic).length === 15, 15_000)).toBeGreaterThanOrEqual(10_000);
  await Promise.all(replays);
});

scenario("dead letters stay readable on a broker that disorders concurrent sends", async (sim) => {
  const { cluster, danube } = await setUp(sim, { faults: ["concurrent-sends-disorder-log"] });
  await cluster.createTopic(topic);
  const names = ["billing", "mail"];
  const subscriptions = await Promise.all(
    names.map((subscription) => danube.subscribe({ topic, subscription, deadLetter })),
  );
  for (let i = 0; i < 10; i++) {
    await cluster.publish(topic, `order ${i}`, { key: `${i}` });
  }
  await Promise.all(subscriptions.map(({ run }) => run(...failAll(10))));
  // A restart empties the cache, so that readers depend on the log's file.
  await cluster.kill(0);
  await cluster.restart(0);
  const letters = await danube.subscribe({ topic: deadLetter, subscription: "dead-letters" });
  expect(await letters.run(() => {}, { limit: 20, forMs: 10_000 })).toMatchObject({ handled: 20 });
});
