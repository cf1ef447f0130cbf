import { describe, expect, onTestFinished, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { type ConnectOptions, connect, type DanubeEvent, type ProducerOptions } from "../../../src/entries/main.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { createFixture, texts as nextTexts } from "../../support/fixture.ts";

// Covers producers that start before the consumers of a reliable topic.

const topic = "/default/orders";
const types = ["shared", "exclusive", "failover", "key-shared"] as const;
const texts = Array.from({ length: 20 }, (_, i) => `order ${i}`);

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

function client({ urls }: EmbeddedBroker, options: Partial<ConnectOptions> = {}) {
  const events: DanubeEvent[] = [];
  const danube = connect({ brokers: urls, onEvent: (event) => events.push(event), ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const warnings = () =>
    events.flatMap((event) => (event.type === "warning" ? [`${event.code}: ${event.message}`] : []));
  return { danube, events, warnings };
}

function createAdmin({ urls }: EmbeddedBroker) {
  const admin = connectAdmin({ url: urls[0] as string });
  onTestFinished(() => admin.close());
  return admin;
}

/** Publishes `texts`, then reads them with a client that connects afterwards. */
async function publishAndRead(broker: EmbeddedBroker, options: Partial<ProducerOptions>, names: readonly string[]) {
  const { danube, warnings } = client(broker);
  const producer = await danube.createProducer({ topic, ...options });
  await Promise.all(texts.map((text, i) => producer.send(text, { key: `k${i}` })));
  await danube.close();
  const worker = client(broker);
  const read = await Promise.all(
    names.map(async (subscription) => {
      const type = options.subscriptions?.find(({ name }) => name === subscription)?.type;
      const orders = await worker.danube.subscribe({ topic, subscription, type });
      const found: string[] = [];
      for await (const order of orders.messages({ limit: texts.length, forMs: 10_000 })) {
        found.push(order.text());
      }
      return found.toSorted((a, b) => Number(a.slice(6)) - Number(b.slice(6)));
    }),
  );
  return {
    producer,
    read,
    warnings: [...warnings(), ...worker.warnings()],
  };
}

describe("a new topic", () => {
  test.each(types)("delivers messages published before the %s consumer starts", { tags: "sampled" }, async (type) => {
    const subscriptions = [{ name: "billing", type }];
    const { producer, read, warnings } = await publishAndRead(await start(), { subscriptions }, ["billing"]);
    expect(producer.dispatch).toBe("reliable");
    expect(read).toEqual([texts]);
    expect(warnings).toEqual([]);
  });

  test("creates several subscriptions on all partitions", async () => {
    const subscriptions = [{ name: "billing", type: "exclusive" as const }, { name: "mail" }];
    const options = { subscriptions, partitions: 3, order: "key" as const };
    const { read, warnings } = await publishAndRead(await start(), options, ["billing", "mail"]);
    expect(read).toEqual([texts, texts]);
    expect(warnings).toEqual([]);
  });
});

/** Creates the topic and starts a consumer on it. */
async function running(broker: EmbeddedBroker, name?: string) {
  await broker.createTopic(topic, { dispatch: "reliable" });
  const worker = client(broker);
  const orders = await worker.danube.subscribe({ topic, subscription: "billing", type: "exclusive", name });
  return { orders, events: worker.events, count: worker.events.length };
}

test.each([undefined, "worker-1"])("does not disrupt a running consumer (consumer name: %s)", async (name) => {
  const broker = await start();
  const { orders, events, count } = await running(broker, name);
  const { danube, warnings } = client(broker);
  const producer = await danube.createProducer({ topic, subscriptions: [{ name: "billing", type: "exclusive" }] });
  await producer.send("x");
  expect((await orders.run(() => {}, { limit: 1 })).handled).toBe(1);
  expect(events.slice(count)).toEqual([]);
  expect(warnings()).toEqual([]);
});

describe("an existing topic with one of two subscriptions missing", () => {
  const subscriptions = [{ name: "billing", type: "exclusive" }, { name: "mail" }] as const;

  test("creates the missing subscription", async () => {
    const broker = await start();
    const { events, count } = await running(broker);
    const { danube, warnings } = client(broker);
    await danube.createProducer({ topic, subscriptions });
    expect(await createAdmin(broker).subscriptions.list(topic)).toEqual(["billing", "mail"]);
    expect([warnings(), events.slice(count)]).toEqual([[], []]);
  });
});

test("creates the subscriptions on a newly added partition", async () => {
  const broker = await start();
  const { danube, warnings } = client(broker);
  const subscriptions = [{ name: "billing" }];
  await danube.createProducer({ topic, subscriptions, partitions: 2 });
  const options = { partitions: 3, grow: true, route: () => 2, name: "grown" };
  const { send } = await danube.createProducer({ topic, subscriptions, ...options });
  await send("a");
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  expect((await orders.run(() => {}, { limit: 1, forMs: 10_000 })).handled).toBe(1);
  expect(warnings()).toEqual([]);
});

test("creates subscriptions when the broker responds slowly", async () => {
  const broker = await start();
  for (const rpc of ["Nack", "CreateProducer", "Subscribe", "ReceiveMessages"] as const) {
    broker.fault({ rpc, delayMs: 200 });
  }
  const { read } = await publishAndRead(broker, { subscriptions: [{ name: "billing", type: "exclusive" }] }, [
    "billing",
  ]);
  expect(read).toEqual([texts]);
});

test.each([
  [5, `topic ${topic} does not exist`],
  [14, `topic ${topic} is not served by this broker any more, look it up again`],
])("creates the topic if the permission check gets status %i", async (code, message) => {
  const broker = await start();
  broker.fault({ rpc: "Nack", code, message, times: 1 });
  await client(broker).danube.createProducer({ topic, subscriptions: [{ name: "billing" }], createTimeoutMs: 10_000 });
  expect(broker.topics()).toHaveLength(1);
});

test("does not create the topic if the client lacks permission to consume", async () => {
  const broker = await start();
  broker.fault({ rpc: "Nack", code: 7, message: "no binding grants Consume on Topic" });
  const created = client(broker).danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  await expect(created).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  expect(broker.topics()).toEqual([]);
});

test.each([1, 3])(
  "loses no messages when producers start concurrently on %i broker(s)",
  { tags: "sampled" },
  async (brokers) => {
    const broker = await start({ brokers });
    const clients = Array.from({ length: 6 }, () => client(broker));
    const subscriptions = [{ name: "billing", type: "exclusive" }, { name: "mail" }] as const;
    await Promise.all(
      clients.map(async ({ danube }, i) => {
        const producer = await danube.createProducer({ topic, subscriptions, name: `service-${i}` });
        await producer.send(`order ${i}`);
      }),
    );
    expect(clients.flatMap(({ warnings }) => warnings())).toEqual([]);
    for (const { name, ...one } of subscriptions) {
      const { danube } = client(broker);
      const orders = await danube.subscribe({ topic, subscription: name, ...one });
      const found = new Set<string>();
      await orders.run((order) => void found.add(order.text()), { limit: clients.length, forMs: 10_000 });
      expect([...found].sort()).toEqual(texts.slice(0, clients.length));
    }
  },
);

test("rejects subscriptions on a non-reliable topic with DISPATCH_MISMATCH", async () => {
  const broker = await start();
  await broker.createTopic(topic, { dispatch: "non-reliable" });
  const { danube } = client(broker);
  const created = danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  await expect(created).rejects.toMatchObject({
    code: "DISPATCH_MISMATCH",
    message: expect.stringContaining("subscriptions"),
  });
  expect(danube.status().producers).toEqual([]);
});

test("does not blame subscriptions for another conflict", async () => {
  const broker = await start();
  await broker.createTopic(topic, { partitions: 2 });
  const created = client(broker).danube.createProducer({ topic, partitions: 1, subscriptions: [{ name: "billing" }] });
  await expect(created).rejects.toMatchObject({
    code: "TOPIC_CONFLICT",
    message: expect.not.stringContaining("non-reliable"),
  });
});

test.each([
  [{ subscriptions: "billing" }, /an array/],
  [{ subscriptions: [{ name: "" }] }, /subscriptions\[0\]\.name/],
  [{ subscriptions: [{ name: "a" }, { name: "b", type: "sharde" }] }, /subscriptions\[1\]\.type/],
  [{ subscriptions: [{ name: "a", from: new Date() }] }, /subscriptions\[0\]\.from.*"beginning"/],
  [{ subscriptions: [{ name: "a", keys: [] }] }, /unknown property "keys" in "subscriptions\[0\]"/],
  [{ subscriptions: [{ name: "a" }, { name: "a", type: "exclusive" }] }, /duplicate name "a"/],
  [{ subscriptions: [{ name: "a" }], dispatch: "non-reliable" }, /reliable/],
  [{ subscriptions: [{ name: "a" }], admin: {} }, /connectAdmin/],
  [{ subscriptions: [{ name: "a" }], topic: "new orders" }, /"topic"/],
])("rejects the options %j with a TypeError before connecting", async (options, message) => {
  const { danube } = client(await start());
  const invalid = danube.createProducer({ topic, ...options } as ProducerOptions);
  await expect(invalid).rejects.toThrow(TypeError);
  await expect(invalid).rejects.toThrow(message);
  expect(danube.status().connections).toEqual([]);
});

describe("SUBSCRIPTION_MISSING warning for a new reliable topic without subscriptions", () => {
  const dispatch = "reliable";

  test("warns once when the first message is sent", async () => {
    const { danube, warnings } = client(await start());
    const producer = await danube.createProducer({ topic, dispatch });
    expect(warnings()).toEqual([]);
    await producer.send("a");
    await expect.poll(() => warnings()).toEqual([expect.stringMatching(/^SUBSCRIPTION_MISSING: .*subscriptions: \[/)]);
    await producer.send("b");
    await (await danube.createProducer({ topic, dispatch, name: "second" })).send("c");
    expect(warnings()).toHaveLength(1);
  });

  test.each<[why: string, prepare: (broker: EmbeddedBroker) => Promise<{ warnings(): string[] }>]>([
    [
      "the client subscribed before sending",
      async (broker) => {
        const { danube, warnings } = client(broker);
        const { send } = await danube.createProducer({ topic, dispatch });
        const orders = await danube.subscribe({ topic, subscription: "billing" });
        await orders.close();
        await send("a");
        return { warnings };
      },
    ],
    [
      "a subscribe() call is still in progress",
      async (broker) => {
        const { danube, warnings } = client(broker);
        const subscribing = danube.subscribe({ topic, subscription: "billing" });
        await (await danube.createProducer({ topic, dispatch })).send("a");
        await subscribing;
        return { warnings };
      },
    ],
    [
      "the topic already existed",
      async (broker) => {
        await broker.createTopic(topic, { dispatch });
        const { danube, warnings } = client(broker);
        await (await danube.createProducer({ topic })).send("a");
        return { warnings };
      },
    ],
    [
      'the "subscriptions" option is an empty array',
      async (broker) => {
        const { danube, warnings } = client(broker);
        await (await danube.createProducer({ topic, dispatch, subscriptions: [] })).send("a");
        return { warnings };
      },
    ],
    [
      "the topic is non-reliable",
      async (broker) => {
        const { danube, warnings } = client(broker);
        await (await danube.createProducer({ topic })).send("a");
        return { warnings };
      },
    ],
    [
      "another client has subscribed",
      async (broker) => {
        const { danube, warnings } = client(broker);
        const { send } = await danube.createProducer({ topic, dispatch });
        await client(broker).danube.subscribe({ topic, subscription: "billing" });
        await send("a");
        return { warnings };
      },
    ],
  ])("does not warn if %s", async (_, prepare) => {
    const { warnings } = await prepare(await start());
    // Allow time for the broker to list the subscriptions.
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(warnings()).toEqual([]);
  });
});

test.each<Partial<ConnectOptions>>([{ transport: "node" }, { interceptors: [(next) => next] }])(
  "creates a subscription through a Connect transport with the options %o",
  async (options) => {
    const broker = await start();
    await broker.createTopic(topic);
    await client(broker, options).danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    expect(await createAdmin(broker).subscriptions.list(topic)).toEqual(["billing"]);
  },
);

test("creates a missing subscription even if its failure policy exists", async () => {
  const { danube, broker, admin } = await createFixture();
  await broker.createTopic(topic);
  await broker.publish(topic, "earlier");
  await admin.subscriptions.setFailurePolicy(topic, "billing", {});
  await (await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] })).send("order");
  expect(await nextTexts(await danube.subscribe({ topic, subscription: "billing" }), 1)).toEqual(["order"]);
});
