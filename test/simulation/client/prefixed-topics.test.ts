import { createClient } from "@connectrpc/connect";
import { expect } from "vitest";
import { Discovery } from "../../../gen/danube/danube_api_pb.ts";
import type { DanubeError } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// Brokers find a topic's owner by name prefix, so a lookup can return the owner of another topic.

const names = ["/default/orders", "/default/orders-eu", "/default/orders-eu-north", "/default/orders-us"];
const servedBy = (cluster: SimulatedCluster, topic: string) =>
  cluster.topics().find((state) => state.topic === topic)?.servedBy;

/** Starts a cluster with these topics. `shift` shifts their assignment to brokers. */
async function withNames(sim: Simulation, shift: number, options: BrokerOptions = {}): Promise<SimulatedCluster> {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, ...options });
  const danube = sim.spawn().connect();
  for (const topic of [...Array.from({ length: shift }, (_, i) => `/default/shift${i}`), ...names]) {
    await danube.createProducer({ topic, dispatch: "reliable" });
  }
  return cluster;
}

for (const shift of [0, 1, 2]) {
  scenario.slow(`keeps one owner per topic regardless of seed order (topic placement ${shift})`, async (sim) => {
    const cluster = await withNames(sim, shift);
    for (const i of [0, 1, 2]) {
      const danube = sim.spawn().connect({ brokers: [...cluster.urls.slice(i), ...cluster.urls.slice(0, i)] });
      for (const topic of names) {
        const { send } = await danube.createProducer({ topic, name: `from seed ${i}` });
        await send(`from seed ${i}`);
      }
    }
    for (const topic of names) {
      expect(servedBy(cluster, topic)).toHaveLength(1);
      expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["from seed 0", "from seed 1", "from seed 2"]);
    }
  });

  scenario.slow(`finds the topic's owner or warns with AMBIGUOUS_OWNER (topic placement ${shift})`, async (sim) => {
    const cluster = await withNames(sim, shift);
    for (const seed of cluster.urls) {
      const app = sim.spawn();
      const danube = app.connect({ brokers: seed });
      for (const topic of names) {
        const result = await danube
          .createProducer({ topic, name: `by ${seed}` })
          .catch((reason: DanubeError) => reason);
        if (result instanceof Error) {
          expect(result.message).toContain('list all brokers in "brokers"');
          expect(app.warnings("AMBIGUOUS_OWNER")).not.toEqual([]);
        } else {
          await result.send(seed);
        }
        expect(servedBy(cluster, topic)).toHaveLength(1);
      }
    }
  });
}

scenario.slow("finds a topic's owner from a single seed if the other brokers are discoverable", async (sim) => {
  const cluster = await withNames(sim, 1);
  const all = sim.spawn().connect();
  await Promise.all(Array.from({ length: 6 }, (_, i) => all.createProducer({ topic: `/default/beside${i}` })));
  for (const seed of cluster.urls) {
    const danube = sim.spawn().connect({ brokers: seed });
    for (const topic of names) {
      await (await danube.createProducer({ topic, name: `by ${seed}` })).send(seed);
    }
  }
  for (const topic of names) {
    expect(servedBy(cluster, topic)).toHaveLength(1);
    expect(cluster.messages(topic).map(({ text }) => text)).toEqual(cluster.urls);
  }
});

scenario.slow("finds the topic's owner behind a load-balancing proxy", async (sim) => {
  const cluster = await withNames(sim, 1, { proxy: true });
  for (let i = 0; i < 5; i++) {
    const danube = sim.spawn().connect();
    for (const topic of names) {
      await (await danube.createProducer({ topic, name: `client ${i}` })).send(`${i}`);
    }
  }
  for (const topic of names) {
    expect(servedBy(cluster, topic)).toHaveLength(1);
    expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["0", "1", "2", "3", "4"]);
  }
});

scenario("keeps a single owner when a producer is created for a moved topic", async (sim) => {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3 });
  const danube = sim.spawn().connect();
  await danube.createProducer({ topic: "/default/first" });
  const short = await danube.createProducer({ topic: "/default/orders", dispatch: "reliable" });
  await short.send("1");
  // The previous owner keeps a topic with the same prefix, so its lookups still claim the shorter name.
  const before = ownerOf(cluster, "/default/orders");
  await danube.createProducer({ topic: "/default/orders-eu", dispatch: "reliable" });
  await cluster.moveTopic("/default/orders-eu", before);
  await cluster.moveTopic("/default/orders", 2);
  // The client trusts an owner that was confirmed within the last second.
  await sim.sleep(1_100);
  const late = await danube.createProducer({ topic: "/default/orders", name: "late" });
  await late.send("2");
  await short.send("3");
  expect(servedBy(cluster, "/default/orders")).toEqual([2]);
  expect(cluster.messages("/default/orders").map(({ text }) => text)).toEqual(["1", "2", "3"]);
});

scenario.slow("the embedded broker returns the wrong owner for some topic names that share a prefix", async (sim) => {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3 });
  const danube = sim.spawn().connect();
  // Topics are assigned round-robin, so the short name and the longer names end up on different brokers.
  await danube.createProducer({ topic: "/default/first" });
  const names = ["/default/a", "/default/a-1", "/default/a-2", "/default/a-3", "/default/a-4", "/default/a-5"];
  for (const topic of names) {
    await danube.createProducer({ topic });
  }
  const owners = new Map(danube.status().owners.map(({ topic, url }) => [topic, url]));
  let mistaken = 0;
  for (const url of cluster.urls) {
    const discovery = createClient(Discovery, sim.spawn().modules.createTransport(url));
    for (const topic of names) {
      const { connectUrl } = await discovery.topicLookup({ topic });
      mistaken += connectUrl === owners.get(topic) ? 0 : 1;
    }
  }
  expect(mistaken).toBeGreaterThan(0);
});
