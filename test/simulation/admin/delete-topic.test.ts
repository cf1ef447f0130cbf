import { Code, createClient } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

/** Starts a cluster with a topic whose subscription `billing` has consumed six messages. */
async function start(sim: Simulation, options: BrokerOptions = {}, layout: NewTopicOptions = {}) {
  const fixture = await setUp(sim, { brokers: 3, faults: "0.23", ...options });
  const { cluster, danube, app } = fixture;

  /** Publishes `count` messages, and returns the number that arrive. */
  async function consume(count: number): Promise<number> {
    const consumer = await danube.subscribe({ topic, subscription: "billing" });
    let received = 0;
    void consumer.run(() => received++);
    await sim.sleep(100);
    for (let i = 0; i < count; i++) {
      await cluster.publish(topic, "order");
    }
    await sim.sleep(1_000);
    await consumer.close();
    return received;
  }

  const create = () => cluster.createTopic(topic, { dispatch: "reliable", ...layout });
  const grpc = createClient(TopicAdmin, app.modules.createTransport(cluster.adminUrl));
  await create();
  expect(await consume(6)).toBe(6);
  return { ...fixture, create, consume, deleteWithOtherTool: () => grpc.deleteTopic({ name: topic }) };
}

describe("admin.topics.delete", () => {
  scenario.each([undefined, 3])("frees the name of a topic with %s partitions", async (sim, partitions) => {
    const { admin, consume } = await start(sim, { loadMs: 2_000 }, { partitions });
    expect(await admin.topics.delete(topic)).toBe(true);
    expect(await admin.topics.create(topic, { dispatch: "reliable", partitions })).toBe(true);
    expect(await consume(6)).toBe(6);
  });

  scenario("keeps the subscriptions if the deletion fails", async (sim) => {
    const { cluster, admin } = await start(sim, {}, { partitions: 3 });
    cluster.fault({ rpc: "DeleteTopic", code: Code.Internal });
    await expect(admin.topics.delete(topic)).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
    expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
  });

  scenario("a second call deletes the dead-letter topics that the first has left", async (sim) => {
    const { cluster, admin, deleteWithOtherTool } = await start(sim, {}, { partitions: 2 });
    await cluster.createTopic(`${topic}-part-0-dlq`);
    await deleteWithOtherTool();
    expect(await admin.topics.delete(topic)).toBe(true);
    expect(cluster.topics()).toEqual([]);
  });

  scenario("succeeds although a producer recreates the topic at once", async (sim) => {
    const { cluster, admin, create } = await start(sim, { brokers: 1 });
    cluster.fault({ rpc: "ListNamespaceTopics", delayMs: 1_000, times: 2 });
    const deletion = admin.topics.delete(topic);
    await sim.sleep(1_500);
    await create();
    expect(await deletion).toBe(true);
    expect(cluster.calls("DeleteTopic")).toBe(1);
  });
});
