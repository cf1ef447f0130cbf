import { describe, expect } from "vitest";
import type { Admin } from "../../../src/entries/admin.ts";
import { Internal } from "../../../src/wire/code.ts";
import { connectGrpc, denied, type Fixture, failure, ownerOf, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// On Danube 0.15.1, unloading a subscription whose queue is full leaves topics without an owner.

const topic = "/default/orders";
const partition = `${topic}-part-1`;
const idleTopic = "/default/users";
const names = [`${topic}-part-0`, partition, idleTopic];
const always = Number.POSITIVE_INFINITY;
const refusal = {
  ...failure("UNAVAILABLE", /^cannot unload \/default\/orders-part-1: a subscription is blocked .* nothing was moved/),
  retryable: false,
};
const methods = ["topics", "brokers"] as const;
const queueSize = 32;
/** The check's 2.5 s, and the move. */
const healthyMs = 3_000;

/** Puts two topics on broker 1, with subscriptions that wait for the next publish. */
async function start(sim: Simulation, generation: "0.7" | "0.15" | "0.17" = "0.15"): Promise<Fixture> {
  const faults = ["new-subscription-waits-for-publish", "blocked-subscription-locks-topic"] as const;
  const fixture = await setUp(sim, { generation, brokers: 3, faults: [...faults] });
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic, { partitions: 2 });
  await cluster.createTopic(idleTopic);
  for (const name of names) {
    await cluster.moveTopic(name, 1);
    await sim.sleep(1_000);
    await cluster.publish(name, "first");
  }
  await danube.subscribe({ topic, subscription: "billing" });
  await danube.subscribe({ topic: idleTopic, subscription: "billing" });
  return fixture;
}

function unload(admin: Admin, method: (typeof methods)[number]): Promise<unknown> {
  return method === "topics" ? admin.topics.unload(topic) : admin.brokers.unload("1");
}

function ownersOf({ cluster }: Fixture): number[] {
  return names.map((name) => ownerOf(cluster, name));
}

/** Sends a command to a subscription. Resolves with whether its queue took it within `timeoutMs`. */
type Commander = (timeoutMs: number) => Promise<boolean>;

function createCommander(
  sim: Simulation,
  { cluster }: Fixture,
  topicName: string,
  subscriptionName = "billing",
): Commander {
  const { consumers } = connectGrpc(sim, cluster.urls[1]);
  const request = { subscriptionName, msgId: { topicName, topicOffset: 99n } };
  return (timeoutMs) =>
    consumers.nack(request, { timeoutMs }).then(
      () => true,
      () => false,
    );
}

/** Fills a subscription's queue, and returns the number of commands that it took. */
async function fillQueue(sim: Simulation, sendCommand: Commander): Promise<number> {
  await sim.sleep(1_000);
  let count = 0;
  while (await sendCommand(1_000)) {
    expect(++count).toBeLessThanOrEqual(queueSize);
  }
  return count;
}

/** Also starts replicas that cannot connect to `partition`. */
async function startBlocked(sim: Simulation, replicas = 1): Promise<Fixture> {
  const fixture = await start(sim);
  await fillQueue(sim, createCommander(sim, fixture, partition));
  const warning = { code: "SUBSCRIPTION_SUSPECT", message: expect.stringMatching(/restart it .* do not unload/) };
  for (let index = 0; index < replicas; index++) {
    const replica = sim.spawn();
    await replica.connect().subscribe({ topic, subscription: "billing", name: `replica-${index}` });
    await sim.eventually(() => expect(replica.warnings()).toMatchObject([warning]), 3 * shortWaitMs);
  }
  return fixture;
}

async function timeOf(sim: Simulation, operation: Promise<unknown>): Promise<number> {
  const startedAt = sim.now();
  await operation;
  return sim.now() - startedAt;
}

describe("a blocked partition", () => {
  scenario.each(methods)("%s.unload() rejects every time, and changes nothing", async (sim, method) => {
    const fixture = await startBlocked(sim);
    for (let attempt = 0; attempt < 10; attempt++) {
      await expect(unload(fixture.admin, method)).rejects.toMatchObject(refusal);
      await sim.sleep(attempt * 170);
    }
    expect(ownersOf(fixture)).toEqual([1, 1, 1]);
    expect((await fixture.admin.brokers.list())[1]?.status).toBe("active");
  });

  scenario("is found while several replicas probe it", async (sim) => {
    const { admin } = await startBlocked(sim, 3);
    for (let attempt = 0; attempt < 10; attempt++) {
      await expect(admin.brokers.unload("1")).rejects.toMatchObject(refusal);
    }
  });

  scenario("is found over a slow link", async (sim) => {
    await startBlocked(sim);
    await expect(sim.spawn({ rttMs: 150 }).connectAdmin().brokers.unload("1")).rejects.toMatchObject(refusal);
  });

  scenario("is found although the check of another topic fails", async (sim) => {
    const { cluster, admin } = await startBlocked(sim);
    cluster.fault({ rpc: "ListSubscriptions", ...denied, times: 1 });
    await expect(admin.brokers.unload("1")).rejects.toMatchObject(refusal);
  });

  scenario("is found although the owner of another partition cannot be reached", async (sim) => {
    const { cluster, admin } = await startBlocked(sim);
    await cluster.moveTopic(`${topic}-part-0`, 2);
    const { port } = new URL((await admin.brokers.list())[2]?.url as string);
    const mapBrokerUrl = (url: string) => (url.includes(`:${port}`) ? "not a URL" : url);
    await expect(sim.spawn().connectAdmin({ mapBrokerUrl }).topics.unload(topic)).rejects.toMatchObject(refusal);
  });

  scenario("does not hold back other partitions or a dry run", async (sim) => {
    const fixture = await startBlocked(sim);
    const { admin } = fixture;
    expect(await admin.brokers.unload("1", { dryRun: true })).toEqual({ topics: 3, failed: [], warnings: [] });
    await admin.topics.unload(`${topic}-part-0`);
    await sim.eventually(
      () => expect(ownersOf(fixture).map((owner) => owner === 1)).toEqual([false, true, true]),
      1_000,
    );
  });

  scenario("can be unloaded once a publish has unblocked it", async (sim) => {
    const fixture = await startBlocked(sim);
    await fixture.cluster.publish(partition, "next");
    await fixture.admin.brokers.unload("1");
    expect(ownersOf(fixture)).not.toContain(1);
  });

  scenario.each(["ListBrokers", "ListSubscriptions", "Nack"] as const)(
    "is unloaded without a delay if the token may not call %s",
    async (sim, rpc) => {
      const { cluster, admin } = await startBlocked(sim);
      cluster.fault({ rpc, ...denied, times: always });
      expect(await timeOf(sim, admin.topics.unload(topic))).toBeLessThan(500);
      expect(cluster.calls("UnloadTopic")).toBe(2);
    },
  );
});

describe("healthy topics", () => {
  scenario.each(methods)("%s.unload() moves subscriptions that wait for a publish", async (sim, method) => {
    const fixture = await start(sim);
    expect(await timeOf(sim, unload(fixture.admin, method))).toBeLessThan(healthyMs);
    await sim.eventually(() => expect(ownerOf(fixture.cluster, partition)).not.toBe(1), 1_000);
  });

  scenario("a client port that does not respond adds no further delay", async (sim) => {
    const { cluster, admin } = await start(sim, "0.17");
    cluster.fault({ rpc: "ExtendVisibility", delayMs: 60_000, times: always });
    expect(await timeOf(sim, admin.topics.unload(topic))).toBeLessThan(healthyMs);
  });

  scenario("rejected unloads take no place in the queue of another topic", async (sim) => {
    const fixture = await startBlocked(sim);
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(fixture.admin.brokers.unload("1")).rejects.toMatchObject(refusal);
    }
    expect(await fillQueue(sim, createCommander(sim, fixture, idleTopic))).toBe(queueSize);
  });

  scenario("no subscription is probed if a waiting call may belong to another one", async (sim) => {
    const fixture = await start(sim);
    const { cluster, admin, danube } = fixture;
    await danube.subscribe({ topic, subscription: "audit" });
    const sendCommand = createCommander(sim, fixture, partition);
    await fillQueue(sim, sendCommand);
    const waiting = sendCommand(1_000);
    cluster.fault({ rpc: "UnloadBroker", ...denied });
    await expect(admin.brokers.unload("1")).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
    await waiting;
    expect(await fillQueue(sim, createCommander(sim, fixture, partition, "audit"))).toBe(queueSize);
  });

  scenario("a slow broker does not cause a probe of the subscriptions", async (sim) => {
    const fixture = await start(sim);
    const { cluster, admin } = fixture;
    await sim.sleep(1_000);
    const clearFaults = [
      cluster.fault({ rpc: "Nack", delayMs: 220, times: always }),
      cluster.fault({ rpc: "TopicLookup", delayMs: 150, times: always }),
    ];
    cluster.fault({ rpc: "UnloadBroker", ...denied });
    await expect(admin.brokers.unload("1")).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
    for (const clear of clearFaults) {
      clear();
    }
    expect(await fillQueue(sim, createCommander(sim, fixture, partition))).toBe(queueSize);
  });

  scenario("a queue that is full for a few seconds does not prevent the unload", async (sim) => {
    const { cluster, admin } = await startBlocked(sim);
    const unloading = admin.brokers.unload("1");
    await sim.sleep(4_500);
    expect(cluster.calls("UnloadBroker")).toBe(0);
    await cluster.publish(partition, "next");
    expect(await unloading).toEqual({ topics: 3, failed: [], warnings: [] });
  });

  scenario.each([
    ["stops responding", { rpc: "TopicLookup", delayMs: 60_000 }],
    ["fails the Nack", { rpc: "Nack", code: Internal }],
  ] as const)("a broker that %s during the check proves nothing", async (sim, _, fault) => {
    const fixture = await start(sim);
    const { cluster, admin } = fixture;
    const sendCommand = createCommander(sim, fixture, partition);
    await fillQueue(sim, sendCommand);
    const waiting = sendCommand(20_000);
    await sim.sleep(100);
    const unloading = admin.topics.unload(partition);
    // After the lookup that has overtaken the first Nack for no subscription, and that of the watch.
    const lookups = cluster.calls("TopicLookup");
    await sim.until(() => cluster.calls("TopicLookup") >= lookups + 2, shortWaitMs);
    cluster.fault({ ...fault, times: always });
    await unloading;
    await waiting;
  });

  scenario("closing the admin client ends the check", async (sim) => {
    const { admin } = await start(sim);
    const rejection = expect(admin.topics.unload(topic)).rejects.toMatchObject({ code: "CLOSED" });
    await sim.sleep(500);
    await admin.close();
    expect(await timeOf(sim, rejection)).toBeLessThan(500);
  });

  scenario("topics without subscriptions are unloaded without a delay", async (sim) => {
    const { cluster, admin } = await setUp(sim, { generation: "0.15", brokers: 3 });
    await cluster.createTopic(topic, { partitions: 2 });
    await sim.sleep(1_000);
    expect(await timeOf(sim, admin.topics.unload(topic))).toBeLessThan(500);
  });

  scenario("non-reliable topics are not watched", async (sim) => {
    const { cluster, admin, danube } = await setUp(sim, { generation: "0.15", brokers: 3 });
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    await danube.subscribe({ topic, subscription: "billing" });
    expect(await timeOf(sim, admin.brokers.unload(String(ownerOf(cluster, topic))))).toBeLessThan(500);
  });

  scenario.each(["0.7", "0.17"] as const)("Danube %s unloads without a delay", async (sim, generation) => {
    const { admin } = await start(sim, generation);
    expect(await timeOf(sim, admin.brokers.unload("1"))).toBeLessThan(500);
  });
});
