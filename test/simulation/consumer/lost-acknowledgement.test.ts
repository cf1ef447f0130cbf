import { expect } from "vitest";
import { ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// If the acknowledgement were retried against the dead broker for 30 s, close() would wait until its timeout, although
// the new owner has already redelivered the message.
scenario("close() does not wait for an ack that was sent to a dead broker", async (sim) => {
  // The failover must end while the acknowledgement is still being retried.
  const cluster = await sim.startCluster({ brokers: 2, failoverMs: 1_000 });
  const topic = "/default/lost-acknowledgement";
  await cluster.createTopic(topic);
  const danube = sim.spawn().connect();
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  cluster.fault({ rpc: "Ack", delayMs: 60_000 });
  await cluster.publish(topic, "0");
  for await (const _ of subscription.messages({ limit: 1 }));
  await sim.until(() => cluster.calls("Ack") > 0);
  await cluster.kill(ownerOf(cluster, topic));
  await cluster.acknowledged(topic, "s");
  const from = sim.now();
  await danube.close();
  expect(sim.now() - from).toBeLessThan(10_000);
});
