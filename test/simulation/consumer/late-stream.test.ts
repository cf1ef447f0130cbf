import { expect } from "vitest";
import { shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// The broker processes the first ReceiveMessages after the client has abandoned it and opened another stream. The
// broker would end the new stream in favor of the abandoned one, leaving the consumer on standby forever.
scenario("stays attached when an abandoned ReceiveMessages call reaches the broker late", async (sim) => {
  const cluster = await sim.startCluster();
  const topic = "/default/late-stream";
  await cluster.createTopic(topic);
  const danube = sim.spawn().connect({ attemptTimeoutMs: 100 });
  cluster.fault({ rpc: "ReceiveMessages", delayMs: 400 });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  expect(cluster.calls("ReceiveMessages")).toBeGreaterThan(1);
  await sim.sleep(500);
  expect(subscription.status().partitions).toMatchObject([{ state: "attached" }]);
  await cluster.publish(topic, "here");
  for await (const message of subscription.messages({ limit: 1, forMs: 5_000 })) {
    expect(message.text()).toBe("here");
  }
  expect(subscription.status().handled).toBe(1);
});

scenario("a consumer reclaims its stream if another client uses the same generated name", async (sim) => {
  const cluster = await sim.startCluster();
  const topic = "/default/taken-stream";
  await cluster.createTopic(topic);
  const danube = sim.spawn().connect();
  const otherClient = sim.spawn().connect();
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  const { name } = subscription;
  const intruder = await otherClient.subscribe({ topic, subscription: "s", name });
  await sim.eventually(() => expect(intruder.status().partitions).toMatchObject([{ state: "standby" }]), shortWaitMs);
  expect(subscription.status().partitions).toMatchObject([{ state: "attached" }]);
  await cluster.publish(topic, "here");
  for await (const message of subscription.messages({ limit: 1, forMs: 5_000 })) {
    expect(message.text()).toBe("here");
  }
  expect(subscription.status().handled).toBe(1);
});
