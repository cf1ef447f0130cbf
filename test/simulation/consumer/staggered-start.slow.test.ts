import { describe, expect } from "vitest";
import type { Danube, ProducerOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import { crossProduct, pairwise } from "../../support/tables.ts";
import { replaceWithEmpty, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// The producer and the consumer of the README, in separate processes. A change in the timing of one can mislead the other.

const topic = "/default/orders";
const layout = { dispatch: "reliable", partitions: 3 } as const;
const clusterOptions = { brokers: 3, faults: "0.23" } as const;
const loads = { trickle: { count: 20, pauseMs: 100 }, burst: { count: 400, pauseMs: 0 } };
const timings = {
  lateMs: Array.from({ length: 11 }, (_, step) => 20 * step * step),
  load: ["trickle", "burst"],
} as const;
const sweep = crossProduct(timings);

async function startProducer(sim: Simulation, options: Partial<ProducerOptions> = layout) {
  const danube = sim.spawn({ rttMs: 2 }).connect();
  const { send } = await danube.createProducer({ topic, ...options, subscriptions: [{ name: "billing" }] });
  return async ({ count, pauseMs }: typeof loads.burst) => {
    for (let i = 0; i < count; i++) {
      await send(String(i), { key: "customer-7" });
      await sim.sleep(pauseMs);
    }
  };
}

async function startConsumer(danube: Danube, create: SubscribeOptions["create"]): Promise<Set<string>> {
  const received = new Set<string>();
  void (await danube.subscribe({ topic, subscription: "billing", create })).run(({ text }) => received.add(text()));
  return received;
}

describe("on a new topic", () => {
  scenario.each(sweep)("a producer that starts second loses nothing: %j", async (sim, { lateMs, load }) => {
    const { app, danube } = await setUp(sim, clusterOptions);
    const consuming = startConsumer(danube, layout);
    await sim.sleep(lateMs);
    await (await startProducer(sim))(loads[load]);
    await sim.sleep(5_000);
    expect((await consuming).size).toBe(loads[load].count);
    expect(app.warnings()).toEqual([]);
  });

  scenario.each(sweep)("a consumer that starts second loses nothing: %j", async (sim, { lateMs, load }) => {
    const { danube } = await setUp(sim, clusterOptions);
    const publishing = startProducer(sim).then((publish) => publish(loads[load]));
    await sim.sleep(lateMs);
    const received = await startConsumer(danube, layout);
    await publishing;
    await sim.sleep(5_000);
    expect(received.size).toBe(loads[load].count);
  });
});

describe("after a broker returns empty", () => {
  const rows = pairwise({ ...timings, layoutFrom: ["both", "producer", "consumer"] });

  scenario.each(rows)("the topic gets its layout back: %j", async (sim, { lateMs, load, layoutFrom }) => {
    const { cluster, danube } = await setUp(sim);
    const publish = await startProducer(sim, layoutFrom === "consumer" ? {} : layout);
    const received = await startConsumer(danube, layoutFrom === "producer" ? { dispatch: "non-reliable" } : layout);
    await publish(loads.trickle);
    const layoutIn = ({ topics }: typeof cluster) =>
      topics()
        .map((state) => `${state.topic} ${state.dispatch}`)
        .sort();
    const before = layoutIn(cluster);

    const empty = await replaceWithEmpty(sim, cluster);
    received.clear();
    await sim.until(() => empty.calls("TopicPartitions") > 0);
    await sim.sleep(lateMs);
    await publish(loads[load]);
    await sim.sleep(5_000);
    expect(layoutIn(empty)).toEqual(before);
    expect(received.size).toBe(loads[load].count);
  });
});
