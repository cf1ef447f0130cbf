import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// The client reopens a stream 25 s after the oldest unacknowledged message arrived. If the broker does not redeliver
// that message, its age is not reset, and the stream could be reopened several times per second. Each reopening counts
// as a delivery of all other messages.

const hang = () => new Promise<void>(() => {});
const topic = "/default/t";

async function subscribed(sim: Simulation, type: "shared" | "exclusive" = "shared") {
  const danube = sim.spawn().connect();
  return { danube, subscription: await danube.subscribe({ topic, subscription: "s", type }) };
}

const cases: [string, BrokerOptions, (sim: Simulation, cluster: SimulatedCluster) => Promise<void>][] = [
  [
    "the only message of a non-reliable topic",
    {},
    async (sim, cluster) => {
      await cluster.createTopic(topic, { dispatch: "non-reliable" });
      const { subscription } = await subscribed(sim);
      void subscription.run(hang);
      await cluster.publish(topic, "x");
    },
  ],
  [
    "a shared message that another consumer also received",
    {},
    async (sim, cluster) => {
      await cluster.createTopic(topic);
      const both = [await subscribed(sim), await subscribed(sim)];
      for (const { subscription } of both) {
        void subscription.run(hang);
      }
      for (let i = 0; i < 6; i++) {
        await cluster.publish(topic, String(i));
      }
    },
  ],
  [
    "a parked message that was lost with its broker",
    { brokers: 2, faults: ["killed-broker-loses-log"] },
    async (sim, cluster) => {
      await cluster.createTopic(topic);
      const { subscription } = await subscribed(sim, "exclusive");
      void subscription.run(
        ({ text }) => {
          if (text() === "bad") {
            throw new Error("bad");
          }
        },
        { retries: 0 },
      );
      await cluster.publish(topic, "bad");
      await sim.sleep(200);
      await cluster.kill(ownerOf(cluster, topic));
    },
  ],
];

scenario.each(cases)("does not repeatedly reopen the stream for %s", async (sim, _, options, begin) => {
  const cluster = await sim.startCluster(options);
  await begin(sim, cluster);
  await sim.sleep(35_000);
  // Two or three streams per consumer are expected.
  expect(cluster.calls("ReceiveMessages")).toBeLessThan(12);
});

scenario.slow("preserves message order when a consumer takes over during a stream renewal", async (sim) => {
  const cluster = await sim.startCluster({ generation: "0.15" });
  await cluster.createTopic(topic);
  const { danube, subscription: before } = await subscribed(sim, "exclusive");
  void before.run(hang).catch(() => {});
  await cluster.publish(topic, "0");
  const [streams, subscribes] = [cluster.calls("ReceiveMessages"), cluster.calls("Subscribe")];
  cluster.fault({ rpc: "ReceiveMessages", delayMs: 1_000 });
  await sim.eventually(() => expect(cluster.calls("ReceiveMessages")).toBe(streams + 1), 30_000);
  // Both streams are requested, and the new consumer's stream opens last.
  cluster.fault({ rpc: "Subscribe", delayMs: 300 });
  const subscribing = danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  await sim.eventually(() => expect(cluster.calls("Subscribe")).toBe(subscribes + 1), 5_000);
  cluster.fault({ rpc: "ReceiveMessages", delayMs: 1_500 });
  const after = await subscribing;
  await cluster.publish(topic, "1");
  const received: string[] = [];
  for await (const { text } of after.messages({ limit: 2, forMs: 5_000 })) {
    received.push(text());
  }
  expect(received).toEqual(["0", "1"]);
});
