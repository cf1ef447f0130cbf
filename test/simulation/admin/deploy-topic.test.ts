import { describe, expect } from "vitest";
import type { TopicOptions, TopicSubscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/shop/orders";
const deadLetter = "/shop/dead-orders";
const billing = { name: "billing", deadLetter };
const mail: TopicSubscription = { name: "mail", type: "exclusive" };
const all = numberedTexts(8);

async function start(sim: Simulation, broker: BrokerOptions = {}) {
  const fixture = await setUp(sim, broker);
  const { app, danube, admin } = fixture;
  const { defineTopic, deployTopic, json } = app.modules;
  const schemaOf = (required: string[] = [], subject = "orders-value") =>
    json<string>(subject, { schema: { type: ["string", "object"], required }, register: false });

  type Release = Partial<TopicOptions<string, string>>;
  const define = (release: Release = {}) =>
    defineTopic({ topic, schema: schemaOf(), partitions: 2, subscriptions: [billing], create: false, ...release });

  return {
    ...fixture,
    schemaOf,
    define,
    deploy: (release?: Release) => deployTopic(danube, admin, define(release)),
    async publish() {
      await using producer = await danube.createProducer({ ...define().producer, partitions: undefined });
      await Promise.all(all.map((text) => producer.send(text)));
    },
    async read(subscription: TopicSubscription) {
      const texts: string[] = [];
      const { consumers } = define({ subscriptions: [subscription] });
      await using consumer = await danube.subscribe(consumers[subscription.name] ?? expect.unreachable());
      await consumer.run(({ payload }) => void texts.push(payload), { forMs: 3_000 });
      return texts.toSorted();
    },
  };
}

describe.each<[string, BrokerOptions]>([
  ["a standalone broker", { faults: "0.23" }],
  ["a cluster", { faults: "0.23", brokers: 3 }],
])("on %s", (_, broker) => {
  scenario("creates everything once", async (sim) => {
    const { app, admin, danube, deploy, publish, read } = await start(sim, broker);
    const release = { subscriptions: [billing, mail] };
    expect(await deploy(release)).toEqual({
      changes: [
        "registered version 1 of orders-value",
        "created namespace shop",
        `created ${deadLetter}`,
        `created subscription dead-letters of ${deadLetter}`,
        `created ${topic}`,
        `created subscription billing of ${topic}`,
        `created subscription mail of ${topic}`,
      ],
      differences: [],
    });
    expect((await danube.schemas.ofTopic(topic))?.subject).toBe("orders-value");
    expect(await admin.subscriptions.failurePolicy(topic, "mail")).toMatchObject({ maxRedeliveryCount: 1_000_000 });
    await publish();
    expect(await deploy(release)).toEqual({ changes: [], differences: [] });
    expect([await read(billing), await read(mail), app.warnings(), danube.status().producers]).toEqual([
      all,
      all,
      [],
      [],
    ]);
  });

  scenario("adds a service and partitions, and rolls back, beside a running consumer", async (sim) => {
    const { app, admin, define, deploy, publish, read } = await start(sim, broker);
    await deploy();
    await admin.subscriptions.setFailurePolicy(topic, "billing", { maxRedeliveryCount: 77 });
    const worker = sim.spawn();
    const texts: string[] = [];
    const running = await worker.connect().subscribe({ topic, subscription: "billing" });
    void running.run(({ json }) => void texts.push(json() as string));

    const { changes } = await deploy({ partitions: 4, subscriptions: [billing, mail] });
    expect(changes).toEqual([`grew ${topic} to 4 partitions`, `created subscription mail of ${topic}`]);
    expect(await admin.subscriptions.failurePolicy(`${topic}-part-3`, "billing")).toMatchObject({
      maxRedeliveryCount: 77,
    });
    expect(await deploy()).toEqual({
      changes: [],
      differences: [`${topic} has the unlisted subscription mail`, `${topic} has 4 partitions, and the definition 2`],
    });
    await publish();
    await sim.sleep(90_000);
    expect([texts.toSorted(), await read(mail), app.warnings(), app.output]).toEqual([all, all, [], []]);
    await expect(app.connect().createProducer(define().producer)).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
  });

  scenario("completes a growth that was interrupted", async (sim) => {
    const { cluster, deploy, publish, read } = await start(sim, broker);
    await deploy({ subscriptions: [mail] });
    const stop = cluster.fault({ rpc: "Subscribe", ...denied, times: 100 });
    await expect(deploy({ partitions: 4, subscriptions: [mail] })).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
    stop();
    await deploy({ partitions: 4, subscriptions: [mail] });
    await publish();
    expect(await read(mail)).toEqual(all);
  });

  scenario("creates a non-reliable topic without subscriptions", async (sim) => {
    const { deploy } = await start(sim, broker);
    const release = { dispatch: "non-reliable", schema: undefined, subscriptions: [mail] } as const;
    expect((await deploy(release)).changes).toEqual(["created namespace shop", `created ${topic}`]);
    expect(await deploy(release)).toEqual({ changes: [], differences: [] });
  });
});

describe("refuses a conflict before it writes", () => {
  type Fixture = Awaited<ReturnType<typeof start>>;
  const conflicts: Record<string, [code: string, prepare: (fixture: Fixture) => Promise<unknown>]> = {
    "another dispatch": ["DISPATCH_MISMATCH", ({ deploy }) => deploy({ dispatch: "non-reliable", subscriptions: [] })],
    "a non-reliable dead-letter topic": [
      "DISPATCH_MISMATCH",
      ({ deploy }) => deploy({ topic: deadLetter, dispatch: "non-reliable", schema: undefined, subscriptions: [] }),
    ],
    "another subject": [
      "SCHEMA_MISMATCH",
      ({ deploy, schemaOf }) => deploy({ schema: schemaOf([], "other"), subscriptions: [] }),
    ],
    "a breaking schema": ["SCHEMA_INCOMPATIBLE", ({ deploy }) => deploy({ subscriptions: [] })],
    "no partitions": ["TOPIC_CONFLICT", ({ deploy }) => deploy({ partitions: undefined, subscriptions: [] })],
  };

  scenario.each(Object.keys(conflicts))("%s", async (sim, name) => {
    const fixture = await start(sim);
    const { cluster, danube, deploy, schemaOf } = fixture;
    const [code, prepare] = conflicts[name] ?? expect.unreachable();
    await prepare(fixture);
    const state = async () => [cluster.topics(), await danube.schemas.versions("orders-value").catch(() => [])];
    const before = await state();
    const schema = schemaOf(name === "a breaking schema" ? ["country"] : []);
    await expect(deploy({ partitions: 4, schema })).rejects.toMatchObject({ code });
    expect(await state()).toEqual(before);
  });
});

scenario("extends an unlisted subscription, or the deployment fails", async (sim) => {
  const { cluster, deploy, publish, read } = await start(sim);
  await deploy({ subscriptions: [mail] });
  await deploy({ partitions: 3 });
  await publish();
  expect(await read(mail)).toEqual(all);
  cluster.fault({ rpc: "SeekSubscription", ...denied, times: 100 });
  await expect(deploy({ partitions: 4 })).rejects.toThrow(/could not extend subscription mail to the new partitions/);
});

scenario("replaces the policy that a broker has stored for the first consumer", async (sim) => {
  const { admin, danube, deploy } = await start(sim);
  await deploy({ subscriptions: [] });
  await danube.subscribe({ topic, subscription: "billing" });
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ maxRedeliveryCount: 5 });
  await deploy();
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ maxRedeliveryCount: 1_000_000 });
});

scenario.each([undefined, 2])(
  "binds an existing topic with %s partitions once, and keeps its policy",
  async (sim, partitions) => {
    const { danube, deploy } = await start(sim, { brokers: 3 });
    const subject = "orders-value";
    await deploy({ partitions, schema: undefined });
    const { changes } = await deploy({ partitions });
    expect(changes).toEqual([`registered version 1 of ${subject}`, `attached ${subject} to ${topic}`]);
    expect(await danube.schemas.topicConfig(topic)).toMatchObject({ subject, policy: "none" });
    await danube.schemas.validationPolicy(topic, { policy: "enforce" });
    expect((await deploy({ partitions })).changes).toEqual([]);
    expect(await danube.schemas.topicConfig(topic)).toMatchObject({ subject, policy: "enforce" });
  },
);

scenario("restores a deleted subject, and refuses another one", async (sim) => {
  const { danube, deploy, schemaOf } = await start(sim);
  await deploy();
  await danube.schemas.deleteSubject("orders-value");
  await expect(deploy({ schema: schemaOf([], "other") })).rejects.toMatchObject({ code: "SCHEMA_MISMATCH" });
  expect((await deploy()).changes).toEqual(["registered version 2 of orders-value"]);
});

scenario("does not lock out a named consumer that is offline during a move", async (sim) => {
  const { admin, danube, deploy } = await start(sim, { brokers: 3 });
  await deploy({ subscriptions: [] });
  const named = { topic, subscription: "mail", type: "exclusive", name: "mail-1" } as const;
  await (await danube.subscribe(named)).close();
  await admin.topics.unload(topic);
  await sim.sleep(5_000);
  await deploy({ subscriptions: [mail] });
  await expect(danube.subscribe(named)).resolves.toBeDefined();
});

scenario("lists the namespace as often for 40 partitions as for 4", async (sim) => {
  const { admin, cluster, deploy } = await start(sim);
  const subscriptions = [{ name: "billing", window: 20 }];
  async function countListings(topic: string, partitions: number): Promise<number> {
    const before = cluster.calls("ListNamespaceTopics");
    await deploy({ topic, partitions, subscriptions });
    expect((await deploy({ topic, partitions, subscriptions })).changes).toEqual([]);
    return cluster.calls("ListNamespaceTopics") - before;
  }
  await admin.namespaces.create("shop");
  expect(await countListings("/shop/large", 40)).toBe(await countListings("/shop/small", 4));
});

scenario("calls the methods of a wrapper around an admin client", async (sim) => {
  const { app, admin, danube, define } = await start(sim);
  const called = new Set<string>();
  const logged = Object.entries(admin.subscriptions).map(([name, method]) => [
    name,
    (...args: unknown[]) => called.add(name) && method(...args),
  ]);
  const definition = define({ subscriptions: [{ name: "billing", window: 20 }] });
  await app.modules.deployTopic(danube, { ...admin, subscriptions: Object.fromEntries(logged) }, definition);
  expect([...called]).toEqual(expect.arrayContaining(["failurePolicy", "window"]));
  expect(await admin.subscriptions.window(topic, "billing")).toBe(20);
});

scenario("rejects invalid arguments", async (sim) => {
  const { app, admin, danube, define } = await start(sim);
  const deploy = app.modules.deployTopic as (...args: unknown[]) => Promise<unknown>;
  await expect(deploy(admin, danube, define())).rejects.toThrow('"danube" must be a client');
  await expect(deploy(danube, define())).rejects.toThrow('"admin" must be a client');
  for (const definition of [undefined, { topic }, define().producer]) {
    await expect(deploy(danube, admin, definition)).rejects.toThrow('"definition" must be the result of defineTopic()');
  }
});

describe("intents", () => {
  const partition = (index: number) => `${topic}-part-${index}`;

  scenario.each(["event_stream", "task_queue", "audit_log"] as const)(
    "%s gives each partition the policy that a broker would",
    async (sim, intent) => {
      const { admin, danube, deploy } = await start(sim);
      await deploy({ intent, subscriptions: [mail] });
      await danube.subscribe({ topic, subscription: "other" });
      for (const name of [partition(0), partition(1)]) {
        const { failurePolicy } = admin.subscriptions;
        expect(await failurePolicy(name, "mail")).toEqual(await failurePolicy(name, "other"));
      }
      expect(await admin.topics.describe(topic)).toMatchObject({ intent });
      expect((await deploy({ intent, subscriptions: [mail] })).changes).toEqual([]);
    },
  );

  scenario("a topic keeps an intent that its definition lacks, and passes it to new partitions", async (sim) => {
    const { admin, deploy } = await start(sim, { faults: "0.23", brokers: 3 });
    await admin.namespaces.create("shop");
    await admin.topics.create(topic, { intent: "task_queue", partitions: 1 });
    const policy = {
      maxRedeliveryCount: 7,
      poisonPolicy: "dead-letter",
      deadLetterTopic: `${partition(0)}-dlq`,
    } as const;
    await admin.subscriptions.setFailurePolicy(topic, "billing", policy);
    // On a topic with an intent, only an operator stores the brokers' default.
    await admin.subscriptions.setFailurePolicy(topic, "mail", {});
    await deploy({ subscriptions: [billing, mail] });
    const { failurePolicy, list } = admin.subscriptions;
    const deadLetterTopic = `${partition(1)}-dlq`;
    expect(await failurePolicy(partition(1), "billing")).toMatchObject({ ...policy, deadLetterTopic });
    expect(await failurePolicy(partition(1), "mail")).toMatchObject({ maxRedeliveryCount: 5, poisonPolicy: "block" });
    expect(await admin.topics.describe(partition(1))).toMatchObject({ intent: "task_queue" });
    expect(await list(deadLetterTopic)).toEqual(["dead-letters"]);
  });

  scenario.each([undefined, "audit_log"] as const)("rejects a topic with the intent %s", async (sim, intent) => {
    const { cluster, deploy } = await start(sim);
    await deploy({ intent });
    const before = cluster.topics().length;
    await expect(deploy({ intent: "task_queue", partitions: 3 })).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
    expect(cluster.topics()).toHaveLength(before);
  });

  scenario.each(["producer", "lazy producer", "consumer"])("a %s creates the topic with it", async (sim, creator) => {
    const { app, admin, danube } = await start(sim);
    const subscriptions = [{ name: "a" }, { name: "b" }] as const;
    const jobs = app.modules.defineTopic({ topic: "jobs", intent: "task_queue", partitions: 2, subscriptions });
    if (creator === "consumer") {
      await danube.subscribe(jobs.consumers.a);
    } else if (creator === "producer") {
      await danube.createProducer(jobs.producer);
    } else {
      await app.modules.lazyProducer(danube, jobs.producer).send("job");
    }
    const policy = await admin.subscriptions.failurePolicy("/default/jobs-part-1", "b");
    expect(policy?.deadLetterTopic).toBe("/default/jobs-part-1-dlq");
  });
});
