// A message that has exhausted its retries is never overtaken: it is dead-lettered, or it ends `run`.

import { describe, expect } from "vitest";
import type { Handler, RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { Unauthenticated } from "../../../src/wire/code.ts";
import { denied, ownerOf, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/payments";
const options = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;
const types = ["shared", "key-shared", "exclusive", "failover"] as const;
const fail = () => Promise.reject(new Error("the database is down"));

async function start(sim: Simulation, topicOptions: NewTopicOptions = {}, brokerOptions: BrokerOptions = {}) {
  const fixture = await setUp(sim, brokerOptions);
  const { cluster } = fixture;
  await cluster.createTopic(topic, topicOptions);

  /** Starts a process whose handler fails for every text that ends in "bad", unless it is fixed. */
  async function worker(more: Partial<SubscribeOptions> = {}, runOptions: RunOptions = {}, isFixed = false) {
    const app = sim.spawn();
    const payments = await app.connect().subscribe({ topic, subscription: "service", type: "shared", ...more });
    const state = { isFixed, handled: [] as string[], outcome: undefined as unknown };
    const handler: Handler<Uint8Array> = ({ text }) =>
      text().endsWith("bad") && !state.isFixed ? fail() : void state.handled.push(text());
    const run = () =>
      payments.run(handler, runOptions).then(
        (result) => (state.outcome = result),
        (error) => (state.outcome = error),
      );
    return Object.assign(state, { app, payments, run, running: run() });
  }

  /** The first letter of a text is its key. */
  async function publish(...all: string[]) {
    for (const text of all) {
      await cluster.publish(topic, text, { key: text[0] });
    }
  }
  return { ...fixture, worker, publish };
}

describe("without a destination", () => {
  scenario.each<RunOptions>([{}, { concurrency: 4 }, { concurrency: 4, blockingRetries: false }, { forMs: 60_000 }])(
    "run rejects, and the next one keeps the order (%j)",
    async (sim, runOptions) => {
      const { worker, publish } = await start(sim);
      const service = await worker({}, runOptions);
      await publish("a1", "a-bad", "a3");
      await service.running;
      expect(service.outcome).toMatchObject({
        code: "HANDLER_FAILED",
        message: expect.stringMatching(/after 4 attempt.*the database is down.*set "deadLetter"/),
        cause: { message: "the database is down" },
      });
      await sim.sleep(5_000);
      expect([service.handled, service.payments.status().setAside, service.app.warnings()]).toEqual([["a1"], 1, []]);
      service.isFixed = true;
      void service.run();
      await sim.sleep(5_000);
      expect(service.handled).toEqual(["a1", "a-bad", "a3"]);
    },
  );

  scenario("running handlers finish first, and nothing else starts", async (sim) => {
    const { app, danube, publish } = await start(sim);
    const payments = await danube.subscribe(options);
    await publish("slow", "bad", "later");
    const finished: string[] = [];
    const running = payments.run(
      ({ text }) => (text() === "bad" ? fail() : app.sleep(10_000).then(() => void finished.push(text()))),
      { concurrency: 2 },
    );
    await expect(running).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(finished).toEqual(["slow"]);
  });

  scenario("a run that waits for a long job reports its failure, and releases its other partitions", async (sim) => {
    const { app, cluster, danube, worker } = await start(sim, { partitions: 2 });
    const payments = await danube.subscribe(options);
    await cluster.publish(`${topic}-part-0`, "long", { key: "l" });
    await cluster.publish(`${topic}-part-0`, "bad", { key: "b" });
    const running = payments.run(({ text }) => (text() === "bad" ? fail() : app.sleep(90_000)), { concurrency: 2 });
    running.catch(() => {});
    await sim.sleep(5_000);
    await cluster.publish(`${topic}-part-1`, "other");
    expect([danube.health(), app.warnings()]).toMatchObject([{ ready: false, live: true }, []]);
    const healthy = await worker({}, {}, true);
    await sim.sleep(1_000);
    expect(healthy.handled).toEqual(["other"]);
    await sim.sleep(30_000);
    expect([danube.health().live, app.warnings("RUN_FAILED").length]).toEqual([true, 1]);
    await expect(running).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    await sim.sleep(25_000);
    expect(danube.health().live).toBe(false);
  });

  scenario.each([
    [false, 5],
    [true, 13],
  ])("repeated runs leave a redelivery (ManageTopic: %s)", async (sim, mayManage, deliveryCount) => {
    const { cluster, danube, publish } = await start(sim, {}, { faults: "0.23" });
    for (const rpc of mayManage ? [] : (["GetSubscriptionFailurePolicy", "DescribeTopic"] as const)) {
      cluster.fault({ rpc, ...denied });
    }
    const payments = await danube.subscribe(options);
    await publish("bad");
    for (let i = 0; i < 12; i++) {
      await expect(payments.run(fail)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
      await sim.sleep(15_000);
    }
    const counts: number[] = [];
    await payments.run((message) => counts.push(message.deliveryCount), { limit: 1 });
    expect(counts).toEqual([deliveryCount]);
  });

  scenario("the error says if the policy could not be read", async (sim) => {
    const { cluster, worker, publish } = await start(sim);
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", code: 13, times: 1_000 });
    const service = await worker();
    await publish("a-bad");
    await service.running;
    expect(String(service.outcome)).toMatch(/the failure policy could not be read.*set "deadLetter"/);
  });

  scenario.each(types)("a %s replica that has rejected does not hold up the others", async (sim, type) => {
    const { worker, publish } = await start(sim);
    const fixed = type === "exclusive" ? await worker({ type }, {}, true) : undefined;
    await sim.sleep(11_000);
    const broken = await worker({ type });
    await sim.sleep(5_000);
    const all = ["a-bad", ...Array.from({ length: 30 }, (_, i) => `a${i}`)];
    await publish(...all);
    await broken.running;
    const healthy = fixed ?? (await worker({ type }, {}, true));
    await sim.sleep(type === "key-shared" ? 5_000 : 1_500);
    expect([broken.handled, healthy.handled]).toEqual([[], all]);
  });

  scenario.each(["stop()", "a signal"])("run resolves if it is shutting down because of %s", async (sim, cause) => {
    const { app, danube, publish } = await start(sim);
    const payments = await danube.subscribe(options);
    await publish("bad");
    const shutdown = new AbortController();
    const running = payments.run(() => app.sleep(1_000).then(fail), { retries: 0, signal: shutdown.signal });
    await sim.sleep(500);
    await (cause === "stop()" ? payments.stop() : shutdown.abort());
    expect(await running).toEqual({ handled: 0, failed: 1, reason: cause === "stop()" ? "stopped" : "signal" });
    await payments.close();
    expect(await texts(await danube.subscribe(options), 1)).toEqual(["bad"]);
  });

  scenario("run rejects if its time limit has passed meanwhile", async (sim) => {
    const { app, danube, publish } = await start(sim);
    const payments = await danube.subscribe(options);
    await publish("bad");
    const running = payments.run(() => app.sleep(1_000).then(fail), { retries: 0, forMs: 500 });
    await expect(running).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  });

  scenario("the attempt count of short runs is reset after a rejection", async (sim) => {
    const { app, danube, publish } = await start(sim);
    const payments = await danube.subscribe(options);
    await publish("bad");
    let attempts = 0;
    const handler = () => app.sleep(1_000).then(() => ++attempts && fail());
    for (const total of [2, 4]) {
      await expect(payments.run(handler, { retries: 1, forMs: 1_500 })).rejects.toMatchObject({
        code: "HANDLER_FAILED",
      });
      expect(attempts).toBe(total);
    }
  });

  scenario("run continues if a seek has discarded the message meanwhile", async (sim) => {
    const { cluster, admin, worker, publish } = await start(sim, {}, { faults: "0.23" });
    const service = await worker({}, { retries: 0 });
    await sim.sleep(15_000);
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", delayMs: 2_800 });
    await publish("a-bad");
    await sim.sleep(100);
    await admin.subscriptions.seek(topic, "service", "next");
    await sim.sleep(5_000);
    await publish("a2");
    await sim.sleep(1_000);
    expect([service.outcome, service.handled]).toEqual([undefined, ["a2"]]);
  });

  scenario("a non-reliable message is dropped and reported, even the first", async (sim) => {
    const { worker, publish } = await start(sim, { dispatch: "non-reliable" });
    const service = await worker({}, { retries: 0 });
    await publish("a-bad");
    await sim.sleep(1_000);
    await publish("a2");
    await sim.sleep(1_000);
    expect([service.outcome, service.handled]).toEqual([undefined, ["a2"]]);
    expect(service.payments.status()).toMatchObject({ dropped: 1, setAside: 0 });
    expect(service.app.warnings()).toMatchObject([
      { code: "MESSAGES_DROPPED", message: expect.stringMatching(/the database is down.*"deadLetter"/) },
    ]);
  });

  scenario("run rejects at once if the client may not read the policy", async (sim) => {
    const { cluster, worker, publish } = await start(sim);
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied });
    const service = await worker({}, { retries: 0 });
    await publish("a-bad");
    await sim.until(() => service.outcome !== undefined, 1_000);
  });

  scenario("run waits for a policy that it could not read", async (sim) => {
    const { cluster, worker, publish } = await start(sim, { intent: "task_queue" });
    const allow = cluster.fault({ rpc: "GetSubscriptionFailurePolicy", code: Unauthenticated });
    const service = await worker({}, { retries: 0 });
    await publish("a-bad", "a2");
    await sim.sleep(5_000);
    allow();
    await sim.sleep(10_000);
    expect([service.outcome, service.handled, service.payments.status().deadLettered]).toEqual([undefined, ["a2"], 1]);
  });
});

describe("a dead letter that cannot be written", () => {
  function failing(sim: Simulation, failures: number) {
    const times: number[] = [];
    const deadLetter = () => (times.push(sim.now()) <= failures ? Promise.reject(new Error("disk full")) : undefined);
    return { deadLetter, seconds: () => times.map((time) => Math.round((time - (times[0] ?? 0)) / 1_000)) };
  }

  scenario("blocks only the messages behind it, until it succeeds", async (sim) => {
    const { worker, publish } = await start(sim);
    const { deadLetter, seconds } = failing(sim, 3);
    const service = await worker({ deadLetter }, { concurrency: 2, retries: 0 });
    await publish("a-bad", "a2", "b1");
    await sim.sleep(29_000);
    expect(service.handled).toEqual(["b1"]);
    await sim.sleep(2_000);
    expect([seconds(), service.handled, service.outcome]).toEqual([[0, 10, 20, 30], ["b1", "a2"], undefined]);
  });

  scenario.each(["reliable", "non-reliable"] as const)(
    "rejects run at its fourth failure (%s)",
    async (sim, dispatch) => {
      const { worker, publish } = await start(sim, { dispatch });
      const { deadLetter, seconds } = failing(sim, 100);
      const service = await worker({ deadLetter }, { retries: 0 });
      await publish("a-bad", "a2");
      await service.running;
      expect([seconds(), service.handled]).toEqual([[0, 10, 20, 30], []]);
      expect(service.outcome).toMatchObject({ code: "HANDLER_FAILED", message: expect.stringMatching(/"deadLetter"/) });
    },
  );

  scenario("counts its failures across short runs, at most one per interval", async (sim) => {
    const { worker, publish } = await start(sim);
    const service = await worker({ deadLetter: fail }, { retries: 0, forMs: 2_000 });
    await publish("a-bad");
    const startedAt = sim.now();
    for (await service.running; !(service.outcome instanceof Object && "code" in service.outcome);) {
      await service.run();
    }
    expect([service.outcome, Math.round((sim.now() - startedAt) / 1_000)]).toMatchObject([
      { code: "HANDLER_FAILED" },
      30,
    ]);
  });

  scenario("counts a function that rethrows the handler's timeout", async (sim) => {
    const { app, danube, publish } = await start(sim);
    const payments = await danube.subscribe({ ...options, deadLetter: (_, error) => Promise.reject(error) });
    await publish("slow");
    const running = payments.run((_, { signal }) => app.sleep(5_000, signal), { retries: 0, handlerTimeoutMs: 100 });
    await expect(running).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  });

  scenario("rejects run after a nack that follows the handler", async (sim) => {
    const { app, danube, publish } = await start(sim);
    const { deadLetter, seconds } = failing(sim, 100);
    const payments = await danube.subscribe({ ...options, ack: "manual", deadLetter });
    await publish("bad");
    const running = payments.run(({ nack }) => void app.sleep(10).then(() => nack()));
    await expect(running).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(seconds()).toEqual([0, 10, 20, 30]);
  });

  scenario.each(["dead-letter topic", "topic"])("outlasts an outage of the broker of its %s", async (sim, lost) => {
    const { cluster, worker, publish } = await start(sim, {}, { brokers: 3, failoverMs: 3_600_000 });
    const letters = "/default/dead-payments";
    await cluster.createTopic(letters);
    await cluster.moveTopic(topic, 1);
    await cluster.moveTopic(letters, 2);
    let isDown = true;
    const deadLetter = lost === "topic" ? () => (isDown ? fail() : undefined) : letters;
    const service = await worker({ deadLetter }, { retries: (_, attempt) => attempt === 1 && 1_000 });
    await publish("a-bad", "a2");
    await sim.sleep(100);
    const broker = ownerOf(cluster, lost === "topic" ? topic : letters);
    await cluster.kill(broker);
    await sim.sleep(400_000);
    isDown = false;
    await cluster.restart(broker);
    await sim.sleep(80_000);
    expect([service.outcome, service.handled, service.payments.status().deadLettered]).toEqual([undefined, ["a2"], 1]);
  });

  scenario("does not delay a shutdown", async (sim) => {
    const { worker, publish } = await start(sim);
    const service = await worker({ deadLetter: fail }, { retries: 0 });
    await publish("a-bad");
    await sim.sleep(1_000);
    const startedAt = sim.now();
    await service.payments.close();
    expect([await service.running, sim.now() - startedAt < 500]).toMatchObject([{ reason: "stopped" }, true]);
  });
});

scenario("a dead letter and its warning name the codes of the error's causes, but not their texts", async (sim) => {
  const { cluster, app, danube, publish } = await start(sim);
  const payments = await danube.subscribe({ ...options, deadLetter: "/default/failed" });
  await publish("payment");
  const cause = Object.assign(new Error("connect to user:secret@db"), { code: "ECONNREFUSED" });
  await payments.run(() => Promise.reject(new TypeError("fetch failed", { cause })), { retries: 0, limit: 1 });
  const reason = cluster.messages("/default/failed")[0]?.attributes["x-failure-reason"];
  expect([reason, app.warnings()[0]?.message]).toEqual([
    "TypeError: fetch failed (ECONNREFUSED)",
    expect.stringContaining("(TypeError: fetch failed (ECONNREFUSED))"),
  ]);
});

scenario("a reader that fails keeps the dead letter of a request", async (sim) => {
  const { danube } = await setUp(sim);
  const service = await danube.subscribe({ ...options, deadLetter: "/default/failed" });
  void service.run(fail, { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await expect(request("payment")).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  await sim.until(() => service.status().deadLettered === 1);

  const openLetters = () => danube.subscribe({ topic: "/default/failed", subscription: "dead-letters" });
  const letters = await openLetters();
  await expect(letters.run(fail)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  await letters.close();
  expect(await texts(await openLetters(), 1)).toEqual(["payment"]);
});
