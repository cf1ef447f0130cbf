import { Code, createClient } from "@connectrpc/connect";
import { expect } from "vitest";
import { ProducerService } from "../../../gen/danube/danube_api_pb.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const status = (code: Code, text: string) => ({ status: code, message: expect.stringContaining(text) });
const unknownProducer = status(Code.NotFound, "does not exist");

for (const { title, brokers, deleted, recreated } of [
  { title: "a cluster unregisters", brokers: 3, deleted: unknownProducer, recreated: unknownProducer },
  {
    title: "a standalone broker keeps",
    deleted: status(Code.PermissionDenied, "not found in registry"),
    recreated: status(Code.PermissionDenied, "not attached"),
  },
]) {
  scenario(`${title} the producers of a deleted topic`, async (sim) => {
    const { cluster, app, admin } = await setUp(sim, { generation: "0.15", brokers });
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const url = cluster.urls[ownerOf(cluster, topic)] as string;
    const grpc = createClient(ProducerService, app.modules.createTransport(url));
    const { producerId } = await grpc.createProducer({ topicName: topic, producerName: "p" });
    const send = () => grpc.sendMessage({ msgId: { producerId, topicName: topic } });
    await admin.topics.delete(topic);
    await expect(send()).rejects.toMatchObject(deleted);
    await cluster.createTopic(topic);
    await expect(send()).rejects.toMatchObject(recreated);
  });
}

scenario("a cluster deletes one partition after another", async (sim) => {
  const { cluster, admin } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic, { partitions: 3 });
  const deletion = admin.topics.delete(topic);
  for (const remaining of [2, 1, 0]) {
    await sim.until(() => cluster.topics().length === remaining);
  }
  expect(await deletion).toBe(true);
});
