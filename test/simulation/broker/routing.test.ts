import { createClient } from "@connectrpc/connect";
import { expect } from "vitest";
import { TopicLookupResponse_LookupType as LookupType } from "../../../gen/danube/danube_api_pb.ts";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { failure, subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario("finds owners and partitions by their exact names", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2 });
  await cluster.createTopic(`${topic}-eu`);
  await cluster.createTopic(`${topic}-part-time`);
  const { discovery } = connectGrpc(sim, cluster.urls[0]);
  expect(await failure(discovery.topicLookup({ topic }))).toBe(
    `NotFound: Unable to find the requested topic: ${topic}`,
  );
  expect((await discovery.topicPartitions({ topic })).partitions).toEqual([]);

  await cluster.createTopic(topic);
  await cluster.createTopic(`${topic}-part-list`);
  await cluster.moveTopic(topic, 1);
  expect(await discovery.topicLookup({ topic })).toMatchObject({
    responseType: LookupType.Redirect,
    brokerUrl: cluster.urls[1],
  });

  await cluster.createTopic("/default/jobs", { partitions: 2 });
  await cluster.createTopic("/default/jobs-part-0-dlq");
  const { partitions } = await discovery.topicPartitions({ topic: "/default/jobs" });
  expect(partitions).toEqual(["/default/jobs-part-0", "/default/jobs-part-1"]);
  await expect(cluster.createTopic("/default/jobs")).rejects.toThrow("found 2 partitions");
  await expect(cluster.createTopic(topic, { partitions: 1 })).rejects.toThrow("a non-partitioned topic");
});

scenario("while a topic is handed over, its owner rejects messages and other brokers cannot find it", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2 });
  await cluster.createTopic(topic);
  const owner = ownerOf(cluster, topic);
  const { producers } = connectGrpc(sim, cluster.urls[owner]);
  const { discovery } = connectGrpc(sim, cluster.urls[1 - owner]);
  const { producerId } = await producers.createProducer({ topicName: topic, producerName: "p" });
  await discovery.topicLookup({ topic });

  const moving = cluster.moveTopic(topic, 1 - owner);
  const calls = [producers.sendMessage({ msgId: { producerId, topicName: topic } }), discovery.topicLookup({ topic })];
  expect(await Promise.all(calls.map(failure))).toEqual([
    `Unavailable: topic ${topic} is not served by this broker any more, look it up again`,
    `NotFound: Unable to find the requested topic: ${topic}`,
  ]);
  await moving;
  expect(await discovery.topicLookup({ topic })).toMatchObject({ brokerUrl: cluster.urls[1 - owner] });
  expect(cluster.messages(topic)).toEqual([]);
});

scenario("an unloaded non-reliable topic moves without its subscriptions", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2 });
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  const owner = ownerOf(cluster, topic);
  await subscriber({ topic, over: connectGrpc(sim, cluster.urls[owner]) });
  await using admin = sim.spawn().connectAdmin();
  expect(await admin.subscriptions.list(topic)).toHaveLength(1);
  await cluster.unloadTopic(topic);
  await sim.sleep(100);
  expect(cluster.topics()).toMatchObject([{ servedBy: [1 - owner] }]);
  expect(await admin.subscriptions.list(topic)).toEqual([]);
});

scenario("a cluster rejects producers and consumers of a topic until its deletion is complete", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2, loadMs: 5_000 });
  await cluster.createTopic(topic);
  await using admin = sim.spawn().connectAdmin();
  const deletion = admin.topics.delete(topic);
  await sim.eventually(() => expect(cluster.topics()).toEqual([]), 10_000);
  const over = connectGrpc(sim, cluster.urls[0]);
  const createProducer = () => failure(over.producers.createProducer({ topicName: topic, producerName: "p" }));
  const expected = `Unavailable: topic ${topic} is being deleted, retry in a moment`;
  expect([await createProducer(), await failure(subscriber({ topic, over }))]).toEqual([expected, expected]);
  await deletion;
  await sim.sleep(5_000);
  expect(await createProducer()).toContain("The topic metadata was created");
});

scenario.each([
  [[], "end"],
  [["seek-leaves-stream-open"], "open"],
] as const)("with the faults %j, a seek leaves a stream in the state %s", async (sim, faults, expected) => {
  const cluster = await sim.startCluster({ faults });
  await cluster.createTopic(topic);
  const consumer = await subscriber({ topic, over: connectGrpc(sim, cluster.urls[0]) });
  const stream = consumer.receive();
  await cluster.publish(topic, "0");
  await stream.count(1);
  const admin = createClient(TopicAdmin, sim.spawn().modules.createTransport(cluster.adminUrl));
  await admin.seekSubscription({ topic, subscription: "s", toOffset: 0n });
  expect(await consumer.health()).toBe("CLOSE");
  expect(await Promise.race([stream.ended, sim.sleep(60_000).then(() => "open")])).toBe(expected);
});

scenario("the methods of the embedded broker accept a short topic name", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2 });
  await cluster.createTopic("orders");
  await cluster.moveTopic("orders", 1);
  await cluster.publish("orders", "0");
  const consumer = await subscriber({ topic: "orders", from: "Earliest", over: connectGrpc(sim, cluster.urls[1]) });
  await consumer.ack(...(await consumer.receive().count(1)));
  await cluster.acknowledged("orders", "s");
  expect(cluster.messages("orders")).toMatchObject([{ topic, text: "0" }]);
});
