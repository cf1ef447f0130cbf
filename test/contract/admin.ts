import { Code, type ConnectError } from "@connectrpc/connect";
import type { Admin } from "@danube-messaging/client/admin";
import { numberedTexts, take, textsOf } from "../support/collect.ts";
import { codeOf, equal, eventually, ok, rejection } from "./assert.ts";
import { reliableTopic } from "./consumers/reliable-topic.ts";
import type { Case } from "./fixture.ts";
import { objectOf } from "./support.ts";

async function ownerOf({ topics }: Admin, topic: string): Promise<string | undefined> {
  return (await topics.describe(topic)).partitions[0]?.broker;
}

async function namesWithPrefix({ topics }: Admin, prefix: string): Promise<string[]> {
  const names = (await topics.list({ namespace: "default" })).map(({ topic }) => topic);
  return names.filter((name) => name.startsWith(prefix)).sort();
}

async function statusOf(call: Promise<unknown>): Promise<[Code, string]> {
  const { code, rawMessage } = (await rejection(call)) as ConnectError;
  return [code, rawMessage];
}

const cases: Case[] = [
  {
    name: "a broker redirects a read of another broker's topic, and names the owner's admin URL",
    async run(context) {
      const topic = context.topic("owned");
      await reliableTopic(context, "owned");
      const admin = context.admin();
      const brokers = await admin.brokers.list();
      const id = await ownerOf(admin, topic);
      const owner = brokers.find((broker) => broker.id === id);
      ok(owner, "the owner to be a listed broker");
      equal((await context.plainAdmin(owner.adminUrl).getTopicTimeRange({ name: topic })).hasMessages, false);
      for (const { adminUrl } of brokers.filter((broker) => broker !== owner)) {
        const plain = context.plainAdmin(adminUrl);
        await eventually(async () => (await plain.describeTopic({ name: topic })).brokerId, id, "the owner");
        for (const call of [
          () => plain.getTopicTimeRange({ name: topic }),
          () => plain.peekMessages({ topic }),
          () => plain.explainConsumerStall({ topic }),
          () => plain.seekSubscription({ topic, subscription: "s", toOffset: 0n }),
        ]) {
          const { code, rawMessage, metadata } = (await rejection(call())) as ConnectError;
          const message = `topic ${topic} is served by broker ${id}: send the request to its admin endpoint ${owner.adminUrl}`;
          equal([code, rawMessage], [Code.FailedPrecondition, message]);
          equal(metadata.get("x-danube-owner-admin-addr"), owner.adminUrl);
        }
      }
    },
  },
  {
    name: "the admin client reads, seeks and unsubscribes through every broker",
    async run(context) {
      const topic = context.topic("reached");
      const { sendAll } = await reliableTopic(context, "reached");
      await sendAll(numberedTexts(4));
      for (const [index, url] of context.brokerUrls.entries()) {
        const { topics, subscriptions } = context.admin(url);
        const name = `via-${index}`;
        equal((await topics.peek(topic)).length, 4);
        equal(await subscriptions.seek(topic, name, 1), [{ topic, offset: 1 }]);
        await eventually(() => subscriptions.list(topic), [name], "the subscriptions");
        equal((await subscriptions.backlog(topic))[0]?.backlog, 3);
        equal(await subscriptions.unsubscribe(topic, name), true);
        await eventually(() => subscriptions.list(topic), [], "the subscriptions");
      }
    },
  },
  {
    name: "a broker refuses to delete a subscription that it has not loaded since a seek",
    async run(context) {
      const [topic, subscription] = [context.topic("sought"), context.subscription("sought")];
      const { subscribe } = await reliableTopic(context, "sought");
      const { subscriptions } = context.admin();
      const consumer = await subscribe("exclusive");
      equal(await codeOf(subscriptions.unsubscribe(topic, subscription)), "EXCLUSIVE_CONSUMER");
      await consumer.close();
      await eventually(async () => (await subscriptions.explain(topic, subscription))[0]?.consumers, 0, "consumers");
      await subscriptions.seek(topic, subscription, "next");
      for (const url of context.brokerUrls) {
        const [code, message] = await statusOf(context.plainAdmin(url).unsubscribe({ topic, subscription }));
        equal([code, message.endsWith("has active consumers")], [Code.NotFound, true]);
      }
      equal(await subscriptions.unsubscribe(topic, subscription), true);
      await eventually(() => subscriptions.exists(topic, subscription), false, "the subscription");
    },
  },
  {
    name: "the backlog is exact, and unknown for a name with a slash",
    async run(context) {
      const topic = context.topic("behind");
      const { subscribe, sendAll } = await reliableTopic(context, "behind");
      const { subscriptions } = context.admin();
      await sendAll(numberedTexts(5));
      const consumer = await subscribe("exclusive");
      await (await context.connect().subscribe({ topic, subscription: "team/billing" })).close();
      await sendAll(numberedTexts(30));
      await take(consumer, 12);
      await consumer.close();
      const backlogOf = async (name: string) =>
        (await subscriptions.backlog(topic)).find(({ subscription }) => subscription === name)?.backlog;
      await eventually(() => backlogOf(context.subscription("behind")), 18, "the backlog");
      equal(await backlogOf("team"), undefined);
      equal(await subscriptions.unsubscribe(topic, "team"), false);
      equal(await subscriptions.exists(topic, "team/billing"), true);
    },
  },
  {
    name: "a policy or a window can precede its subscription, and does not create it",
    async run(context) {
      const request = { topic: context.topic("tuned"), subscription: context.subscription() };
      await reliableTopic(context, "tuned");
      const { subscriptions } = context.admin();
      const plain = context.plainAdmin();
      const window = async () =>
        (await plain.getSubscriptionDispatchConfig(request)).dispatchConfig?.maxUnackedMessages;
      const setWindow = (maxUnackedMessages: number) =>
        plain.setSubscriptionDispatchConfig({ ...request, dispatchConfig: { maxUnackedMessages } });
      equal(await window(), undefined);
      for (const size of [0, 10_001]) {
        equal(await statusOf(setWindow(size)), [
          Code.InvalidArgument,
          "max_unacked_messages must be between 1 and 10000",
        ]);
      }
      await setWindow(25);
      await subscriptions.setFailurePolicy(request.topic, request.subscription, { maxRedeliveryCount: 2 });
      await eventually(window, 25, "the window");
      equal(await subscriptions.exists(request.topic, request.subscription), false);
    },
  },
  {
    name: "a subscription whose policy precedes it starts at an offset, and then keeps its position",
    async run(context) {
      const options = { topic: context.topic("prepared"), subscription: context.subscription(), from: 1 };
      const { sendAll } = await reliableTopic(context, "prepared");
      await sendAll(["a", "b", "c"]);
      await context.admin().subscriptions.setFailurePolicy(options.topic, options.subscription, {});
      for (const [next, expected] of [
        ["d", "b"],
        ["e", "c"],
      ] as const) {
        const consumer = await context.connect().subscribe({ ...options, type: "exclusive" });
        // Without a new message, a wrong position would show only as a timeout.
        await sendAll([next]);
        equal(textsOf(await take(consumer, 1)), [expected]);
        await consumer.close();
      }
    },
  },
  {
    name: "a topic is described with its intent and subject, and passes the intent's policy on",
    async run(context) {
      const [topic, subject, subscription] = [context.topic("jobs"), context.subject(), context.subscription()];
      const danube = context.connect();
      const plain = context.plainAdmin();
      const { subscriptions } = context.admin();
      equal(await statusOf(plain.describeTopic({ name: topic })), [Code.NotFound, `topic ${topic} does not exist`]);
      await danube.schemas.register(subject, { type: "json_schema", definition: objectOf({ id: "number" }) });
      await plain.createTopic({ name: topic, intent: "tasks", schemaSubject: subject });
      const consumer = await danube.subscribe({ topic, subscription });
      const { delivery, intent, schemaSubject } = await plain.describeTopic({ name: topic });
      const settings = `wal_sync=fsync_batch, max_retries=5, backoff_ms=1000, poison_policy=dead_letter, dlq=${topic}-dlq`;
      equal([delivery, intent, schemaSubject], ["Reliable", `task_queue (delivery=reliable, ${settings})`, subject]);
      const deadLetterTopic = async () => (await subscriptions.failurePolicy(topic, subscription))?.deadLetterTopic;
      await eventually(deadLetterTopic, `${topic}-dlq`, "the dead-letter topic");
      await consumer.close();
    },
  },
  {
    name: "each intent gives the subscriptions of a partition the policy that deployTopic writes",
    async run(context) {
      const { topics, subscriptions } = context.admin();
      for (const [intent, maxRedeliveryCount, baseRedeliveryDelayMs] of [
        ["event_stream", 3, 500],
        ["task_queue", 5, 1_000],
        ["audit_log", 10, 500],
      ] as const) {
        const [topic, subscription] = [context.topic(intent), context.subscription()];
        await topics.create(topic, { intent, partitions: 1 });
        await context.connect().subscribe({ topic, subscription });
        equal((await topics.describe(topic)).intent, intent);
        const deadLetterTopic = intent === "audit_log" ? undefined : `${topic}-part-0-dlq`;
        const policy = () => subscriptions.failurePolicy(topic, subscription);
        await eventually(async () => (await policy()) !== undefined, true, "a policy");
        equal(await policy(), {
          ackTimeoutMs: 30_000,
          maxRedeliveryCount,
          baseRedeliveryDelayMs,
          maxRedeliveryDelayMs: 60_000,
          backoffStrategy: "exponential",
          poisonPolicy: deadLetterTopic ? "dead-letter" : "block",
          deadLetterTopic,
        });
      }
    },
  },
  {
    name: "a base name is described as non-reliable, and has no log",
    async run(context) {
      const topic = context.topic("base");
      await context.admin().topics.create(topic, { dispatch: "reliable", partitions: 2 });
      const plain = context.plainAdmin();
      equal((await plain.describeTopic({ name: topic })).delivery, "NonReliable");
      equal(await statusOf(plain.getTopicTimeRange({ name: topic })), [
        Code.FailedPrecondition,
        `${topic} is a partitioned topic: read one of its partitions, for example ${topic}-part-0`,
      ]);
    },
  },
  {
    name: "deleting a topic removes its partitions and their dead letters, but no similar name",
    async run(context) {
      const topic = context.topic("orders");
      const admin = context.admin();
      await admin.topics.create(topic, { intent: "task_queue", partitions: 2 });
      await admin.topics.create(`${topic}-part-1-dlq`, { dispatch: "reliable" });
      await admin.topics.create(`${topic}-v2`, { dispatch: "reliable", partitions: 1 });
      equal(await codeOf(admin.topics.delete(`${topic}-part-0`)), "UNSUPPORTED");
      equal(await admin.topics.delete(topic), true);
      equal(await namesWithPrefix(admin, topic), [`${topic}-v2-part-0`]);
      equal(await admin.topics.delete(topic), false);
    },
  },
  {
    name: "a deleted topic can be created again at once, without its messages and subscriptions",
    async run(context) {
      const topic = context.topic("again");
      const { topics } = context.admin();
      const subscriptions = [{ name: context.subscription() }];
      const producer = await context.connect().createProducer({ topic, subscriptions });
      await producer.send("old");
      await producer.close();
      equal(await topics.delete(topic), true);
      equal(await topics.create(topic, { dispatch: "reliable" }), true);
      equal((await topics.describe(topic)).subscriptions, []);
      equal((await topics.peek(topic)).length, 0);
    },
  },
  {
    name: "a non-reliable topic moves to another broker",
    async run(context) {
      const topic = context.topic("prices");
      const admin = context.admin();
      const { send } = await context.connect().createProducer({ topic });
      if (context.brokerUrls.length === 1) {
        equal(await codeOf(admin.topics.unload(topic)), "UNSUPPORTED");
        return;
      }
      await eventually(async () => (await ownerOf(admin, topic)) !== undefined, true, "an owner");
      const before = await ownerOf(admin, topic);
      await admin.topics.unload(topic);
      await eventually(async () => [before, undefined].includes(await ownerOf(admin, topic)), false, "no move");
      await send("still served");
    },
  },
  {
    name: "the admin API's refusals have their own error codes",
    async run(context) {
      const { topics, namespaces, brokers, subscriptions } = context.admin();
      const topic = context.topic("refused");
      const missing = context.subject("namespace");
      await topics.create(topic, { dispatch: "non-reliable" });
      const refusals: [code: string, call: () => Promise<unknown>][] = [
        ["NAMESPACE_NOT_FOUND", () => topics.create(`/${missing}/topic`, { dispatch: "reliable" })],
        ["NAMESPACE_NOT_FOUND", () => namespaces.policies(missing)],
        ["TOPIC_CONFLICT", () => namespaces.delete("default")],
        ["DISPATCH_MISMATCH", () => subscriptions.setFailurePolicy(topic, "s", {})],
        ["UNAVAILABLE", () => brokers.unload("12345")],
        ["UNAVAILABLE", () => brokers.activate("12345")],
      ];
      for (const [code, call] of refusals) {
        const error = (await rejection(call())) as Error & { code: string; retryable: boolean };
        equal([error.code, error.retryable], [code, false], error.message);
      }
    },
  },
  {
    name: "a binding of every scope is listed as it was put",
    async run(context) {
      const { roles, bindings } = context.admin();
      const id = context.subject("binding");
      await roles.put({ name: id, permissions: ["ReadSchema"] });
      const list = async () => (await bindings.list()).filter((binding) => binding.id === id);
      for (const scope of [
        {},
        { namespace: "default" },
        { resource: "/default/orders" },
        { resource: "orders-value" },
        { resource: "orders-value", scope: "topic" },
      ]) {
        const grant = { id, principal: "web", principalType: "user", roles: [id] } as const;
        const binding = { ...grant, namespace: undefined, resource: undefined, ...scope };
        await bindings.put(binding);
        await eventually(list, [binding], "the bindings");
        equal(await bindings.delete(binding), true);
        await eventually(list, [], "the bindings");
      }
      equal(
        await codeOf(bindings.put({ id, principal: "web", roles: [id], scope: "edge", resource: "e" })),
        "UNSUPPORTED",
      );
      await roles.delete(id);
    },
  },
];

/** The admin client, and the behaviour of the admin API that it depends on. */
export const adminCases: Case[] = cases.map((testCase) => ({
  ...testCase,
  needsAdmin: true,
}));
