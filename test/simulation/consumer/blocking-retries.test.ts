// Whether a message that waits for a retry keeps its slot, and the warning of a worker that is halted by such messages.

import { describe, expect } from "vitest";
import type { Handler, RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/webhooks";
const workers = { topic, subscription: "workers" };
const repeat = (count: number, text: (i: number) => string) => Array.from({ length: count }, (_, i) => text(i));

/** The first letter of a text is its key. One that ends in "bad" fails its first attempt, and each attempt takes 100 ms. */
async function start(sim: Simulation, all: string[], runOptions: RunOptions, more: Partial<SubscribeOptions> = {}) {
  const fixture = await setUp(sim, { faults: "0.23" });
  const { cluster, app, danube } = fixture;
  await cluster.createTopic(topic);
  const jobs = await danube.subscribe({ ...workers, ...more });
  for (const text of all) {
    await cluster.publish(topic, text, { key: text[0] });
  }
  const state = { handled: [] as string[], running: 0, peak: 0 };
  const handler: Handler<Uint8Array> = async ({ text, attempt, nack }) => {
    state.peak = Math.max(state.peak, ++state.running);
    await app.sleep(text() === "long" ? 100_000 : 100);
    state.running--;
    if (attempt === 1 && text().endsWith("later")) {
      nack({ delayMs: 60_000 });
    } else if (text().endsWith("always") || (attempt === 1 && text().endsWith("bad"))) {
      throw new Error("unreachable");
    } else {
      state.handled.push(text());
    }
  };
  const result = jobs.run(handler, { retries: () => 60_000, ...runOptions });
  return Object.assign(state, { ...fixture, jobs, result });
}

describe("with blockingRetries: false", () => {
  const options = { blockingRetries: false } as const;

  scenario.each<[RunOptions, string, string[]]>([
    [{ order: "none" }, "a-bad", ["a2", "b1"]],
    [{ order: "none" }, "a-later", ["a2", "b1"]],
    [{ order: "key" }, "a-bad", ["b1"]],
    [{ order: "key", concurrency: 3 }, "a-bad", ["b1"]],
    [{ order: "partition", concurrency: 3 }, "a-bad", []],
  ])("with %j, %s is passed by %j", async (sim, runOptions, first, passing) => {
    const all = [first, "a2", "b1"];
    const worker = await start(sim, all, { ...options, ...runOptions });
    await sim.sleep(50_000);
    expect(worker.handled).toEqual(passing);
    await sim.sleep(15_000);
    expect(worker.handled).toEqual([...passing, ...all.filter((text) => !passing.includes(text))]);
    expect(worker.app.warnings()).toEqual([]);
  });

  scenario("a due retry waits for a slot, and then precedes new messages", async (sim) => {
    const worker = await start(sim, ["a-bad", "long", "b1"], { ...options, order: "none" });
    await sim.sleep(110_000);
    expect([worker.handled, worker.peak]).toEqual([["long", "a-bad", "b1"], 1]);
  });

  scenario("a limit includes the waiting messages", async (sim) => {
    const worker = await start(sim, ["a-bad", "b1", "c1"], { ...options, limit: 2 });
    expect([await worker.result, worker.handled]).toEqual([
      { handled: 2, failed: 0, reason: "limit" },
      ["b1", "a-bad"],
    ]);
  });

  scenario("close() does not wait for them, and the next worker gets them in order", async (sim) => {
    const { danube, jobs, result } = await start(sim, ["a-bad", "b-bad", "a2", "c1"], options);
    await sim.sleep(1_000);
    const startedAt = sim.now();
    await jobs.close();
    expect([await result, sim.now() - startedAt < 500]).toMatchObject([{ handled: 1, reason: "stopped" }, true]);
    expect(await texts(await danube.subscribe(workers), 3)).toEqual(["a-bad", "b-bad", "a2"]);
  });

  scenario("waiting messages fill the window without enlarging it, and the warning says to set it", async (sim) => {
    const { cluster, app, danube, admin } = await setUp(sim);
    await cluster.createTopic(topic, { partitions: 4 });
    const jobs = await danube.subscribe(workers);
    const runOptions = { ...options, concurrency: 20, order: "none", retries: () => 60_000 } as const;
    void jobs.run(() => Promise.reject(new Error("unreachable")), runOptions);
    for (let i = 0; i < 30; i++) {
      await cluster.publish(`${topic}-part-0`, "job");
    }
    await sim.sleep(25_000);
    expect(await admin.subscriptions.window(`${topic}-part-0`, "workers")).toBeUndefined();
    const [warning, ...others] = app.warnings();
    expect([warning?.code, others]).toEqual(["WINDOW_BLOCKED", []]);
    expect(warning?.message).toMatch(/^(?!.*blockingRetries).*set "window"/);
  });

  scenario("more messages can wait than run reads ahead", async (sim) => {
    const all = [...repeat(1_100, () => "bad"), "good"];
    const runOptions = { ...options, order: "none", concurrency: 50 } as const;
    const worker = await start(sim, all, runOptions, { window: 2_000 });
    await sim.sleep(10_000);
    expect([worker.handled, worker.peak]).toEqual([["good"], 50]);
  });

  scenario("a timed-out handler keeps its slot until it stops", async (sim) => {
    const worker = await start(sim, ["a1", "b1"], { ...options, handlerTimeoutMs: 60 });
    await sim.sleep(1_000);
    expect([worker.handled, worker.peak]).toEqual([["a1", "b1"], 1]);
  });
});

describe("by default", () => {
  const warningsOf = async (sim: Simulation, all: string[], runOptions: RunOptions, ms = 23_000) => {
    const { app, handled } = await start(sim, all, { order: "none", concurrency: 3, ...runOptions });
    await sim.sleep(ms);
    return { handled, warnings: app.warnings().map(({ code, message }) => `${code}: ${message}`) };
  };

  scenario.each<[string, RunOptions]>([
    ["bad", {}],
    ["later", {}],
    ["always", { retries: () => 2_000 }],
  ])("a worker whose slots all wait warns once (%s)", async (sim, text, runOptions) => {
    expect(await warningsOf(sim, [text, text, text, "good"], runOptions, 50_000)).toEqual({
      handled: [],
      warnings: [expect.stringMatching(/^WINDOW_BLOCKED: .*blockingRetries: false.*set "window".*wrong for outages/)],
    });
  });

  scenario.each<[string, string[], RunOptions, number?]>([
    ["before 20 s", ["bad", "bad", "bad", "good"], {}, 19_000],
    ["if no other message waits", ["bad", "bad", "bad"], {}],
    ["if a slot has a long job", ["bad", "bad", "long", "good"], {}],
  ])("it does not warn %s", async (sim, _, all, runOptions, ms) => {
    expect((await warningsOf(sim, all, runOptions, ms)).warnings).toEqual([]);
  });

  scenario("it does not warn of a retry that is a long job", async (sim) => {
    const { cluster, app, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    const jobs = await danube.subscribe(workers);
    await cluster.publish(topic, "first");
    await cluster.publish(topic, "second");
    void jobs.run(({ attempt }) => (attempt === 1 ? Promise.reject(new Error("busy")) : app.sleep(100_000)));
    await sim.sleep(60_000);
    expect(app.warnings()).toEqual([]);
  });

  scenario("a seek ends the wait of a message that it has skipped", async (sim) => {
    const { admin, handled } = await start(sim, ["a-bad", "a2"], {});
    await sim.sleep(3_000);
    await admin.subscriptions.seek(topic, "workers", 1);
    await sim.sleep(3_000);
    expect(handled).toEqual(["a2"]);
  });
});

scenario("blockingRetries must be a boolean", async (sim) => {
  const { danube } = await setUp(sim);
  const jobs = await danube.subscribe({ ...workers, create: { dispatch: "reliable" } });
  await expect(jobs.run(() => {}, { blockingRetries: "no" as never })).rejects.toThrow(/"blockingRetries" must be/);
});
