import { createClient } from "@connectrpc/connect";
import { expect } from "vitest";
import type { StreamMessage } from "../../../gen/danube/danube_api_pb.ts";
import { SubscriptionPoisonPolicy as Poison, TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { numbered, subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Windows and failure policies apply to a running subscription.

const topic = "/default/orders";

async function start(sim: Simulation) {
  const cluster = await sim.startCluster({ faults: "0.23" });
  await cluster.createTopic(topic);
  const admin = createClient(TopicAdmin, sim.spawn().modules.createTransport(cluster.adminUrl));
  return {
    admin,
    publish: (...texts: string[]) => Promise.all(texts.map((text) => cluster.publish(topic, text))),
    subscribe: (subscription = "s") => subscriber({ topic, subscription, over: connectGrpc(sim, cluster.urls[0]) }),
    setWindow: (maxUnackedMessages: number) =>
      admin.setSubscriptionDispatchConfig({ topic, subscription: "s", dispatchConfig: { maxUnackedMessages } }),
    setPolicy: (maxRedeliveryCount: number, poisonPolicy: Poison, maxRedeliveryDelayMs = 60_000n) =>
      admin.setSubscriptionFailurePolicy({
        topic,
        subscription: "s",
        failurePolicy: { maxRedeliveryCount, poisonPolicy, maxRedeliveryDelayMs, ackTimeoutMs: 30_000n },
      }),
  };
}

scenario("a window applies to one subscription, before and after its first consumer", async (sim) => {
  const { admin, publish, subscribe, setWindow } = await start(sim);
  await setWindow(2);
  expect((await admin.listSubscriptions({ name: topic })).subscriptions).toEqual([]);
  const consumer = await subscribe();
  const streams = [consumer.receive(), (await subscribe("other")).receive()] as const;
  const counts = () => sim.sleep(1_000).then(() => streams.map(({ messages }) => messages.length));
  await publish(...numbered(30));
  expect(await counts()).toEqual([2, 10]);
  await setWindow(15);
  expect(await counts()).toEqual([15, 10]);
  await setWindow(1);
  await consumer.ack(...streams[0].messages);
  expect(await counts()).toEqual([16, 10]);
});

scenario("a higher limit revives a blocked subscription", async (sim) => {
  const { publish, subscribe, setPolicy } = await start(sim);
  await setPolicy(0, Poison.Block);
  const consumer = await subscribe();
  const stream = consumer.receive();
  await publish("failed");
  await consumer.nack((await stream.count(1))[0] as StreamMessage);
  await publish("next");
  await sim.sleep(1_000);
  expect(stream.texts()).toEqual(["failed"]);
  await setPolicy(1, Poison.Block);
  await sim.sleep(100);
  expect(stream.texts()).toEqual(["failed", "failed", "next"]);
});

scenario.each([
  ["a lower limit drops", 0, 70_000, ["failed"]],
  ["a shorter maximum delay redelivers", 5, 2_000, ["failed", "failed"]],
] as const)("%s a message that is waiting for its redelivery", async (sim, _, limit, waitMs, expected) => {
  const { publish, subscribe, setPolicy } = await start(sim);
  const consumer = await subscribe();
  const stream = consumer.receive();
  await publish("failed");
  await consumer.nack((await stream.count(1))[0] as StreamMessage, 60_000);
  await setPolicy(limit, Poison.Drop, 1_000n);
  await sim.sleep(waitMs);
  expect(stream.texts()).toEqual(expected);
});
