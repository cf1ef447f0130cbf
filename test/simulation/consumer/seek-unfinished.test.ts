// What a seek does to the messages that a consumer has received, but not finished.

import { describe, expect } from "vitest";
import type { Position, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/transfers";
const types = ["shared", "key-shared", "exclusive", "failover"] as const;

async function start(sim: Simulation, type?: SubscribeOptions["type"], backlog = 5) {
  const fixture = await setUp(sim, { faults: "0.23" });
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic);
  const options = { topic, subscription: "workers", type };
  await (await danube.subscribe(options)).close();
  const operator = sim.spawn().connectAdmin();
  const publish = (text: string) => cluster.publish(topic, text, { key: text });
  const old = numberedTexts(backlog);
  for (const text of old) {
    await publish(text);
  }
  const seek = (to: Position = "next") => operator.subscriptions.seek(topic, "workers", to);

  /** Starts a reader, and resolves with what it handles up to a new message. */
  async function readOn(subscription: Subscription): Promise<string[]> {
    const handled: string[] = [];
    void subscription.run(({ text }) => void handled.push(text()));
    await publish("fresh");
    await sim.sleep(5_000);
    return handled;
  }

  return { ...fixture, options, old, publish, seek, readOn };
}

describe.each(types)("a consumer of type %s", (type) => {
  scenario.each([100, 3_000])("finishes a job that has run for %i ms, and drops the others", async (sim, ms) => {
    const { app, danube, options, old, publish, seek } = await start(sim, type);
    const steps: string[] = [];
    void (await danube.subscribe(options)).run(async ({ text }, { signal, checkpoint }) => {
      for (let i = 0; i < 20; i++) {
        await app.sleep(300, signal);
        await checkpoint({ step: i });
      }
      steps.push(`${text()} ${signal.aborted ? "aborted" : "finished"}`);
    });
    await sim.sleep(ms);
    await seek();
    await publish("fresh");
    await sim.sleep(30_000);
    expect([steps, app.warnings()]).toEqual([[`${old[0]} finished`, "fresh finished"], []]);
  });

  scenario.each([100, 3_000])("neither retries nor dead-letters a job that fails after it (%i ms)", async (sim, ms) => {
    const { app, danube, options, seek } = await start(sim, type, 1);
    const calls: string[] = [];
    const transfers = await danube.subscribe({ ...options, deadLetter: () => calls.push("dead letter") });
    void transfers.run(async () => {
      calls.push("attempt");
      await app.sleep(6_000);
      throw new Error("failed");
    });
    await sim.sleep(ms);
    await seek();
    await sim.sleep(60_000);
    expect(calls).toEqual(["attempt"]);
  });

  scenario.each([
    [0, 0],
    [0, 3_000],
    [3_000, 0],
    [3_000, 950],
  ])(
    "drops its buffer if a seek comes %i ms after subscribe, and a reader %i ms later",
    async (sim, seekMs, readMs) => {
      const { danube, options, seek, readOn } = await start(sim, type);
      const transfers = await danube.subscribe(options);
      await sim.sleep(seekMs);
      await seek();
      await sim.sleep(readMs);
      expect(await readOn(transfers)).toEqual(["fresh"]);
    },
  );
});

scenario(
  "a job finishes although another replica has loaded the subscription before it notices the seek",
  async (sim) => {
    const { app, danube, options, seek } = await start(sim, "shared", 1);
    const outcomes: string[] = [];
    const seeked = Promise.withResolvers<void>();
    void (await danube.subscribe(options)).run(async (_, { signal, checkpoint }) => {
      await seeked.promise;
      await checkpoint("halfway");
      await app.sleep(5_000, signal);
      outcomes.push(signal.aborted ? "aborted" : "finished");
    });
    await sim.sleep(3_100);
    await seek();
    await sim.spawn().connect().subscribe(options);
    seeked.resolve();
    await sim.sleep(20_000);
    expect(outcomes).toEqual(["finished"]);
  },
);

scenario("a single message at offset 0 is dropped too", async (sim) => {
  const { danube, options, seek, readOn } = await start(sim, "shared", 1);
  const transfers = await danube.subscribe(options);
  await seek();
  expect(await readOn(transfers)).toEqual(["fresh"]);
});

scenario("messages that are still on their way when the reader starts are dropped", async (sim) => {
  const { danube, options, seek, readOn } = await start(sim, "exclusive");
  const first = await danube.subscribe(options);
  await first.run(() => {}, { limit: 1 });
  await first.close();
  const transfers = await danube.subscribe(options);
  await seek();
  expect([transfers.status().received, await readOn(transfers)]).toEqual([0, ["fresh"]]);
});

scenario("a second reader handles no discarded message", async (sim) => {
  const { danube, options, seek, readOn } = await start(sim);
  const transfers = await danube.subscribe(options);
  await transfers.run(() => {}, { limit: 2 });
  await seek();
  expect(await readOn(transfers)).toEqual(["fresh"]);
});

scenario("a reader that directly follows the loop which made the seek handles no discarded message", async (sim) => {
  const { danube, admin, options, readOn } = await start(sim);
  const transfers = await danube.subscribe(options);
  for await (const _ of transfers) {
    await admin.subscriptions.seek(topic, "workers", "next");
    break;
  }
  expect(await readOn(transfers)).toEqual(["fresh"]);
});

scenario("a reader gets the buffered messages that a seek has not discarded, once and in order", async (sim) => {
  const { danube, options, old, seek, readOn } = await start(sim);
  const transfers = await danube.subscribe(options);
  await seek(2);
  expect(await readOn(transfers)).toEqual([...old.slice(2), "fresh"]);
});

scenario("readers that directly follow subscribe and each other make no health check", async (sim) => {
  const { cluster, danube, options } = await start(sim);
  const transfers = await danube.subscribe(options);
  for (let i = 0; i < 5; i++) {
    await transfers.run(() => sim.sleep(10), { limit: 1 });
  }
  expect(cluster.calls("HealthCheck")).toBe(0);
});

scenario("readers that last for less than a round trip still get the messages", async (sim) => {
  const { options, old } = await start(sim);
  const app = sim.spawn({ rttMs: 100 });
  const transfers = await app.connect().subscribe(options);
  const handled: string[] = [];
  for (let i = 0; i < 2; i++) {
    await app.sleep(1_300);
    await transfers.run(({ text }) => void handled.push(text()), { forMs: 10 });
  }
  expect(handled).toEqual(old);
});

scenario("frequent readers wait for at most one health check per second", async (sim) => {
  const { options } = await start(sim, "shared", 100);
  const app = sim.spawn({ rttMs: 40 });
  const transfers = await app.connect().subscribe(options);
  const startedAt = sim.now();
  for (let i = 0; i < 100; i++) {
    await app.sleep(2);
    await transfers.run(() => {}, { limit: 1 });
  }
  expect(sim.now() - startedAt).toBeLessThan(700);
});

scenario.each([
  ["beginning", "another process", true],
  ["beginning", "no process", false],
  ["next", "its own process", true],
  ["next", "no process", false],
] as const)("after a seek to the %s, a task that %s cancels is aborted: %s", async (sim, to, canceler, isAborted) => {
  const { app, danube, options, seek } = await start(sim, "shared", 0);
  const signals: AbortSignal[] = [];
  void (await danube.subscribe(options)).run((_, { signal }) => signals.push(signal) && app.sleep(60_000, signal));
  await (await danube.createProducer({ topic })).send("job", { task: "export" });
  await sim.sleep(3_000);
  await seek(to);
  await sim.sleep(8_000);
  const client = canceler === "another process" ? sim.spawn().connect() : danube;
  await (canceler !== "no process" && client.cancel({ topics: [topic], task: "export" }));
  await sim.sleep(5_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([isAborted]);
});

scenario("a task is canceled in both replicas after a rewind has given it to the other one", async (sim) => {
  const { danube, options, seek } = await start(sim, "shared", 0);
  const signals: AbortSignal[] = [];
  async function replica(rttMs: number) {
    const app = sim.spawn({ rttMs });
    void (await app.connect().subscribe(options)).run(
      (_, { signal }) => signals.push(signal) && app.sleep(60_000, signal),
    );
  }
  await replica(400);
  await (await danube.createProducer({ topic })).send("job", { task: "export" });
  await sim.sleep(3_000);
  await seek("beginning");
  await replica(2);
  await sim.sleep(10_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false]);
  await danube.cancel({ topics: [topic], task: "export" });
  await sim.sleep(8_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
});

scenario("a paused replica finishes its job, and its checkpoints succeed", async (sim) => {
  const { app, danube, admin, options, seek } = await start(sim);
  const outcomes: string[] = [];
  void (await danube.subscribe(options)).run(async (_, { signal, checkpoint }) => {
    await app.sleep(40_000, signal);
    await checkpoint("done");
    outcomes.push(signal.aborted ? "aborted" : "finished");
  });
  void (await sim.spawn().connect().subscribe(options)).run(() => {});
  await sim.sleep(30_000);
  expect(await admin.subscriptions.explain(topic, "workers")).toMatchObject([{ consumers: 1, open: 1 }]);
  await seek();
  await sim.sleep(20_000);
  expect(outcomes).toEqual(["finished"]);
});

scenario("a broker that does not respond delays a reader by at most 3 s", async (sim) => {
  const { cluster, danube, options, old } = await start(sim);
  const transfers = await danube.subscribe(options);
  await sim.sleep(100);
  cluster.suspend(0);
  const handled: string[] = [];
  void transfers.run(({ text }) => void handled.push(text()));
  await sim.sleep(3_100);
  expect(handled).toEqual(old);
  cluster.resume(0);
});
