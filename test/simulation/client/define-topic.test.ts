// Whichever process starts first creates a defined topic with all its subscriptions.

import { describe, expect } from "vitest";
import type { Danube, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { replaceWithEmpty } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const all = numberedTexts(6);
const subscriptions = [
  { name: "billing" },
  { name: "mail", type: "exclusive" },
  { name: "audit", type: "failover" },
] as const;

const brokers: Record<string, BrokerOptions> = {
  "a standalone broker": { faults: "0.23" },
  "a cluster": { faults: "0.23", brokers: 3 },
};

/** Each process defines the topic with its own copy of the package. */
function spawn(sim: Simulation, partitions: number | undefined) {
  const app = sim.spawn();
  return { app, danube: app.connect(), ...app.modules.defineTopic({ topic, partitions, subscriptions }) };
}

async function publish(danube: Danube): Promise<void> {
  // Without the list, this producer creates nothing.
  const { send } = await danube.createProducer({ topic, create: false });
  await Promise.all(all.map((text) => send(text)));
}

async function read(danube: Danube, options: SubscribeOptions): Promise<string[]> {
  const texts: string[] = [];
  await using subscription = await danube.subscribe(options);
  await subscription.run(({ text }) => void texts.push(text()), { forMs: 3_000 });
  return texts.toSorted();
}

async function expectAllToReceive(sim: Simulation, partitions: number | undefined, except = ""): Promise<void> {
  const { danube, consumers } = spawn(sim, partitions);
  await publish(danube);
  for (const options of Object.values(consumers).filter(({ subscription }) => subscription !== except)) {
    expect(await read(danube, options), options.subscription).toEqual(all);
  }
}

describe.each(Object.keys(brokers))("on %s", (name) => {
  describe.each([undefined, 3])("partitions: %s", (partitions) => {
    scenario.each(["producer", "billing", "mail"] as const)("%s creates every subscription", async (sim, first) => {
      await sim.startCluster(brokers[name]);
      const { app, danube, producer, consumers } = spawn(sim, partitions);
      await (first === "producer" ? danube.createProducer(producer) : danube.subscribe(consumers[first]));
      await danube.close();
      await expectAllToReceive(sim, partitions);
      expect(app.warnings()).toEqual([]);
    });
  });

  scenario("a consumer that reads one share creates its subscription in the others too", async (sim) => {
    await sim.startCluster(brokers[name]);
    const { danube, consumers } = spawn(sim, 3);
    await (await danube.subscribe({ ...consumers.mail, partitions: { share: 0, of: 3 } })).close();
    await expectAllToReceive(sim, 3);
  });

  scenario.each([undefined, { share: 0, of: 3 }])(
    "named consumers do not lock themselves out (partitions: %j)",
    async (sim, own) => {
      await sim.startCluster(brokers[name]);
      const { app, danube, consumers } = spawn(sim, 3);
      const named = { ...consumers.mail, name: "mail-1", partitions: own };
      const [, mail] = await Promise.all([danube.subscribe(consumers.billing), danube.subscribe(named)]);
      await sim.sleep(5_000);
      expect([mail.status().ready, app.warnings()]).toEqual([true, []]);
    },
  );

  scenario("a producer that starts just after a consumer finds every subscription", async (sim) => {
    await sim.startCluster(brokers[name]);
    const [first, second] = [spawn(sim, 3), spawn(sim, 3)];
    const subscribing = first.danube.subscribe(first.consumers.billing);
    await sim.sleep(700);
    const { send } = await second.danube.createProducer(second.producer);
    await Promise.all([subscribing, ...all.map((text) => send(text))]);
    expect([await read(second.danube, second.consumers.mail), second.app.warnings()]).toEqual([all, []]);
  });
});

scenario("a consumer creates its own subscription only once, and does not wait for itself", async (sim) => {
  const cluster = await sim.startCluster(brokers["a cluster"]);
  const [plain, defined] = [sim.spawn().connect(), spawn(sim, undefined)];
  const startedAt = sim.now();
  await plain.createProducer({ topic: "/default/other", subscriptions });
  const [producerMs, subscribes] = [sim.now() - startedAt, cluster.calls("Subscribe")];
  await defined.danube.subscribe(defined.consumers.billing);
  // One more call checks the dispatch.
  expect(cluster.calls("Subscribe") - subscribes).toBe(subscriptions.length + 1);
  expect(sim.now() - startedAt - producerMs).toBeLessThan(producerMs + 500);
});

scenario("a consumer completes a topic that another client has created a moment earlier", async (sim) => {
  const cluster = await sim.startCluster(brokers["a cluster"]);
  const { danube, consumers } = spawn(sim, undefined);
  cluster.fault({ rpc: "CreateProducer", delayMs: 2_000 });
  const subscribing = danube.subscribe(consumers.billing);
  await sim.sleep(1_000).then(() => cluster.createTopic(topic, { dispatch: "reliable" }));
  await (await subscribing).close();
  await expectAllToReceive(sim, undefined);
});

scenario("a consumer that gives up while it creates the topic still completes it", async (sim) => {
  const cluster = await sim.startCluster(brokers["a cluster"]);
  const { app, danube, consumers } = spawn(sim, undefined);
  cluster.fault({ rpc: "Nack", delayMs: 300, times: 100 });
  const subscribing = danube.subscribe({ ...consumers.billing, signal: app.timeoutSignal(500) });
  await expect(subscribing).rejects.toMatchObject({ code: "CANCELED" });
  expect(cluster.topics().map((state) => state.topic)).toContain(topic);
  await danube.close();
  await expectAllToReceive(sim, undefined, "billing");
});

scenario("a consumer recreates the subscriptions of a broker that has lost its data", async (sim) => {
  const cluster = await sim.startCluster({});
  const { danube, consumers } = spawn(sim, 3);
  await danube.subscribe(consumers.billing);
  await replaceWithEmpty(sim, cluster);
  await sim.sleep(30_000);
  await expectAllToReceive(sim, 3, "billing");
});

scenario("a consumer leaves an existing topic's subscriptions alone", async (sim) => {
  const cluster = await sim.startCluster({});
  await cluster.createTopic(topic, { dispatch: "reliable" });
  const { app, danube, consumers } = spawn(sim, undefined);
  await danube.subscribe(consumers.billing);
  expect(await app.connectAdmin().subscriptions.list(topic)).toEqual(["billing"]);
});

scenario("a non-reliable topic is created without subscriptions", async (sim) => {
  await sim.startCluster({});
  const app = sim.spawn();
  const { producer, consumers } = app.modules.defineTopic({ topic, dispatch: "non-reliable", subscriptions });
  const danube = app.connect();
  await danube.subscribe(consumers.billing);
  expect((await danube.createProducer(producer)).dispatch).toBe("non-reliable");
  expect(await app.connectAdmin().subscriptions.list(topic)).toEqual(["billing"]);
});
