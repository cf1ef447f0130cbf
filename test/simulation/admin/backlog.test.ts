import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { rejection } from "../../support/outcomes.ts";
import { type Fixture, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const unknown = { backlog: undefined, estimate: undefined };

interface Context extends Fixture {
  publish(count: number, name?: string): Promise<void>;
  /** Handles a number of messages, and disconnects. */
  consume(count: number): Promise<void>;
}

/** Creates a reliable topic with the subscription `billing`. */
async function start(sim: Simulation, options: BrokerOptions = {}, partitions?: number): Promise<Context> {
  const fixture = await setUp(sim, options);
  const { cluster, danube } = fixture;
  await danube.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }] });
  return {
    ...fixture,
    async publish(count, name = topic) {
      await Promise.all(Array.from({ length: count }, () => cluster.publish(name, "order")));
    },
    async consume(limit) {
      const consumer = await danube.subscribe({ topic, subscription: "billing" });
      await consumer.run(() => {}, { limit });
      await consumer.close();
      await sim.sleep(100);
    },
  };
}

scenario.each([1, 3])("%i brokers give the exact backlog", async (sim, brokers) => {
  const { admin, publish, consume } = await start(sim, { brokers });
  const entry = (backlog: number) => [{ topic, subscription: "billing", backlog, estimate: backlog }];
  await publish(30);
  expect(await admin.subscriptions.backlog(topic)).toEqual(entry(30));
  await consume(30);
  expect(await admin.subscriptions.backlog(topic)).toEqual(entry(0));
  await publish(7);
  expect(await admin.subscriptions.backlog(topic)).toEqual(entry(7));
});

scenario("reads each partition from its owner, also after a move", async (sim) => {
  const { cluster, admin, publish, consume } = await start(sim, { brokers: 2 }, 2);
  const [first, second] = [`${topic}-part-0`, `${topic}-part-1`];
  await publish(40, first);
  await publish(40, second);
  await consume(80);
  await publish(3, first);
  await publish(7, second);
  const expected = [
    { topic: first, backlog: 3 },
    { topic: second, backlog: 7 },
  ];
  const owners = [ownerOf(cluster, first), ownerOf(cluster, second)] as const;
  expect(owners[0]).not.toBe(owners[1]);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject(expected);
  await cluster.moveTopic(first, owners[1]);
  await cluster.moveTopic(second, owners[0]);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject(expected);
  expect(await admin.subscriptions.backlog(second)).toMatchObject(expected.slice(1));
});

scenario("a topic without an owner is not queried", async (sim) => {
  const { cluster, admin } = await start(sim, { brokers: 2 });
  await admin.brokers.unload(String(1 - ownerOf(cluster, topic)));
  await cluster.unloadTopic(topic);
  expect(await rejection(admin.subscriptions.backlog(topic))).toMatchObject({ code: "UNAVAILABLE", retryable: true });
});

scenario("a non-reliable topic has no figures", async (sim) => {
  const { admin, danube } = await setUp(sim);
  await danube.subscribe({ topic, subscription: "live", create: { dispatch: "non-reliable" } });
  expect(await admin.subscriptions.backlog(topic)).toEqual([{ topic, subscription: "live", ...unknown }]);
});

scenario("a partition that lacks the subscription has no figures", async (sim) => {
  const { admin, publish } = await start(sim, {}, 2);
  await admin.subscriptions.unsubscribe(`${topic}-part-0`, "billing");
  await publish(5, `${topic}-part-1`);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([unknown, { backlog: 5 }]);
});

scenario("a listed name without a policy or a cursor has only an estimate", async (sim) => {
  const { admin, danube, publish } = await start(sim);
  await publish(100);
  await admin.subscriptions.seek(topic, "late", 96);
  await danube.createProducer({ topic, subscriptions: [{ name: "team/new" }] });
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([
    { subscription: "billing", backlog: 100 },
    { subscription: "late", backlog: 4 },
    { subscription: "team", backlog: undefined, estimate: 100 },
  ]);
});

scenario("rejects a missing topic", async (sim) => {
  const { admin } = await setUp(sim);
  expect(await rejection(admin.subscriptions.backlog(topic))).toMatchObject({ code: "TOPIC_NOT_FOUND" });
});
