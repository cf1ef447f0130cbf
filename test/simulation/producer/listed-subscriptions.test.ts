import { describe, expect } from "vitest";
import type { SubscriptionType } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { crossProduct } from "../../support/tables.ts";
import { setUp, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const options = { topic, subscriptions: [{ name: "billing" }, { name: "mail" }] };
const messages = ["a", "b", "c", "d", "e", "f"];

/** Creates a topic that has only the subscription `billing`. */
async function existingTopic(sim: Simulation, partitions: number | undefined, broker?: BrokerOptions) {
  const fixture = await setUp(sim, { brokers: 3, ...broker });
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
});

describe.each(crossProduct({ brokers: [1, 3], partitions: [undefined, 3] }))("%j", ({ brokers, partitions }) => {
  const listing = (type: SubscriptionType) => ({ topic, subscriptions: [{ name: "mail", type }] });

  scenario.each(["exclusive", "failover", "key-shared"] as const)("a missing %s one is created", async (sim, type) => {
    await existingTopic(sim, partitions, { brokers, faults: "0.23" });
    const danube = sim.spawn().connect();
    const { send } = await danube.createProducer(listing(type));
    await Promise.all(messages.map((text) => send(text)));
    expect([await retained(sim, type), warningsOf(danube)]).toEqual([messages, []]);
  });

  scenario.each(["exclusive", "failover"] as const)(
    "an offline, named %s consumer keeps its place",
    async (sim, type) => {
      const { cluster, danube } = await existingTopic(sim, partitions, { brokers, faults: "0.23" });
      await (await danube.subscribe({ topic, subscription: "mail", type, name: "mail-1" })).close();
      const before = cluster.calls("Subscribe");
      const { send } = await sim.spawn().connect().createProducer(listing(type));
      await Promise.all(messages.map((text) => send(text)));
      expect([cluster.calls("Subscribe") - before, await retained(sim, type, "mail-1")]).toEqual([0, messages]);
    },
  );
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
    expect([await retained(sim, "exclusive", "mail-1"), warningsOf(other)]).toEqual([messages, []]);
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

describe.each([undefined, 3])("a subscription that has moved with its topic (partitions: %s)", (partitions) => {
  scenario.each(["exclusive", "failover"] as const)("stays open to a named %s consumer", async (sim, type) => {
    const { admin, danube } = await setUp(sim, { brokers: 3 });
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

scenario("createProducer waits out an outage of Subscribe", async (sim) => {
  const { cluster } = await existingTopic(sim, 3);
  const end = cluster.fault({ rpc: "Subscribe", code: 14, message: "not now", times: 10_000 });
  const creating = sim.spawn().connect().createProducer(options);
  await sim.sleep(20_000);
  end();
  await (await creating).send("a");
  expect(await retained(sim)).toEqual(["a"]);
});

scenario.slow("the last of 300 subscriptions receives every message at once", async (sim) => {
  const { danube } = await setUp(sim, { faults: "0.23" });
  const subscriptions = Array.from({ length: 300 }, (_, i) => ({ name: `service-${i}` }));
  const { send } = await danube.createProducer({ topic, subscriptions });
  const last = await sim.spawn().connect().subscribe({ topic, subscription: "service-299", name: "live" });
  await Promise.all(messages.map((text) => send(text)));
  const { handled } = await last.run(() => {}, { forMs: 200 });
  expect(handled).toBe(messages.length);
});

describe("an entry without a type, after its topic has moved", () => {
  const untyped = { topic, subscriptions: [{ name: "mail" }] };

  async function moved(sim: Simulation, type: SubscriptionType) {
    const fixture = await setUp(sim, { brokers: 3 });
    const { admin, danube } = fixture;
    const mail = await danube.subscribe({ topic, subscription: "mail", type, create: { dispatch: "reliable" } });
    await (await danube.createProducer({ topic })).send("handled");
    await mail.run(() => {}, { limit: 1 });
    await danube.close();
    await sim.sleep(10_000);
    await admin.topics.unload(topic);
    await sim.sleep(5_000);
    return fixture;
  }

  scenario("leaves an exclusive subscription exclusive", async (sim) => {
    await moved(sim, "exclusive");
    await sim.spawn().connect().createProducer(untyped);
    const subscribe = (name: string) =>
      sim.spawn().connect().subscribe({ topic, subscription: "mail", type: "exclusive", name });
    await subscribe("one");
    await expect(subscribe("two")).rejects.toMatchObject({ code: "EXCLUSIVE_CONSUMER" });
  });

  scenario("loads a key-shared subscription with its type", async (sim) => {
    const { cluster } = await moved(sim, "key-shared");
    const before = cluster.calls("Subscribe");
    const { send } = await sim.spawn().connect().createProducer(untyped);
    expect(cluster.calls("Subscribe") - before).toBe(1);
    const received: string[] = [];
    const mail = { topic, subscription: "mail", type: "key-shared" } as const;
    const consumers = await Promise.all(
      ["one", "two"].map((name) =>
        sim
          .spawn()
          .connect()
          .subscribe({ ...mail, name }),
      ),
    );
    const runs = consumers.map((consumer, i) => consumer.run(() => void received.push(`${i}`), { forMs: 5_000 }));
    await sim.sleep(1_000);
    await Promise.all(messages.map((text) => send(text, { key: "ada" })));
    await Promise.all(runs);
    expect([received.length, new Set(received).size]).toEqual([messages.length, 1]);
  });

  scenario.each([{ code: 7, message: "denied" }, { delayMs: 60_000 }])("needs no admin API: %j", async (sim, fault) => {
    const { cluster } = await moved(sim, "shared");
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...fault });
    const danube = sim.spawn().connect();
    const { send } = await danube.createProducer({ ...untyped, createTimeoutMs: 2_000 });
    await send("a");
    expect([await retained(sim), warningsOf(danube)]).toEqual([["a"], []]);
  });
});
