import type { Interceptor } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import type { SubscriptionType } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, setUp, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const options = { topic, subscriptions: [{ name: "billing" }, { name: "mail" }] };
const messages = ["a", "b", "c", "d", "e", "f"];

/** Creates a topic that has only the subscription `billing`. */
async function existingTopic(sim: Simulation, partitions: number | undefined, broker?: BrokerOptions) {
  const fixture = await setUp(sim, { generation: "0.15", brokers: 3, ...broker });
  await fixture.danube.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }] });
  return fixture;
}

/** Returns what `mail` has retained for a consumer that starts now. */
async function retained(sim: Simulation, type?: SubscriptionType, name?: string): Promise<string[]> {
  const received: string[] = [];
  const mail = await sim.spawn().connect().subscribe({ topic, subscription: "mail", type, name });
  await mail.run((message) => void received.push(message.text()), { forMs: 2_000 });
  return received.sort();
}

describe.each([undefined, 3])("a subscription that an existing topic lacks (partitions: %s)", (partitions) => {
  scenario.each([1, 600])("is created before the first send (RTT: %i ms)", async (sim, rttMs) => {
    await existingTopic(sim, partitions);
    const danube = sim.spawn({ rttMs }).connect();
    const { send } = await danube.createProducer(options);
    await Promise.all(messages.map((text) => send(text)));
    expect([await retained(sim), warningsOf(danube)]).toEqual([messages, []]);
  });

  scenario("is created for a lazy producer whose client is closing", async (sim) => {
    await existingTopic(sim, partitions);
    const app = sim.spawn();
    const danube = app.connect();
    const { send } = app.modules.lazyProducer(danube, options);
    await Promise.all([...messages.map((text) => send(text)), danube.close()]);
    expect(await retained(sim)).toEqual(messages);
  });

  scenario("is created once by the later requests of a Worker", async (sim) => {
    const { cluster } = await existingTopic(sim, partitions);
    const before = cluster.calls("Subscribe");
    const worker = sim.startWorker();
    const client = worker.connect({ brokers: cluster.urls });
    const { send } = (await worker.request(() => client.createProducer(options))) ?? expect.unreachable();
    await sim.sleep(60_000);
    await Promise.all(messages.map((text) => worker.request(() => send(text))));
    expect(cluster.calls("Subscribe") - before).toBe(partitions ?? 1);
    expect(await retained(sim)).toEqual(messages);
  });

  scenario.each(["exclusive", "failover", "key-shared"] as const)(
    "is only reported in a cluster if it is %s",
    async (sim, type) => {
      const { cluster } = await existingTopic(sim, partitions);
      const before = cluster.calls("Subscribe");
      const danube = sim.spawn().connect();
      const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "mail", type }] });
      await Promise.all(messages.map((text) => send(text)));
      expect([warningsOf(danube), cluster.calls("Subscribe")]).toEqual([["SUBSCRIPTION_MISSING"], before]);
    },
  );
});

describe.each([undefined, 3])("on a standalone broker (partitions: %s)", (partitions) => {
  const listing = (type: SubscriptionType) => ({ topic, subscriptions: [{ name: "mail", type }] });

  scenario.each(["exclusive", "failover", "key-shared"] as const)("a missing %s one is created", async (sim, type) => {
    await existingTopic(sim, partitions, { brokers: 1, faults: "0.15.1" });
    const danube = sim.spawn().connect();
    const { send } = await danube.createProducer(listing(type));
    await Promise.all(messages.map((text) => send(text)));
    expect([await retained(sim, type), warningsOf(danube)]).toEqual([messages, []]);
  });

  scenario.each(["exclusive", "failover"] as const)(
    "an offline, named %s consumer keeps its place",
    async (sim, type) => {
      const { cluster, danube } = await existingTopic(sim, partitions, { brokers: 1, faults: "0.15.1" });
      await (await danube.subscribe({ topic, subscription: "mail", type, name: "mail-1" })).close();
      const before = cluster.calls("Subscribe");
      const { send } = await sim.spawn().connect().createProducer(listing(type));
      await Promise.all(messages.map((text) => send(text)));
      expect([cluster.calls("Subscribe") - before, await retained(sim, type, "mail-1")]).toEqual([0, messages]);
    },
  );

  scenario("a refusal names deployTopic", async (sim) => {
    const { cluster } = await existingTopic(sim, partitions, { brokers: 1 });
    cluster.fault({ rpc: "Subscribe", ...denied, times: 100 });
    const creating = sim.spawn().connect().createProducer(listing("exclusive"));
    await expect(creating.then(({ send }) => send("a"))).rejects.toMatchObject({
      code: "PERMISSION_DENIED",
      message: expect.stringMatching(/subscription mail of .* deployTopic/),
    });
  });
});

describe("on a standalone broker with partitions", () => {
  const mail = { topic, subscriptions: [{ name: "mail", type: "exclusive" }] } as const;

  scenario("a named consumer keeps its place in a partition that was added", async (sim) => {
    const { admin, danube } = await existingTopic(sim, 2, { brokers: 1 });
    const named = { topic, subscription: "mail", type: "exclusive", name: "mail-1" } as const;
    await (await danube.subscribe(named)).close();
    await admin.topics.create(topic, { dispatch: "reliable", partitions: 3, grow: true, onGrowth() {} });
    const other = sim.spawn().connect();
    const { send } = await other.createProducer(mail);
    await Promise.all(messages.map((text) => send(text)));
    expect(warningsOf(other)).toEqual(["SUBSCRIPTION_MISSING"]);
    await expect(sim.spawn().connect().subscribe(named)).resolves.toBeDefined();
  });

  scenario.each([0, 5_000])("producers that send to one partition each lose nothing (%i ms apart)", async (sim, ms) => {
    await existingTopic(sim, 6, { brokers: 1 });
    const clients = messages.map(() => sim.spawn().connect());
    const sends = clients.map(async (danube, i) => {
      await sim.sleep(i * ms);
      await (await danube.createProducer({ ...mail, route: () => i })).send(messages[i] as string);
    });
    await Promise.all(sends);
    expect([await retained(sim, "exclusive"), clients.flatMap(warningsOf)]).toEqual([messages, []]);
  });
});

describe("a broker that may have reloaded the topic gets no exclusive consumer", () => {
  const consumer = { topic, subscription: "mail", type: "exclusive", name: "mail-1" } as const;

  scenario.each<[string, BrokerOptions]>([
    ["a cluster of one broker", { generation: "0.15", mode: "cluster" }],
    ["a standalone Danube 0.23 without ManageTopic", { generation: "0.23" }],
  ])("%s", async (sim, _, broker) => {
    const { cluster, danube } = await existingTopic(sim, undefined, { ...broker, brokers: 1 });
    await (await danube.subscribe(consumer)).close();
    await cluster.restart(0);
    await sim.sleep(5_000);
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied, times: 100 });
    const app = sim.spawn();
    await app.connect().createProducer({ topic, subscriptions: [{ name: "mail", type: "exclusive" }] });
    expect(app.warnings().map(({ message }) => message)).toEqual([expect.stringContaining("deployTopic()")]);
    await expect(danube.subscribe(consumer)).resolves.toBeDefined();
  });
});

scenario("Danube 0.17 or later may reload topics, even if it does not find an owner for a namespace", async (sim) => {
  const { cluster } = await existingTopic(sim, undefined, { generation: "0.17", brokers: 1 });
  cluster.fault({ rpc: "ExplainConsumerStall", ...denied, times: 100 });
  const app = sim.spawn();
  const interceptors: Interceptor[] = [
    (next) => (request) =>
      !request.stream && Reflect.get(request.message, "topic") === "/default/"
        ? next({ ...request, message: { ...request.message, topic: "/default/none" } as never })
        : next(request),
  ];
  await app.connect({ interceptors }).createProducer({ topic, subscriptions: [{ name: "mail", type: "exclusive" }] });
  expect(app.warnings().map(({ code }) => code)).toEqual(["SUBSCRIPTION_MISSING"]);
});

describe.each([undefined, 3])("a subscription that has moved with its topic (partitions: %s)", (partitions) => {
  scenario.each(["exclusive", "failover"] as const)("stays open to a named %s consumer", async (sim, type) => {
    const { admin, danube } = await setUp(sim, { generation: "0.15", brokers: 3 });
    const consumer = { topic, subscription: "mail", type, name: "mail-1" };
    const first = await danube.subscribe({ ...consumer, create: { dispatch: "reliable", partitions } });
    await first.close();
    await admin.topics.unload(topic);
    await sim.sleep(5_000);
    const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "mail", type }] });
    await Promise.all(messages.map((text) => send(text)));
    await expect(sim.spawn().connect().subscribe(consumer)).resolves.toBeDefined();
  });
});

scenario("a named consumer of an exclusive subscription that a producer created is told the cure", async (sim) => {
  const { danube } = await setUp(sim, { generation: "0.15" });
  await danube.createProducer({ topic, subscriptions: [{ name: "mail", type: "exclusive" }] });
  const consumer = { topic, subscription: "mail", type: "exclusive" } as const;
  await expect(danube.subscribe({ ...consumer, name: "mail-1" })).rejects.toMatchObject({
    code: "EXCLUSIVE_CONSUMER",
    message: expect.stringContaining('omit "name"'),
  });
  await expect(danube.subscribe(consumer)).resolves.toBeDefined();
});

describe("a partition whose subscription cannot be created", () => {
  scenario("rejects sends while the broker refuses", async (sim) => {
    const { cluster } = await existingTopic(sim, 3);
    const { send } = await sim.spawn().connect().createProducer(options);
    const end = cluster.fault({ rpc: "Subscribe", ...denied, times: 100 });
    await expect(send("a", { key: "k" })).rejects.toMatchObject({ code: "PERMISSION_DENIED", outcome: "not-sent" });
    end();
    await send("b", { key: "k" });
    expect(await retained(sim)).toEqual(["b"]);
  });

  scenario("holds its messages back during an outage that outlasts the check", async (sim) => {
    const { cluster } = await existingTopic(sim, 3);
    const { send } = await sim.spawn().connect().createProducer(options);
    const end = cluster.fault({ rpc: "Subscribe", code: 14, message: "not now", times: 10_000 });
    const sending = send("a");
    await sim.sleep(40_000);
    end();
    await sending;
    expect(await retained(sim)).toEqual(["a"]);
  });
});

scenario("a broker without Nack gets no consumer that could displace a running one", async (sim) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.5" });
  await danube.subscribe({ topic, subscription: "mail", type: "exclusive", create: { dispatch: "reliable" } });
  const before = cluster.calls("Subscribe");
  const other = sim.spawn().connect();
  await other.createProducer({ topic, subscriptions: [{ name: "mail", type: "exclusive" }] });
  expect([warningsOf(other), cluster.calls("Subscribe")]).toEqual([["SUBSCRIPTION_MISSING"], before]);
});

scenario.slow("createProducer waits for more temporary consumers than a connection may reset at once", async (sim) => {
  const { danube } = await setUp(sim, { generation: "0.15", faults: "0.15.1" });
  const subscriptions = Array.from({ length: 300 }, (_, i) => ({ name: `service-${i}` }));
  const { send } = await danube.createProducer({ topic, subscriptions });
  const last = await sim.spawn().connect().subscribe({ topic, subscription: "service-299", name: "live" });
  // A temporary consumer that is still connected would take every second message.
  await Promise.all(messages.map((text) => send(text)));
  const { handled } = await last.run(() => {}, { forMs: 200 });
  expect(handled).toBe(messages.length);
});
