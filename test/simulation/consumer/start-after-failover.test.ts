// The broker dies while every service is down, so no client has seen the old log.

import { describe, expect } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";
import { audit, billing, faults, start, texts, topic } from "./cursor-repair-fixture.ts";

/** Both subscriptions have handled 30 messages that the new log lacks. */
async function startAfterFailover(sim: Simulation, exported: number, options?: Parameters<typeof start>[2]) {
  const fixture = await start(sim, exported, options);
  const consumers = [await fixture.consume(), await fixture.consume({ subscription: "audit" })];
  await fixture.publish("old", 30);
  await sim.sleep(1_000);
  await Promise.all(consumers.map(({ orders }) => orders.close()));
  await fixture.failOver();
  await sim.sleep(20_000);
  return fixture;
}

const twice = (all: string[]) => [...all, ...all];

describe.each([0, 7])("with %i exported messages", (exported) => {
  const orders = ["PSBA", "PBSA", "PBAS", "BPSA", "BPAS", "BAPS", "PQBSA"];
  scenario.each(orders.flatMap((order) => [true, false].map((create) => [order, create] as const)))(
    "services with a definition skip nothing in the order %s (create: %s)",
    async (sim, order, create) => {
      const { consume, produce, expectHandled } = await startAfterFailover(sim, exported);
      const { producer, consumers } = sim
        .spawn()
        .modules.defineTopic({ topic, subscriptions: [billing, audit], create });
      const started = [];
      const senders = [];
      // Producers P and Q start, P sends, and the consumers of billing and audit start.
      for (const step of order) {
        if (step === "S") {
          await senders[0]?.send("new", 5);
        } else if (step === "P" || step === "Q") {
          senders.push(await produce(producer));
        } else {
          started.push(await consume(step === "B" ? consumers["billing"] : consumers["audit"]));
        }
        await sim.sleep(5_000);
      }
      await expectHandled(twice(texts("new", 5)));
      expect([...started, ...senders].flatMap(({ app }) => app.warnings())).toEqual([]);
    },
  );

  scenario.each([{}, { dispatch: "reliable" }, { subscriptions: [billing] }] as const)(
    "a producer with %j repairs the subscriptions that it does not list",
    async (sim, options) => {
      const { consume, produce, expectHandled } = await startAfterFailover(sim, exported);
      await (await produce(options)).send("new", 5);
      await sim.sleep(5_000);
      await Promise.all([consume(), consume({ subscription: "audit" })]);
      await expectHandled(twice(texts("new", 5)));
    },
  );

  scenario.each(["exclusive", "failover", "shared", "key-shared"] as const)(
    "%s replicas that start together get the messages of another library",
    async (sim, type) => {
      const { consume, publish, expectHandled } = await startAfterFailover(sim, exported);
      const replicas = await Promise.all([consume({ type }), consume({ type })]);
      await sim.sleep(12_000);
      await publish("new", 5);
      await expectHandled(texts("new", 5));
      expect(replicas.flatMap(({ app }) => app.warnings("BACKLOG_SUSPECT"))).toEqual([]);
    },
  );

  scenario("a producer from cacheIn repairs the cursors", async (sim) => {
    const { consume, failOver, expectHandled } = await start(sim, exported);
    const store = new Map<string, string>();
    async function invoke(prefix: string, count: number) {
      const app = sim.spawn();
      const cache = app.modules.cacheIn({
        get: (key) => store.get(key),
        put: (key, value) => void store.set(key, value),
      });
      await using danube = app.connect({ cache });
      const { send } = await danube.createProducer({ topic, dispatch: "reliable", create: false });
      for (const text of texts(prefix, count)) {
        await send(text);
      }
    }
    const { orders } = await consume();
    await invoke("old", 30);
    await sim.sleep(1_000);
    await orders.close();
    await failOver();
    await sim.sleep(20_000);
    await invoke("new", 1);
    await consume();
    await expectHandled(["new 0"]);
  });
});

scenario.each(["stays open", "closes"])(
  "a producer that sends nothing and %s repairs and loads its list",
  async (sim, end) => {
    const lateFaults = [...faults, "late-subscription-skips-backlog" as const];
    const { consume, publish, expectHandled } = await startAfterFailover(sim, 7, { faults: lateFaults });
    const danube = sim.spawn().connect();
    await danube.createProducer({ topic, subscriptions: [billing] });
    await (end === "closes" ? danube.close() : sim.sleep(1_500));
    await publish("new", 1_100);
    await consume();
    await expectHandled(texts("new", 1_100));
  },
);

scenario.each([0, 1_050, 1_150, 1_250, 1_350, 1_450])("a first send after %i ms is delivered", async (sim, ms) => {
  const { cluster, consume, produce, expectHandled, seeks } = await start(sim, 7, { faults: "0.23" });
  await (await consume()).orders.close();
  await cluster.moveTopic(topic, 2);
  await sim.sleep(20_000);
  const { send } = await produce({ subscriptions: [billing] }, sim.spawn({ rttMs: 50 }));
  await sim.sleep(ms);
  await send("new", 1);
  await sim.sleep(5_000);
  expect(seeks()).toBe(ms < 1_300 ? 0 : 1);
  await consume();
  await expectHandled(["new 0"]);
});

scenario("a listed subscription is created although a longer name begins like it", async (sim) => {
  const { cluster, consume, produce, failOver } = await start(sim, 7);
  await (await consume({ subscription: "audit/eu" })).orders.close();
  await failOver();
  const earlier = cluster.calls("Subscribe");
  await produce({ subscriptions: [audit] });
  expect(cluster.calls("Subscribe") - earlier).toBe(1);
});

describe("if the broker hides the end of the log", () => {
  const options = { faults: [...faults, "long-log-hides-end"] } as Parameters<typeof start>[2];

  scenario("a consumer repairs its cursor after a failover", async (sim) => {
    const { consume, publish, expectHandled } = await startAfterFailover(sim, 7, options);
    await consume();
    await publish("new", 5);
    await expectHandled(texts("new", 5));
  });

  scenario.each([1, 30])("a consumer repeats none of %i messages after a restart", async (sim, count) => {
    const { cluster, consume, publish, handled, expectHandled, seeks } = await start(sim, 7, options);
    const { orders } = await consume();
    await publish("old", count);
    await sim.sleep(20_000);
    await orders.close();
    await cluster.kill(1);
    await cluster.restart(1);
    handled.length = 0;
    await consume();
    await expectHandled([]);
    expect(seeks()).toBe(0);
  });
});

describe("a starting consumer does not seek", () => {
  scenario("soon after a move", async (sim) => {
    const { cluster, consume, seeks } = await start(sim, 7);
    await (await consume()).orders.close();
    await cluster.moveTopic(topic, 2);
    await consume();
    expect(seeks()).toBe(0);
  });

  scenario.each(["is loaded", "is new", "has a backlog"])("if its subscription %s", async (sim, state) => {
    const { cluster, consume, publish, expectHandled, seeks } = await start(sim, 7);
    await (state !== "is new" && (await consume()).orders.close());
    if (state === "has a backlog") {
      await publish("waiting", 3);
      await cluster.moveTopic(topic, 2);
    }
    await sim.sleep(20_000);
    await consume();
    await expectHandled(texts("waiting", state === "has a backlog" ? 3 : 0));
    expect(seeks()).toBe(0);
  });
});

scenario.each(["producer", "consumer"])(
  "a %s does not block a local log of one message after a move",
  async (sim, first) => {
    const { cluster, danube } = await setUp(sim, { brokers: 2, faults: "0.23", storage: "local" });
    const options = { topic, subscriptions: [billing] };
    await (await danube.createProducer(options)).send("only");
    const earlier = await danube.subscribe({ topic, subscription: "billing" });
    await earlier.run(() => {}, { limit: 1 });
    await danube.close();
    await cluster.moveTopic(topic, 1 - (cluster.topics()[0]?.owner as number));
    await sim.sleep(3_000);
    const subscribe = () => sim.spawn().connect().subscribe({ topic, subscription: "billing" });
    const early = first === "consumer" ? await subscribe() : undefined;
    await (await sim.spawn().connect().createProducer(options)).send("new");
    await sim.sleep(1_000);
    expect(await (early ?? (await subscribe())).run(() => {}, { limit: 1, forMs: 5_000 })).toMatchObject({
      handled: 1,
    });
  },
);

describe("the cost of a healthy start", () => {
  const rttMs = 100;

  async function roundTripsOf(sim: Simulation, call: (danube: Danube) => Promise<unknown>): Promise<number> {
    const startedAt = sim.now();
    await call(sim.spawn({ rttMs }).connect());
    return Math.round((sim.now() - startedAt) / rttMs);
  }

  // These include the TCP handshake. The check of the cursors accounts for 0, 0, 1 and 2.
  scenario.each([
    ["a definition", 4],
    ["a definition with create: false", 5],
    ["only its dispatch", 5],
    ["no options", 7],
  ] as const)("a producer with %s sends after %i round trips", async (sim, kind, count) => {
    const { app, danube } = await setUp(sim);
    const isDefined = kind.startsWith("a definition");
    const subscriptions = isDefined ? [billing, { name: "audit/eu" }] : [billing];
    await danube.createProducer({ topic, subscriptions });
    const { producer } = app.modules.defineTopic({ topic, subscriptions, create: kind === "a definition" });
    const options = isDefined ? producer : { topic, dispatch: kind === "no options" ? undefined : producer.dispatch };
    expect(await roundTripsOf(sim, async (danube) => (await danube.createProducer(options)).send("x"))).toBe(count);
  });

  scenario.each(["ListSubscriptions", "Nack"] as const)("a broker that ignores %s fails no start", async (sim, rpc) => {
    const { cluster, danube } = await setUp(sim);
    await danube.createProducer({ topic, subscriptions: [billing] });
    cluster.fault({ rpc, delayMs: 600_000 });
    const client = sim.spawn().connect({ createTimeoutMs: 2_000 });
    const startedAt = sim.now();
    await client.createProducer({ topic });
    expect(sim.now() - startedAt).toBeLessThan(1_500);
    await client.createProducer(
      sim.spawn().modules.defineTopic({ topic, subscriptions: [billing], create: false }).producer,
    );
    expect((await client.subscribe({ topic, subscription: "billing" })).status().ready).toBe(true);
  });
});
