import { describe, expect } from "vitest";
import type { Admin, AdminOptions } from "../../../src/entries/admin.ts";
import type { Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, failoverMs, ownerOf, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// The move that `sharedStorage` enables must not unload a topic while a new leader cannot reassign it.

const topic = "/default/orders";
const electionMs = 45_000;
const backlog = 300;
/** The topic is on a follower, so that the other brokers can fail without interrupting its consumer. */
const [leader, home, follower] = [0, 1, 2];

interface Consumer {
  subscription: Pick<Subscription, "status" | "close">;
  handled: string[];
}

async function start(sim: Simulation, options: BrokerOptions = {}) {
  const faults = ["lag-is-lost", "unload-after-election-orphans-topic"] as const;
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, failoverMs, faults, ...options });
  await cluster.createTopic(topic);
  if (cluster.urls.length > 1) {
    await cluster.moveTopic(topic, home);
  }
  const app = sim.spawn();
  const danube = app.connect();
  const brokers = await sim.spawn().connectAdmin().brokers.list();
  const adminUrls = brokers.map(({ adminUrl }) => adminUrl);
  const connectAdmin = (adminOptions: Partial<AdminOptions> = {}) =>
    app.connectAdmin({ url: adminUrls.join(), ...adminOptions });
  let gate = Promise.withResolvers<void>();
  let published = 0;

  async function subscribe(admin: Admin = connectAdmin(), name = "billing"): Promise<Consumer> {
    const options = { topic, subscription: name, type: "exclusive", admin, sharedStorage: true } as const;
    const subscription = await danube.subscribe(options);
    const handled: string[] = [];
    void subscription.run(async ({ text }) => {
      await gate.promise;
      handled.push(text());
    });
    return { subscription, handled };
  }

  async function publish(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      await cluster.publish(topic, String(published++));
    }
  }

  /** Makes the broker skip messages. */
  async function lag(): Promise<void> {
    gate = Promise.withResolvers();
    await publish(backlog);
    gate.resolve();
  }

  const moves = () => app.events.filter((event) => event.type === "subscription-repaired" && event.how === "moved");

  /** Expects one unload between the two times, which recovers every message without a duplicate. */
  async function expectMove({ subscription, handled }: Consumer, from: number, to: number) {
    await sim.eventually(() => expect(cluster.calls("UnloadTopic")).toBe(1), to - sim.now());
    expect(sim.now()).toBeGreaterThanOrEqual(from);
    await sim.eventually(() => expect(new Set(handled).size).toBe(published), failoverMs);
    expect(handled).toHaveLength(published);
    expect(subscription.status().missed).toBe(0);
    expect(ownerOf(cluster, topic)).not.toBe(home);
    expect(moves()).toHaveLength(1);
    expect(app.warnings("ADMIN_FAILED")).toEqual([]);
  }

  /** Expects the move 45 s after `time`, plus the time that polls and the unload's own checks take. */
  const expectMoveAfterElection = (consumer: Consumer, time: number) =>
    expectMove(consumer, time + electionMs, time + electionMs + shortWaitMs);
  const expectPromptMove = (consumer: Consumer) => expectMove(consumer, 0, sim.now() + 5_000);
  return {
    cluster,
    app,
    danube,
    adminUrls,
    connectAdmin,
    subscribe,
    publish,
    lag,
    moves,
    expectMove,
    expectMoveAfterElection,
    expectPromptMove,
  };
}

describe("a healthy cluster", () => {
  scenario("a new consumer moves the topic immediately", async (sim) => {
    const { subscribe, lag, expectPromptMove } = await start(sim);
    const consumer = await subscribe();
    await lag();
    await expectPromptMove(consumer);
  });

  scenario.slow("a new consumer that may not read the leader's ranking first watches for 45 s", async (sim) => {
    const { cluster, subscribe, lag, expectMoveAfterElection } = await start(sim);
    cluster.fault({ rpc: "GetClusterBalance", ...denied });
    const startedAt = sim.now();
    const consumer = await subscribe();
    await lag();
    await expectMoveAfterElection(consumer, startedAt);
  });

  scenario.slow.each(["refuses connections", "drops packets"])(
    "an advertised admin address that %s delays a move only in the first 45 s",
    async (sim, failure) => {
      const { app, adminUrls, connectAdmin, subscribe, lag, expectMove } = await start(sim);
      const unreachable = adminUrls[leader] as string;
      const mapBrokerUrl = (url: string) =>
        url === unreachable && failure === "refuses connections" ? "http://127.0.0.1:1" : url;
      app.link.hang(unreachable);
      const consumer = await subscribe(connectAdmin({ url: adminUrls[home] as string, mapBrokerUrl }));
      await sim.sleep(electionMs + shortWaitMs);
      await lag();
      await expectMove(consumer, 0, sim.now() + 15_000);
    },
  );

  scenario.slow("an old restart does not delay the move of a later consumer", async (sim) => {
    const { cluster, connectAdmin, subscribe, lag, expectPromptMove } = await start(sim);
    const admin = connectAdmin();
    const first = await subscribe(admin);
    await sim.sleep(1_000);
    await first.subscription.close();
    await cluster.restart(leader);
    await sim.sleep(electionMs + 1_000);
    const consumer = await subscribe(admin);
    await lag();
    await expectPromptMove(consumer);
  });

  scenario.slow("a poll that close() cancels does not delay the move of a later consumer", async (sim) => {
    const { cluster, connectAdmin, subscribe, lag, expectPromptMove } = await start(sim);
    const admin = connectAdmin();
    cluster.fault({ rpc: "ListBrokers", broker: follower, delayMs: 3_000, times: 1 });
    const first = await subscribe(admin);
    await sim.sleep(1_000);
    await first.subscription.close();
    const consumer = await subscribe(admin);
    await lag();
    await expectPromptMove(consumer);
  });

  scenario("a gap on Danube 0.17 causes no poll", async (sim) => {
    const { cluster, subscribe, lag } = await start(sim, { generation: "0.17" });
    const { subscription } = await subscribe();
    const before = cluster.calls("ListBrokers");
    await lag();
    await sim.sleep(5_000);
    expect(subscription.status().missed).toBeGreaterThan(0);
    expect(cluster.calls("ListBrokers")).toBe(before);
  });

  scenario.slow("a gap within a minute after a move causes no further move", async (sim) => {
    const { cluster, subscribe, lag, expectPromptMove } = await start(sim);
    const consumer = await subscribe();
    await lag();
    await expectPromptMove(consumer);
    await lag();
    await sim.sleep(20_000);
    expect(consumer.subscription.status().missed).toBeGreaterThan(0);
    expect(cluster.calls("UnloadTopic")).toBe(1);
  });

  scenario("a standalone broker's refusal is reported immediately, and not retried", async (sim) => {
    const { cluster, app, subscribe, lag } = await start(sim, { brokers: 1 });
    await subscribe();
    await lag();
    await sim.sleep(5_000);
    expect(app.warnings("ADMIN_FAILED")).toMatchObject([{ message: expect.stringMatching(/standalone/) }]);
    await sim.sleep(70_000);
    expect(cluster.calls("UnloadTopic")).toBe(1);
  });

  scenario("consumers share their polls, which end when they close", async (sim) => {
    const { cluster, app, connectAdmin, subscribe } = await start(sim);
    const admin = connectAdmin();
    const consumers: Consumer[] = [];
    for (const name of ["a", "b", "c"]) {
      consumers.push(await subscribe(admin, name));
      await sim.sleep(200);
    }
    await sim.sleep(1_000);
    const before = cluster.calls("ListBrokers");
    await sim.sleep(20_000);
    // One call for the list, and one to each broker.
    expect(cluster.calls("ListBrokers") - before).toBe(10 * 4);
    await Promise.all(consumers.map(({ subscription }) => subscription.close()));
    const atClose = cluster.calls("ListBrokers");
    await sim.sleep(20_000);
    expect(cluster.calls("ListBrokers")).toBe(atClose);
    expect(app.warnings()).toEqual([]);
  });

  scenario.each([
    { generation: "0.17", type: "exclusive", sharedStorage: true },
    { generation: "0.15", type: "shared", sharedStorage: true },
    { generation: "0.15", type: "exclusive", sharedStorage: false },
  ] as const)("a consumer that never moves its topic does not poll: %j", async (sim, { generation, ...options }) => {
    const { cluster, danube, connectAdmin } = await start(sim, { generation });
    await danube.subscribe({ topic, subscription: "billing", admin: connectAdmin(), ...options });
    const before = cluster.calls("ListBrokers");
    await sim.sleep(10_000);
    expect(cluster.calls("ListBrokers")).toBe(before);
  });
});

describe("a broker that stops or starts", () => {
  scenario.each([5, 0, 35])("a gap %i s after the leader's death is recovered after 45 s", async (sim, seconds) => {
    const { cluster, subscribe, publish, lag, expectMoveAfterElection } = await start(sim);
    const consumer = await subscribe();
    await sim.sleep(electionMs);
    const killedAt = sim.now();
    await cluster.kill(leader);
    await sim.sleep(seconds * 1_000);
    await lag();
    await sim.sleep(1_000);
    await publish(100);
    await expectMoveAfterElection(consumer, killedAt);
  });

  scenario.slow("a leader that restarts between two polls postpones the move", async (sim) => {
    const { cluster, connectAdmin, adminUrls, subscribe, lag, expectMoveAfterElection } = await start(sim);
    const consumer = await subscribe(connectAdmin({ url: adminUrls[home] as string }));
    await sim.sleep(electionMs);
    const restartedAt = sim.now();
    await cluster.restart(leader);
    await sim.sleep(3_000);
    await lag();
    await expectMoveAfterElection(consumer, restartedAt);
  });

  scenario.slow("a follower that starts postpones the move", async (sim) => {
    const { cluster, subscribe, lag, expectMoveAfterElection } = await start(sim);
    const consumer = await subscribe();
    await cluster.kill(follower);
    await sim.sleep(2 * electionMs);
    const startedAt = sim.now();
    await cluster.restart(follower);
    await lag();
    await expectMoveAfterElection(consumer, startedAt);
  });

  scenario.slow.each(["kill", "suspend"] as const)(
    "the move waits for as long as a listed broker does not respond after %s",
    async (sim, stop) => {
      const { cluster, app, connectAdmin, adminUrls, subscribe, lag, moves } = await start(sim, {
        failoverMs: 150_000,
      });
      // The admin client finds the other brokers by itself.
      const { handled } = await subscribe(connectAdmin({ url: adminUrls[home] as string }));
      await sim.sleep(1_000);
      await cluster[stop](follower);
      await lag();
      await sim.sleep(149_000);
      expect(cluster.calls("UnloadTopic")).toBe(0);
      expect(app.warnings("ADMIN_FAILED")).toMatchObject([
        { message: expect.stringMatching(/still postponed, because broker 2 does not respond/) },
      ]);
      await sim.eventually(() => expect(handled).toHaveLength(backlog), 20_000);
      expect(moves()).toHaveLength(1);
    },
  );

  scenario.slow("the move follows the death of the only configured admin URL", async (sim) => {
    const { cluster, connectAdmin, adminUrls, subscribe, lag, expectMoveAfterElection } = await start(sim);
    const consumer = await subscribe(connectAdmin({ url: adminUrls[leader] as string }));
    await sim.sleep(1_000);
    const killedAt = sim.now();
    await cluster.kill(leader);
    await lag();
    await expectMoveAfterElection(consumer, killedAt);
  });

  scenario.slow("a consumer that starts while a dead broker is listed waits until after its expiry", async (sim) => {
    const { cluster, subscribe, lag, expectMoveAfterElection } = await start(sim);
    const killedAt = sim.now();
    await cluster.kill(follower);
    const consumer = await subscribe();
    await lag();
    await expectMoveAfterElection(consumer, killedAt + failoverMs);
  });

  scenario.slow("a broker that responds for the first time counts as started", async (sim) => {
    const { cluster, subscribe, lag, expectMoveAfterElection } = await start(sim);
    await cluster.kill(follower);
    const consumer = await subscribe();
    await lag();
    await sim.sleep(20_000);
    const startedAt = sim.now();
    await cluster.restart(follower);
    await expectMoveAfterElection(consumer, startedAt);
  });

  scenario.slow("a consumer that starts after the leader's restart waits for the new leader's ranking", async (sim) => {
    const { cluster, subscribe, lag, expectMove } = await start(sim);
    const restartedAt = sim.now();
    await cluster.restart(leader);
    await sim.sleep(20_000);
    const consumer = await subscribe();
    await lag();
    await expectMove(consumer, restartedAt + 40_000, restartedAt + electionMs);
  });

  scenario.slow("an election during a slow poll postpones the move", async (sim) => {
    const { cluster, app, adminUrls, connectAdmin, subscribe, lag, expectMove } = await start(sim);
    app.link.hang(adminUrls[follower]);
    const consumer = await subscribe(connectAdmin({ url: adminUrls[home] as string }));
    await sim.sleep(electionMs + shortWaitMs);
    const polls = cluster.calls("ListBrokers");
    await sim.until(() => cluster.calls("ListBrokers") > polls);
    await lag();
    await sim.sleep(2_000);
    const restartedAt = sim.now();
    await cluster.restart(leader);
    await expectMove(consumer, restartedAt + electionMs, restartedAt + 2 * electionMs);
  });
});

describe("a postponed move", () => {
  async function postpone(sim: Simulation, names = ["billing"]) {
    const fixture = await start(sim);
    const admin = fixture.connectAdmin();
    const consumers = await Promise.all(names.map((name) => fixture.subscribe(admin, name)));
    await sim.sleep(1_000);
    await fixture.cluster.kill(leader);
    await fixture.lag();
    await sim.sleep(5_000);
    return { ...fixture, consumers };
  }

  scenario.slow("serves all subscriptions of the topic with one unload", async (sim) => {
    const { cluster, app, consumers, moves } = await postpone(sim, ["billing", "shipping"]);
    await sim.sleep(electionMs + shortWaitMs);
    expect(consumers.map(({ handled }) => handled.length)).toEqual([backlog, backlog]);
    expect(cluster.calls("UnloadTopic")).toBe(1);
    expect(moves()).toHaveLength(2);
    expect(app.warnings("ADMIN_FAILED")).toEqual([]);
  });

  scenario.slow("is dropped if another move has recovered the messages", async (sim) => {
    const { cluster, consumers, moves } = await postpone(sim);
    await cluster.moveTopic(topic, follower);
    await sim.sleep(2 * electionMs);
    expect(consumers[0]?.handled).toHaveLength(backlog);
    expect(cluster.calls("UnloadTopic")).toBe(0);
    expect(moves()).toEqual([]);
  });

  scenario.slow("is dropped if the owner has been upgraded", async (sim) => {
    const { cluster, subscribe, lag } = await start(sim, { generation: "0.17" });
    // The response by which the client recognizes Danube 0.16 and earlier.
    const upgrade = cluster.fault({ rpc: "ExtendVisibility", code: 12, times: 1_000 });
    await cluster.kill(follower);
    await subscribe();
    await lag();
    await sim.sleep(5_000);
    upgrade();
    await sim.sleep(2 * electionMs);
    expect(cluster.calls("UnloadTopic")).toBe(0);
  });

  scenario.slow("does not delay close(), and is dropped", async (sim) => {
    const { cluster, app, danube } = await postpone(sim);
    const closingAt = sim.now();
    await danube.close();
    expect(sim.now() - closingAt).toBeLessThan(1_000);
    await sim.sleep(2 * electionMs);
    expect(cluster.calls("UnloadTopic")).toBe(0);
    expect(app.warnings()).toMatchObject([{ code: "MESSAGES_MISSED" }]);
  });
});

describe("the outcome", () => {
  scenario("a move is reported only once the new owner has loaded the topic", async (sim) => {
    const { cluster, subscribe, lag, moves } = await start(sim);
    cluster.setDrainMs(8_000);
    await subscribe();
    await lag();
    await sim.until(() => moves().length > 0);
    expect(cluster.topics()).toMatchObject([{ owner: leader, servedBy: [leader] }]);
  });

  scenario.slow.each([false, true])(
    "a topic that loses its owner is reported as a failure (beside a similar name: %s)",
    async (sim, hasSimilarName) => {
      const { cluster, app, adminUrls, connectAdmin, subscribe, lag, moves } = await start(sim);
      if (hasSimilarName) {
        await cluster.createTopic(`${topic}-eu`);
        await cluster.moveTopic(`${topic}-eu`, follower);
      }
      const admin = connectAdmin({ url: adminUrls[home] as string });
      async function unload(name: string): Promise<void> {
        await cluster.restart(leader);
        // A Subscribe call would make the owner of the similar name load the topic.
        cluster.fault({ rpc: "Subscribe", code: 14, times: 1_000 });
        await admin.topics.unload(name);
      }
      await subscribe({ ...admin, topics: { ...admin.topics, unload } });
      await lag();
      await sim.sleep(150_000);
      expect(cluster.calls("UnloadTopic")).toBe(1);
      expect(moves()).toEqual([]);
      expect(app.warnings("ADMIN_FAILED")).toMatchObject([
        { message: expect.stringMatching(/no other broker has taken over the topic within 60 s/) },
      ]);
    },
  );

  scenario.slow("an unload that fails transiently is repeated after a minute", async (sim) => {
    const { cluster, app, subscribe, lag, moves } = await start(sim);
    cluster.fault({ rpc: "UnloadTopic", code: 5, message: "raft propose failed: leader unknown", times: 1 });
    const { handled } = await subscribe();
    await lag();
    await sim.sleep(60_000);
    expect(cluster.calls("UnloadTopic")).toBe(1);
    expect(app.warnings("ADMIN_FAILED")).toHaveLength(1);
    await sim.eventually(() => expect(handled).toHaveLength(backlog), shortWaitMs);
    expect(moves()).toHaveLength(1);
  });

  scenario("without the permission to list the brokers, the topic is not moved", async (sim) => {
    const { cluster, app, subscribe, lag } = await start(sim);
    cluster.fault({ rpc: "ListBrokers", ...denied });
    await subscribe();
    await sim.sleep(5_000);
    expect(app.warnings()).toEqual([]);
    await lag();
    await sim.sleep(5_000);
    expect(cluster.calls("UnloadTopic")).toBe(0);
    expect(app.warnings("ADMIN_FAILED")).toMatchObject([{ message: expect.stringMatching(/ListBrokers.*no binding/) }]);
  });

  scenario("subscribe rejects an admin client whose brokers have been replaced", async (sim) => {
    const { connectAdmin, subscribe } = await start(sim);
    const admin = connectAdmin();
    const { list, unload, activate } = admin.brokers;
    await expect(subscribe({ ...admin, brokers: { list, unload, activate } })).rejects.toThrow(/^"admin" must be/);
  });
});
