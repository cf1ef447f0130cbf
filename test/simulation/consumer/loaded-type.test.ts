// Brokers ignore the type of every consumer but the first, and store that of the latest.

import { describe, expect } from "vitest";
import type { SubscribeOptions, SubscriptionType } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { rejection } from "../../support/outcomes.ts";
import { denied, failure, ownerOf, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subscription = "billing";
const conflict = (message: RegExp) => failure("TOPIC_CONFLICT", message);

/** Starts a producer that lists the subscription with `type`. */
async function start(sim: Simulation, type?: SubscriptionType, partitions?: number) {
  const fixture = await setUp(sim, { brokers: 2 });
  const { cluster, app, danube, admin } = fixture;
  const { send } = await danube.createProducer({ topic, partitions, subscriptions: [{ name: subscription, type }] });
  const subscribe = (type: SubscriptionType, more?: Partial<SubscribeOptions>) =>
    sim
      .spawn()
      .connect()
      .subscribe({ topic, subscription, type, ...more });

  return {
    ...fixture,
    send,
    subscribe,
    publish: (count: number) => Promise.all(numberedTexts(count).map((text) => send(text))),
    visit: async (type: SubscriptionType, more?: Partial<SubscribeOptions>) => (await subscribe(type, more)).close(),
    move: () => cluster.moveTopic(topic, 1 - ownerOf(cluster, topic)),
    async deploy(type?: SubscriptionType): Promise<string[]> {
      const definition = app.modules.defineTopic({ topic, partitions, subscriptions: [{ name: subscription, type }] });
      return (await app.modules.deployTopic(danube, admin, definition)).differences;
    },
    async runSeeks(message: string): Promise<void> {
      for (const [, name = "", offset] of message.matchAll(/subscriptions seek (\S+) billing (\d+)/g)) {
        await admin.subscriptions.seek(name, subscription, Number(offset));
      }
    },
  };
}

describe("subscribe", () => {
  scenario.each([
    ["key-shared", "shared"],
    ["key-shared", "failover"],
    ["failover", "shared"],
    ["failover", "key-shared"],
  ] as const)("rejects a %s consumer of a %s subscription every time", async (sim, type, loaded) => {
    const { cluster, subscribe } = await start(sim, loaded);
    const expected = conflict(new RegExp(`must be ${type}, but was last joined as ${loaded};`));
    await expect(subscribe(type)).rejects.toMatchObject(expected);
    await expect(subscribe(type)).rejects.toMatchObject(expected);
    expect(cluster.calls("SeekSubscription")).toBe(0);
  });

  scenario.each([
    ["key-shared", "key-shared", 1],
    ["failover", "failover", 1],
    ["failover", "exclusive", 1],
    ["shared", "key-shared", 0],
    ["exclusive", "shared", 0],
  ] as const)("accepts a %s consumer of a %s subscription after %i queries", async (sim, type, loaded, queries) => {
    const { cluster, subscribe } = await start(sim, loaded);
    const before = cluster.calls("GetSubscriptionFailurePolicy");
    await subscribe(type);
    expect(cluster.calls("GetSubscriptionFailurePolicy") - before).toBe(queries);
  });

  scenario.each([undefined, 3])("prints commands that keep the backlog (partitions: %s)", async (sim, partitions) => {
    const { subscribe, publish, runSeeks } = await start(sim, undefined, partitions);
    const old = await subscribe("shared");
    await publish(6);
    await old.run(() => {}, { limit: 6 });
    await old.close();
    await publish(12);
    await runSeeks(String(await rejection(subscribe("key-shared"))));
    const received: string[] = [];
    await (await subscribe("key-shared")).run(({ text }) => void received.push(text()), { forMs: 3_000 });
    expect(received.toSorted()).toEqual(numberedTexts(12).toSorted());
  });

  scenario.each([
    [512, /seek \/default\/orders billing 0`/],
    [513, /drain the backlog to at most 512 .* billing TIME`/],
  ] as const)("with a backlog of %i, advises %s", async (sim, backlog, advice) => {
    const { subscribe, publish } = await start(sim);
    await publish(backlog);
    await expect(subscribe("key-shared")).rejects.toMatchObject(conflict(advice));
  });

  scenario("advises no offset if the position is unknown", async (sim) => {
    const { cluster, subscribe } = await start(sim);
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
    await expect(subscribe("key-shared")).rejects.toMatchObject(conflict(/billing TIME`/));
  });

  scenario("advises no offset for a name with a slash, whose backlog brokers do not report", async (sim) => {
    const { subscribe, visit, publish } = await start(sim);
    const team = { subscription: "team/billing" };
    await visit("shared", team);
    await publish(3);
    await expect(subscribe("key-shared", team)).rejects.toMatchObject(conflict(/billing TIME`/));
  });

  scenario("joins no partition if one has another type, and ignores unselected ones", async (sim) => {
    const { cluster, subscribe, visit } = await start(sim, "key-shared", 3);
    await visit("shared", { partitions: [2] });
    const before = cluster.calls("Subscribe");
    const seeksOnePartition = /run `danube-js subscriptions seek \S+-part-2 billing 0`/;
    await expect(subscribe("key-shared")).rejects.toMatchObject(conflict(seeksOnePartition));
    expect(cluster.calls("Subscribe")).toBe(before);
    await subscribe("key-shared", { partitions: [0, 1] });
  });

  scenario("advises deleting the subscription of a non-reliable topic", async (sim) => {
    const { danube, admin } = await setUp(sim);
    const options = { topic, subscription, create: { dispatch: "non-reliable" } } as const;
    await (await danube.subscribe(options)).close();
    const subscribe = () => danube.subscribe({ ...options, type: "failover" });
    await expect(subscribe()).rejects.toMatchObject(conflict(/subscriptions unsubscribe \/default\/orders billing`$/));
    await admin.subscriptions.unsubscribe(topic, subscription);
    await subscribe();
  });

  scenario("accepts any type if the subscription is not loaded", async (sim) => {
    const { danube, subscribe, move } = await start(sim);
    await danube.close();
    await move();
    await subscribe("key-shared");
  });

  scenario("accepts a replica whose sibling has loaded the subscription since its query", async (sim) => {
    const { cluster, admin, subscribe } = await start(sim);
    await admin.subscriptions.seek(topic, subscription, "beginning");
    cluster.fault({ rpc: "Nack", delayMs: 300 });
    await Promise.all([subscribe("key-shared"), subscribe("key-shared")]);
  });

  scenario("accepts a replica if its type is stored a moment after the subscription is found loaded", async (sim) => {
    const { cluster, subscribe } = await start(sim);
    const subscribing = subscribe("key-shared");
    await sim.sleep(500);
    // The embedded broker stores types immediately, so a consumer that skips the check stands in for a slow write.
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied, times: 1 });
    await Promise.all([subscribing, subscribe("key-shared")]);
  });

  scenario.each([denied, { code: 14, times: 100 }, { delayMs: 60_000 }])("proceeds after %j", async (sim, fault) => {
    const { cluster, subscribe } = await start(sim);
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...fault });
    await subscribe("key-shared");
  });

  scenario("queries the type through the admin option", async (sim) => {
    const { cluster, danube, admin } = await start(sim);
    const options = { topic, subscription, type: "key-shared" } as const;
    // The client remembers this refusal, and the admin client does not share it.
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied, times: 1 });
    await danube.subscribe({ ...options, subscription: "other" });
    await expect(danube.subscribe({ ...options, admin })).rejects.toMatchObject(conflict(/last joined as shared/));
  });

  scenario("checks neither a reconnection nor an added partition", async (sim) => {
    const { admin, visit } = await start(sim, "key-shared", 2);
    const replica = sim.spawn();
    const billing = await replica.connect().subscribe({ topic, subscription, type: "key-shared" });
    await admin.topics.create(topic, { dispatch: "reliable", partitions: 3, grow: true });
    await visit("shared");
    replica.link.reset();
    await sim.sleep(70_000);
    expect(billing.status().partitions.map(({ state }) => state)).toEqual(["attached", "attached", "attached"]);
  });
});

scenario("after a move, a producer loads the listed type instead of a visitor's", async (sim) => {
  const { send, subscribe, visit, move } = await start(sim, "key-shared");
  await send("before");
  await visit("shared");
  await move();
  await send("after");
  await sim.sleep(2_000);
  await subscribe("key-shared");
});

scenario.each([
  ["reliable", /keep the backlog, .* billing TIME`/],
  ["non-reliable", /subscriptions unsubscribe/],
] as const)("NOT_KEY_SHARED gives the procedure for a %s topic", async (sim, dispatch, procedure) => {
  const { cluster, app, danube } = await setUp(sim);
  const options = { topic, subscription, create: { dispatch } };
  await (await danube.subscribe(options)).close();
  cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied });
  const billing = await danube.subscribe({ ...options, type: "key-shared", keys: ["eu-*"] });
  await cluster.publish(topic, "1", { key: "us-1" });
  await texts(billing, 1);
  await sim.sleep(100);
  const warning = { code: "NOT_KEY_SHARED", message: expect.stringMatching(procedure) };
  expect(app.events).toContainEqual(expect.objectContaining(warning));
});

describe("deployTopic", () => {
  scenario.each([
    ["key-shared", "shared"],
    ["exclusive", "shared"],
    [undefined, "failover"],
  ] as const)("reports the entry type %s of a %s subscription until it is changed", async (sim, type, loaded) => {
    const { cluster, deploy, runSeeks } = await start(sim, loaded, 2);
    const differences = await deploy(type);
    expect(differences).toEqual([
      expect.stringMatching(`must be ${type ?? "shared"}, but was last joined as ${loaded}`),
    ]);
    expect(cluster.calls("SeekSubscription")).toBe(0);
    await runSeeks(differences.join());
    expect(await deploy(type ?? "shared")).toEqual([]);
  });

  scenario.each([
    [undefined, "shared"],
    ["key-shared", "key-shared"],
    ["key-shared", "exclusive"],
    ["exclusive", "failover"],
  ] as const)("does not report the entry type %s of a %s subscription", async (sim, type, loaded) => {
    const { deploy } = await start(sim, loaded);
    expect(await deploy(type)).toEqual([]);
  });
});
