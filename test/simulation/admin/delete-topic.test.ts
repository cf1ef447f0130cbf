import { Code, createClient } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const bug = "deleted-topic-keeps-cursors";

/** Starts a cluster with a topic whose subscription `billing` has consumed six messages. */
async function start(sim: Simulation, options: BrokerOptions = {}, layout: NewTopicOptions = {}) {
  const fixture = await setUp(sim, { generation: "0.15", brokers: 3, faults: [bug], ...options });
  const { cluster, danube, app } = fixture;

  /** Publishes `count` messages, and returns the number that arrive. */
  async function consume(count: number, subscription = "billing", beforeClose?: () => unknown): Promise<number> {
    const consumer = await danube.subscribe({ topic, subscription });
    let received = 0;
    void consumer.run(() => received++);
    await sim.sleep(100);
    for (let i = 0; i < count; i++) {
      await cluster.publish(topic, "order");
    }
    await sim.sleep(1_000);
    await beforeClose?.();
    await consumer.close();
    return received;
  }

  const create = () => cluster.createTopic(topic, { dispatch: "reliable", ...layout });
  const grpc = createClient(TopicAdmin, app.modules.createTransport(cluster.adminUrl));
  await create();
  expect(await consume(6)).toBe(6);
  return { ...fixture, create, consume, deleteWithOtherTool: () => grpc.deleteTopic({ name: topic }) };
}

describe(bug, () => {
  scenario("a recreated topic skips messages up to the old cursor", async (sim) => {
    const { cluster, admin, create, consume, deleteWithOtherTool } = await start(sim);
    await consume(0, "idle");
    await deleteWithOtherTool();
    await create();
    expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
    expect(await consume(8)).toBe(2);
    expect(cluster.losses.map(({ cause, messages }) => [cause, messages().length])).toEqual([[bug, 6]]);
  });

  for (const [title, options] of [
    ["a standalone broker keeps no cursors", { brokers: undefined }],
    ["a version in the faults option does not enable the bug", { faults: "0.15.1" }],
  ] as const) {
    scenario(title, async (sim) => {
      const { create, consume, deleteWithOtherTool } = await start(sim, options);
      await deleteWithOtherTool();
      await create();
      expect(await consume(8)).toBe(8);
    });
  }
});

describe("admin.topics.delete", () => {
  for (const generation of ["0.15", "0.23"] as const) {
    for (const partitions of [undefined, 3]) {
      scenario(`leaves no cursors on ${generation} with ${partitions ?? "no"} partitions`, async (sim) => {
        const { admin, create, consume } = await start(sim, { generation }, { partitions });
        expect(await admin.topics.delete(topic)).toBe(true);
        await create();
        expect(await consume(6)).toBe(6);
      });
    }
  }

  scenario("deletes a topic with a connected consumer, and leaves only that cursor", async (sim) => {
    const { admin, create, consume } = await start(sim);
    await consume(2, "audit", () => admin.topics.delete(topic));
    await create();
    expect(await admin.subscriptions.list(topic)).toEqual(["audit"]);
  });

  for (const rpc of ["ListSubscriptions", "ListBrokers", "Unsubscribe"] as const) {
    for (const fault of [{ code: Code.PermissionDenied }, { delayMs: 60_000 }]) {
      scenario(`succeeds if ${rpc} ${fault.code ? "is denied" : "hangs"}`, async (sim) => {
        const { cluster, admin } = await start(sim, {}, { partitions: 3 });
        await admin.topics.describe(topic);
        cluster.fault({ rpc, times: 100, ...fault });
        const startedAt = sim.now();
        expect(await admin.topics.delete(topic)).toBe(true);
        expect(sim.now() - startedAt).toBeLessThan(fault.code ? 500 : 3_800);
        expect(cluster.topics()).toEqual([]);
      });
    }
  }

  scenario("cancels a late Unsubscribe, so that the next topic keeps its subscription", async (sim) => {
    const { cluster, admin, create, consume } = await start(sim, { faults: [] });
    cluster.fault({ rpc: "Unsubscribe", broker: ownerOf(cluster, topic), delayMs: 8_000 });
    await admin.topics.delete(topic);
    await create();
    await consume(1);
    await sim.sleep(10_000);
    expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
  });

  scenario("lists the removed subscriptions if the deletion fails", async (sim) => {
    const { cluster, admin, danube, consume } = await start(sim, {}, { partitions: 3 });
    await consume(0, "audit");
    await danube.subscribe({ topic, subscription: "connected" });
    cluster.fault({ rpc: "DeleteTopic", code: Code.Internal });
    await expect(admin.topics.delete(topic)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      retryable: true,
      message: expect.stringContaining("already removed, with their backlog: audit, billing;"),
    });
  });

  scenario("keeps the subscriptions if it rejects a single partition or a name conflict", async (sim) => {
    const { cluster, admin } = await start(sim, {}, { partitions: 3 });
    await expect(admin.topics.delete(`${topic}-part-0`)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await cluster.createTopic(`${topic}2`, { partitions: 2 });
    await expect(admin.topics.delete(topic)).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
    expect(cluster.calls("Unsubscribe")).toBe(0);
  });

  scenario("does not unsubscribe if a partition has no owner", async (sim) => {
    const { cluster, admin } = await start(sim, {}, { partitions: 2 });
    await cluster.createTopic(`${topic}-part-2`, { dispatch: "non-reliable" });
    await cluster.unloadTopic(`${topic}-part-2`);
    await admin.topics.delete(topic);
    expect(cluster.calls("Unsubscribe")).toBe(0);
  });

  for (const [title, options, layout] of [
    ["a standalone broker", { brokers: undefined }, {}],
    ["a non-reliable topic", {}, { dispatch: "non-reliable" }],
  ] as const) {
    scenario(`does not unsubscribe on ${title}`, async (sim) => {
      const { cluster, admin } = await start(sim, options, layout);
      expect(await admin.topics.delete(topic)).toBe(true);
      expect(cluster.calls("Unsubscribe")).toBe(0);
    });
  }
});
