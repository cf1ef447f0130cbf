import { Code, createClient } from "@connectrpc/connect";
import { expect } from "vitest";
import { ProducerService } from "../../../gen/danube/danube_api_pb.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const status = (code: Code, text: string) => ({ status: code, message: expect.stringContaining(text) });

for (const brokers of [1, 3]) {
  scenario(`${brokers} broker(s) unregister the producers of a deleted topic`, async (sim) => {
    const { cluster, app, admin } = await setUp(sim, { brokers });
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const url = cluster.urls[ownerOf(cluster, topic)] as string;
    const grpc = createClient(ProducerService, app.modules.createTransport(url));
    const { producerId } = await grpc.createProducer({ topicName: topic, producerName: "p" });
    const send = () => grpc.sendMessage({ msgId: { producerId, topicName: topic } });
    await admin.topics.delete(topic);
    await expect(send()).rejects.toMatchObject(status(Code.NotFound, "does not exist"));
    await cluster.createTopic(topic);
    await expect(send()).rejects.toMatchObject(status(Code.Unavailable, "is not served by this broker"));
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
