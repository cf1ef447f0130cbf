import { expect } from "vitest";
import { connectGrpc, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// Another client with the same consumer name completes only part of subscribing, as when it crashes or its call arrives
// late.

const subscription = "s";

scenario("reattaches after another client subscribes without opening a stream", async (sim) => {
  const cluster = await sim.startCluster();
  const topicName = "/default/followed-up";
  await cluster.createTopic(topicName);
  const danube = sim.spawn().connect();
  const orders = await danube.subscribe({ topic: topicName, subscription, name: "n", type: "exclusive" });
  const other = connectGrpc(sim, cluster.urls[0]);
  await other.consumers.subscribe({ topicName, subscription, consumerName: "n" });
  other.cut();
  await cluster.publish(topicName, "here");
  for await (const message of orders.messages({ limit: 1, forMs: 25_000 })) {
    expect(message.text()).toBe("here");
  }
  await sim.eventually(() => expect(orders.status()).toMatchObject({ ready: true, handled: 1 }), shortWaitMs);
});

scenario.slow("a standby consumer does not take messages from the active one", async (sim) => {
  const cluster = await sim.startCluster();
  const topic = "/default/left-to";
  await cluster.createTopic(topic);
  const received: string[][] = [[], []];
  const clients = [0, 1].map(() => sim.spawn().connect());
  for (const [i, danube] of clients.entries()) {
    const orders = await danube.subscribe({ topic, subscription, type: "exclusive" });
    void orders.run(({ text }) => received[i]?.push(text()));
  }
  const texts = Array.from({ length: 150 }, (_, i) => String(i));
  for (const text of texts) {
    await cluster.publish(topic, text);
    await sim.sleep(100);
  }
  await sim.eventually(() => expect(received[1]).toEqual(texts), 5_000);
  expect(received[0]).toEqual([]);
  expect(clients.map((danube) => danube.status().subscriptions[0]?.partitions[0]?.state)).toEqual([
    "standby",
    "attached",
  ]);
  await Promise.all(clients.map((danube) => danube.close()));
});

scenario("immediately recovers messages that were sent to another stream", async (sim) => {
  const cluster = await sim.startCluster();
  const topicName = "/default/meanwhile";
  await cluster.createTopic(topicName);
  const other = connectGrpc(sim, cluster.urls[0]);
  const { consumerId } = await other.consumers.subscribe({ topicName, subscription, consumerName: "n" });
  const app = sim.spawn();
  const danube = app.connect();
  const orders = await danube.subscribe({ topic: topicName, subscription, name: "n", type: "exclusive" });
  for (const text of ["0", "1", "2"]) {
    await cluster.publish(topicName, text);
  }
  await sim.eventually(() => expect(orders.status().partitions[0]?.unacknowledged).toBe(3), shortWaitMs);
  const streams = cluster.calls("ReceiveMessages");
  cluster.fault({ rpc: "ReceiveMessages", delayMs: 500 });
  app.link.reset();
  // The client has resubscribed and is waiting for its stream.
  await sim.eventually(() => expect(cluster.calls("ReceiveMessages")).toBe(streams + 1), shortWaitMs);
  const payloads: string[] = [];
  for await (const { payload } of other.consumers.receiveMessages({ consumerId })) {
    payloads.push(new TextDecoder().decode(payload));
  }
  expect(payloads).toEqual(["0", "1", "2"]);
  await cluster.publish(topicName, "3");
  const received: string[] = [];
  for await (const { text } of orders.messages({ limit: 4, forMs: 10_000 })) {
    received.push(text());
  }
  expect(received).toEqual(["0", "1", "2", "3"]);
  await sim.eventually(
    () => expect(orders.status().partitions).toMatchObject([{ state: "attached", unacknowledged: 0 }]),
    shortWaitMs,
  );
});
