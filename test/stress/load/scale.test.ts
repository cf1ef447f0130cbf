import process from "node:process";
import { describe, expect } from "vitest";
import type { Rpc } from "../../../src/entries/testing.ts";
import { scenario } from "../../simulation/harness/scenario.ts";
import type { Simulation } from "../../simulation/harness/simulation.ts";

// Counts the client's calls and connections on a small and a large simulated cluster. memory.test.ts compares the memory
// per topic, and `npm run bench -- scale` the cost of a send.

interface Scale {
  brokers: number;
  topics: number;
}

const scales: Scale[] = [
  { brokers: 10, topics: 100 },
  process.env["ALL_CELLS"] ? { brokers: 100, topics: 1_000 } : { brokers: 40, topics: 400 },
];

const rpcs: Rpc[] = ["TopicLookup", "TopicPartitions", "CreateProducer", "SendMessage", "HealthCheck"];

/** Starts a client with a producer on every topic, each of which has sent a message. */
async function start(sim: Simulation, scale: Scale, failoverMs = 0) {
  const cluster = await sim.startCluster({ brokers: scale.brokers, failoverMs, loadMs: 0 });
  // Equal lengths ensure that no name is a prefix of another.
  const topics = Array.from({ length: scale.topics }, (_, i) => `/default/topic-${String(i).padStart(6, "0")}`);
  await Promise.all(topics.map((topic) => cluster.createTopic(topic)));
  const { urls } = cluster;
  const seeds = [0, 1, 2].map((part) => Math.floor((part * scale.brokers) / 3));
  const app = sim.spawn({ rttMs: 10 });
  const danube = app.connect({ brokers: seeds.map((index) => urls[index] as string) });
  const producers = await Promise.all(topics.map((topic) => danube.createProducer({ topic, dispatch: "reliable" })));
  const sendOnAll = () => Promise.all(producers.map(({ send }) => send("x")));
  await sendOnAll();

  const alive = new Set(urls.keys());
  let moves = 0;

  function counts() {
    const { lookups, transports } = danube.status().counters;
    const calls = rpcs.reduce((sum, rpc) => sum + cluster.calls(rpc), 0);
    return {
      lookups,
      transports,
      calls,
      creations: cluster.calls("CreateProducer"),
      sends: cluster.calls("SendMessage"),
    };
  }
  const initial = counts();

  return {
    cluster,
    app,
    danube,
    sendOnAll,
    initial,
    /** Every twentieth broker, and one seed. */
    victims: [...alive].filter((index) => index % 20 === 1 || index === seeds[1]),
    /** Number of times that a topic has lost its broker. */
    moves: () => moves,
    /** Returns the counter increments since the start. */
    since() {
      const entries = Object.entries(counts()).map(([name, count]) => [name, count - initial[name as "calls"]]);
      return Object.fromEntries(entries) as typeof initial;
    },
    /** Moves the selected topics to the next live broker. */
    async move(isSelected: (index: number) => boolean) {
      const selected = cluster.topics().filter((_, index) => isSelected(index));
      moves += selected.length;
      const next = (owner = 0) => [...alive].find((index) => index > owner) ?? Math.min(...alive);
      await Promise.all(selected.map(({ topic, owner }) => cluster.moveTopic(topic, next(owner))));
    },
    async kill(brokers: number[]) {
      moves += cluster.topics().filter(({ owner }) => brokers.includes(owner as number)).length;
      await Promise.all(brokers.map((index) => alive.delete(index) && cluster.kill(index)));
    },
    expectOneConnectionPerLiveBroker() {
      const expected = [...alive].map((index) => urls[index]).sort();
      const connections = danube.status().connections.map(({ url }) => url);
      expect(connections.sort()).toEqual(expected);
      expect(app.link.connections.size).toBe(alive.size);
    },
  };
}

describe.each(scales)("$topics topics on $brokers brokers", (scale) => {
  const { brokers, topics } = scale;

  scenario("uses one lookup per topic and one transport per broker", async (sim) => {
    const { cluster, app, danube, initial, expectOneConnectionPerLiveBroker } = await start(sim, scale);
    expect(initial).toMatchObject({ lookups: topics, transports: brokers, creations: topics, sends: topics });
    expect(cluster.calls("TopicPartitions")).toBe(topics);
    // Each lookup queries a seed and the owner that it returns. Each broker's protocol version is probed once.
    expect(initial.calls - topics).toBeLessThanOrEqual(4 * topics + brokers);
    expectOneConnectionPerLiveBroker();
    // A producer lists the subscriptions beside its first send.
    await sim.sleep(100);
    // Each connection has two timers until the attempt timeout. The client has three, including one for stalls.
    expect(app.handles().timers).toBeLessThanOrEqual(3 + 2 * brokers);
    await sim.sleep(11_000);
    expect(app.handles().timers).toBeLessThanOrEqual(2);
    await danube.close();
    await sim.sleep(0);
    expect(app.handles().open).toBe(0);
  });

  scenario("repeats the lookup only for topics that moved", async (sim) => {
    const { move, sendOnAll, since } = await start(sim, scale);
    await move((index) => index % 10 === 0);
    await sendOnAll();
    const moved = topics / 10;
    expect(since()).toMatchObject({ lookups: moved, transports: 0, creations: moved, sends: topics + moved });
  });

  scenario("releases the transport of a broker that crashes during sends", async (sim) => {
    const { victims, kill, moves, sendOnAll, since, expectOneConnectionPerLiveBroker } = await start(sim, scale);
    await Promise.all([sendOnAll(), kill(victims)]);
    expect(moves()).toBeGreaterThanOrEqual(topics / 20);
    expect(since()).toMatchObject({ lookups: moves(), creations: moves() });
    expectOneConnectionPerLiveBroker();
  });

  scenario("limits lookup traffic while topics have no owner", async (sim) => {
    const { victims, kill, moves, sendOnAll, since, expectOneConnectionPerLiveBroker } = await start(
      sim,
      scale,
      36_000,
    );
    await kill(victims);
    const sends = sendOnAll();
    await sim.sleep(35_000);
    const { lookups, calls } = since();
    // The backoff levels off at 1 to 2 s.
    expect(lookups / moves()).toBeLessThan(45);
    // Besides the sends and the attempts to reach the dead broker: the seed that redirects to it, the other two seeds,
    // and TopicPartitions.
    expect((calls - topics) / lookups).toBeLessThanOrEqual(4);
    await sends;
    expectOneConnectionPerLiveBroker();
  });

  scenario("performs at most one lookup per topic move", async (sim) => {
    const { move, kill, moves, sendOnAll, since } = await start(sim, scale);
    for (let round = 0; round < 5; round++) {
      await Promise.all([sendOnAll(), move((index) => index % 7 === round).then(() => kill([2 * round]))]);
    }
    expect(moves()).toBeGreaterThan((5 * topics) / 8);
    expect(since().lookups).toBeLessThanOrEqual(moves());
    // Some topics moved twice between sends.
    expect(since().lookups).toBeGreaterThan(moves() / 2);
  });
});
