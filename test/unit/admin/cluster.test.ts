// Tests each admin API method against embedded brokers or a disposable real cluster. One test drains a broker.
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Admin, connectAdmin } from "../../../src/entries/admin.ts";
import { connect, type Danube, type SubscribeOptions } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { realBrokers } from "../../support/real-brokers.ts";

const realAdmin = realBrokers?.adminUrl;
const deployments = realAdmin ? ["real"] : ["a standalone broker", "a cluster of three"];

const fresh = (prefix: string) => `/default/${prefix}-${crypto.randomUUID().slice(0, 8)}`;

describe.each(deployments)("%s", (deployment) => {
  let embedded: EmbeddedBroker | undefined;
  let admin: Admin;
  let danube: Danube;
  let inCluster: boolean;

  beforeAll(async () => {
    embedded = realAdmin ? undefined : await startBroker({ brokers: deployment.startsWith("a cluster") ? 3 : 1 });
    admin = connectAdmin(realAdmin ?? (embedded as EmbeddedBroker).adminUrl);
    danube = connect({ brokers: embedded?.urls ?? realBrokers?.urls ?? [], onEvent() {} });
    inCluster = (await admin.brokers.list()).length > 1;
  });

  afterAll(async () => {
    await danube.close();
    await admin.close();
    await embedded?.close();
  });

  /** Resolves when the topic is served, and has the subscription. */
  async function subscribeOnce(topic: string, subscription: string, options: Partial<SubscribeOptions> = {}) {
    await (await danube.subscribe({ topic, subscription, ...options })).close();
  }

  test("creates a topic idempotently, then describes, lists and deletes it", async () => {
    const topic = fresh("plain");
    expect(await admin.topics.create(topic, { dispatch: "reliable" })).toBe(true);
    expect(await admin.topics.create(topic, { dispatch: "reliable" })).toBe(false);
    await expect(admin.topics.create(topic, { dispatch: "non-reliable" })).rejects.toMatchObject({
      code: "DISPATCH_MISMATCH",
    });
    await expect(admin.topics.create(topic, { dispatch: "reliable", partitions: 2 })).rejects.toMatchObject({
      code: "TOPIC_CONFLICT",
    });
    const sameTopic = { topic, dispatch: "reliable" };
    expect(await admin.topics.describe(topic)).toMatchObject({
      ...sameTopic,
      partitions: [sameTopic],
      subscriptions: [],
    });
    expect(await admin.topics.list({ namespace: "default" })).toContainEqual(expect.objectContaining(sameTopic));
    expect(await admin.topics.delete(topic)).toBe(true);
    expect(await admin.topics.delete(topic)).toBe(false);
    await expect(admin.topics.describe(topic)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
  });

  test("adds missing partitions to an existing topic", async () => {
    const topic = fresh("parts");
    expect(await admin.topics.create(topic, { dispatch: "non-reliable", partitions: 2 })).toBe(true);
    expect(await admin.topics.create(topic, { dispatch: "non-reliable", partitions: 10 })).toBe(true);
    expect(await admin.topics.create(topic, { dispatch: "non-reliable", partitions: 10 })).toBe(false);
    for (const partitions of [3, undefined]) {
      await expect(admin.topics.create(topic, { dispatch: "non-reliable", partitions })).rejects.toMatchObject({
        code: "TOPIC_CONFLICT",
      });
    }
    const { partitions, dispatch } = await admin.topics.describe(topic);
    expect(partitions.map((part) => part.topic)).toEqual(Array.from({ length: 10 }, (_, i) => `${topic}-part-${i}`));
    expect(dispatch).toBe("non-reliable");
    expect((await admin.topics.describe(`${topic}-part-1`)).partitions).toHaveLength(1);
    await expect
      .poll(
        async () =>
          (await admin.topics.describe(topic)).partitions.every((partition) => partition.broker) || !inCluster,
      )
      .toBe(true);
    expect(await admin.topics.delete(topic)).toBe(true);
    await expect(admin.topics.describe(topic)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
  });

  test.each([2, 13])("deletes a new topic with %i partitions from all brokers", async (partitions) => {
    const topic = fresh("many");
    expect(await admin.topics.create(topic, { dispatch: "reliable", partitions })).toBe(true);
    expect(await admin.topics.delete(topic)).toBe(true);
    await expect(admin.topics.describe(topic)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
    for (const { id } of await admin.brokers.list()) {
      const served = async () =>
        (await admin.topics.list({ broker: id })).filter((info) => info.topic.startsWith(topic));
      await expect.poll(served).toEqual([]);
    }
  });

  test("rejects topic creation in a namespace that does not exist", async () => {
    const create = admin.topics.create("/nowhere/topic", { dispatch: "reliable" });
    await expect(create).rejects.toMatchObject({ code: "NAMESPACE_NOT_FOUND" });
  });

  test("moves a topic to another broker with unload()", async () => {
    const topic = fresh("moved");
    await expect(admin.topics.unload(topic)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
    await admin.topics.create(topic, { dispatch: "reliable" });
    const ownerOf = async () => (await admin.topics.describe(topic)).partitions[0]?.broker;
    if (!inCluster) {
      await expect(admin.topics.unload(topic)).rejects.toMatchObject({ code: "UNSUPPORTED" });
      return;
    }
    await expect.poll(ownerOf).toBeDefined();
    const before = (await ownerOf()) as string;
    const served = async (broker: string) => (await admin.topics.list({ broker })).some((info) => info.topic === topic);
    expect(await served(before)).toBe(true);
    await admin.topics.unload(topic);
    await expect.poll(async () => (await ownerOf()) ?? before, { timeout: 60_000 }).not.toBe(before);
    expect(await served(before)).toBe(false);
  });

  test.each(["team/billing", "/team/billing"])("deletes a subscription named %s", { tags: "sampled" }, async (name) => {
    for (const dispatch of ["reliable", "non-reliable"] as const) {
      const topic = fresh("slash");
      await admin.topics.create(topic, { dispatch });
      await subscribeOnce(topic, name);
      expect(await admin.subscriptions.list(topic)).toEqual(["team"]);
      expect(await admin.subscriptions.unsubscribe(topic, name)).toBe(true);
      // Follower brokers see the change slightly later.
      await expect.poll(() => admin.subscriptions.list(topic)).toEqual([]);
      expect(await admin.subscriptions.unsubscribe(topic, name)).toBe(false);
    }
  });

  test("deletes a subscription only if it has no consumers", async () => {
    const topic = fresh("subscribed");
    await admin.topics.create(topic, { dispatch: "reliable", partitions: 3 });
    await subscribeOnce(topic, "other");
    const consumer = await danube.subscribe({ topic, subscription: "billing" });
    expect((await admin.subscriptions.list(topic)).sort()).toEqual(["billing", "other"]);
    await expect(admin.subscriptions.unsubscribe(topic, "billing")).rejects.toMatchObject({
      code: "EXCLUSIVE_CONSUMER",
      retryable: true,
    });
    await consumer.close();
    await expect.poll(() => admin.subscriptions.unsubscribe(topic, "billing").catch(() => undefined)).toBeDefined();
    expect(await admin.subscriptions.unsubscribe(topic, "billing")).toBe(false);
    expect(await admin.subscriptions.list(topic)).toEqual(["other"]);
    await expect(admin.subscriptions.list(fresh("nothing"))).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
  });

  test("a recreated subscription starts at the next published message", async () => {
    const topic = fresh("again");
    await admin.topics.create(topic, { dispatch: "reliable" });
    await subscribeOnce(topic, "s");
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    await send("old");
    expect(await admin.subscriptions.unsubscribe(topic, "s")).toBe(true);
    const messages = await danube.subscribe({ topic, subscription: "s" });
    await send("new");
    for await (const message of messages.messages({ limit: 1 })) {
      expect(message.text()).toBe("new");
    }
    await messages.close();
  });

  test("stores a failure policy and applies it to deliveries", async () => {
    const topic = fresh("policy");
    const letters = fresh("letters");
    await admin.topics.create(topic, { dispatch: "reliable" });
    await admin.topics.create(letters, { dispatch: "reliable" });
    expect(await admin.subscriptions.failurePolicy(topic, "s")).toBeUndefined();
    const policy = {
      ackTimeoutMs: 300,
      maxRedeliveryCount: 1,
      baseRedeliveryDelayMs: 0,
      poisonPolicy: "dead-letter",
      deadLetterTopic: letters,
    } as const;
    await admin.subscriptions.setFailurePolicy(topic, "s", policy);
    expect(await admin.subscriptions.failurePolicy(topic, "s")).toEqual({
      ...policy,
      maxRedeliveryDelayMs: 60_000,
      backoffStrategy: "exponential",
    });

    const deadLetters = await danube.subscribe({ topic: letters, subscription: "letters" });
    const consumer = await danube.subscribe({ topic, subscription: "s", ack: "manual" });
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    await send("poison", { attributes: { from: "test" } });
    for await (const message of deadLetters.messages({ limit: 1 })) {
      expect(message.text()).toBe("poison");
      expect(message.attributes).toMatchObject({
        from: "test",
        "x-original-topic": topic,
        "x-original-subscription": "s",
        "x-poison-policy": "dead_letter",
        "x-delivery-attempt": "2",
      });
    }
    await consumer.close({ timeoutMs: 0 });
    await deadLetters.close();
  });

  test("reports the broker's default failure policy if none was set", async () => {
    const topic = fresh("default");
    await admin.topics.create(topic, { dispatch: "reliable" });
    await subscribeOnce(topic, "s");
    expect(await admin.subscriptions.failurePolicy(topic, "s")).toEqual({
      ackTimeoutMs: 30_000,
      maxRedeliveryCount: 5,
      baseRedeliveryDelayMs: 1_000,
      maxRedeliveryDelayMs: 60_000,
      backoffStrategy: "exponential",
      poisonPolicy: "block",
      deadLetterTopic: undefined,
    });
  });

  test("rejects a failure policy for a non-reliable or missing topic", async () => {
    const topic = fresh("unreliable");
    await admin.topics.create(topic, { dispatch: "non-reliable" });
    const set = admin.subscriptions.setFailurePolicy(topic, "s", {});
    await expect(set).rejects.toMatchObject({ code: "DISPATCH_MISMATCH" });
    await expect(admin.subscriptions.setFailurePolicy(fresh("none"), "s", {})).rejects.toMatchObject({
      code: "TOPIC_NOT_FOUND",
    });
  });

  test("creates and deletes namespaces", async () => {
    const namespace = `n-${crypto.randomUUID().slice(0, 8)}`;
    await expect(admin.namespaces.policies(namespace)).rejects.toMatchObject({ code: "NAMESPACE_NOT_FOUND" });
    expect(await admin.namespaces.create(namespace)).toBe(true);
    await expect.poll(() => admin.namespaces.create(namespace)).toBe(false);
    const topic = `/${namespace}/topic`;
    await admin.topics.create(topic, { dispatch: "reliable" });
    const all = await admin.namespaces.list();
    expect(all.filter((candidate) => candidate === namespace)).toHaveLength(1);
    expect(await admin.namespaces.policies(namespace)).toMatchObject({ maxProducersPerTopic: 0 });
    await expect(admin.namespaces.delete(namespace)).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
    await expect.poll(() => admin.topics.delete(topic).catch(() => undefined)).toBeDefined();
    expect(await admin.namespaces.delete(namespace)).toBe(true);
    await expect.poll(() => admin.namespaces.delete(namespace)).toBe(false);
  });

  test("does not list topics from another namespace with the same name prefix", async () => {
    const namespace = `n-${crypto.randomUUID().slice(0, 8)}`;
    const longer = `${namespace}-more`;
    const topic = `/${longer}/topic`;
    await admin.namespaces.create(namespace);
    await admin.namespaces.create(longer);
    await admin.topics.create(topic, { dispatch: "reliable" });
    expect(await admin.topics.list({ namespace })).toEqual([]);
    expect(await admin.topics.list({ namespace: longer })).toMatchObject([{ topic }]);
    await expect(admin.namespaces.delete(namespace)).rejects.toMatchObject({
      code: "TOPIC_CONFLICT",
      message: expect.stringContaining("namespaces that start with this name"),
    });
    await expect.poll(() => admin.topics.delete(topic).catch(() => undefined)).toBeDefined();
    expect(await admin.namespaces.delete(namespace)).toBe(true);
    expect(await admin.namespaces.delete(longer)).toBe(true);
  });

  test("lists, drains and reactivates brokers", async () => {
    const [first, second] = await admin.brokers.list();
    const broker = first?.id as string;
    expect(first).toMatchObject({ status: "active", leader: expect.any(Boolean) });
    await expect(admin.brokers.activate("nobody")).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: false });
    if (!second) {
      await expect(admin.brokers.unload(broker)).rejects.toMatchObject({ code: "UNAVAILABLE" });
      return;
    }
    const served = () => admin.topics.list({ broker });
    for (const dispatch of ["reliable", "non-reliable"] as const) {
      await admin.topics.create(fresh("handed-over"), { dispatch, partitions: 3 });
    }
    await expect.poll(async () => new Set((await served()).map(({ dispatch }) => dispatch)).size).toBe(2);
    const result = { topics: (await served()).length, failed: [], warnings: [] };
    const status = async () => (await admin.brokers.list()).find(({ id }) => id === broker)?.status;
    expect(await admin.brokers.unload(broker, { dryRun: true })).toEqual(result);
    expect(await status()).toBe("active");
    expect(await admin.brokers.unload(broker)).toEqual(result);
    expect(await status()).toMatch(/^drain(ing|ed)$/);
    await expect.poll(served).toEqual([]);
    const ownerless = async () => (await admin.topics.list({ namespace: "default" })).filter((info) => !info.broker);
    await expect.poll(ownerless).toEqual([]);
    await admin.brokers.activate(broker);
    await expect.poll(status).toBe("active");
  });

  test("creates, lists and deletes roles and bindings", async () => {
    const name = `role-${crypto.randomUUID().slice(0, 8)}`;
    await admin.roles.put({ name, permissions: ["Lookup"] });
    await admin.roles.put({ name, permissions: ["Produce", "Lookup"] });
    expect((await admin.roles.list()).filter((role) => role.name === name)).toEqual([
      { name, permissions: ["Produce", "Lookup"], system: false },
    ]);
    const binding = { id: name, principal: "billing", principalType: "service_account" as const, roles: [name] };
    const scopes = [{}, { namespace: "default" }, { resource: "/default/orders" }];
    for (const scope of scopes) {
      await admin.bindings.put({ ...binding, ...scope });
    }
    const listBindings = async () => (await admin.bindings.list()).filter(({ id }) => id === name);
    expect(await listBindings()).toHaveLength(3);
    for (const scope of scopes) {
      expect(await listBindings()).toContainEqual({ ...binding, namespace: undefined, resource: undefined, ...scope });
      expect(await admin.bindings.delete({ id: name, ...scope })).toBe(true);
      expect(await admin.bindings.delete({ id: name, ...scope })).toBe(false);
    }
    expect(await admin.roles.delete(name)).toBe(true);
    expect(await admin.roles.delete(name)).toBe(false);
  });
});
