import { expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// A requester replaces a reply subscription that the broker has stopped, and keeps one that works.

const topic = "/default/quotes";
const replyTopic = "/default/_replies";
const timeoutMs = 3_000;

/** Pauses a process for longer than six deliveries of a reply take. */
async function freeze(sim: Simulation, app: Application): Promise<void> {
  app.pause();
  await sim.sleep(240_000);
  app.resume();
  await sim.sleep(1_000);
}

async function start(sim: Simulation, replyPartitions?: number) {
  const fixture = await setUp(sim, { brokers: 3, faults: ["sixth-delivery-stops-subscription"] });
  const { cluster, app, danube } = fixture;
  await cluster.createTopic(topic);
  await cluster.createTopic(replyTopic, { partitions: replyPartitions });
  const moved = replyPartitions ? `${replyTopic}-part-0` : replyTopic;
  await cluster.moveTopic(moved, 0);
  const service = await sim.spawn().connect().subscribe({ topic, subscription: "service" });
  void service.run(({ text, reply }) => (text() === "ignore" ? undefined : reply("3")), {
    concurrency: 10,
    order: "none",
  });
  const requester = await danube.createRequester({ topic });
  await requester.request("price");
  await sim.sleep(1_000);

  /** Resolves with the number of failures among ten concurrent requests. */
  async function burst(limit: "timeoutMs" | "signal" = "timeoutMs", { request } = requester): Promise<number> {
    const options = limit === "signal" ? { signal: app.timeoutSignal(timeoutMs) } : { timeoutMs };
    const results = await Promise.allSettled(Array.from({ length: 10 }, () => request("price", options)));
    return results.filter(({ status }) => status === "rejected").length;
  }
  async function move(owner: number): Promise<void> {
    await cluster.moveTopic(moved, owner);
    await sim.sleep(4_000);
  }
  const timeOut = () => expect(requester.request("ignore", { timeoutMs })).rejects.toThrow("no reply");
  const subscriptionName = () => danube.status().subscriptions.at(-1)?.subscription;
  return { ...fixture, requester, burst, move, timeOut, subscriptionName };
}

scenario.each([undefined, 2])("a move keeps the subscription, with %s reply partitions", async (sim, partitions) => {
  const { burst, move, subscriptionName } = await start(sim, partitions);
  const name = subscriptionName();
  await move(1);
  await move(0);
  expect([await burst(), await burst(), subscriptionName()]).toEqual([0, 0, name]);
});

scenario.each([
  ["timeoutMs", undefined],
  ["signal", undefined],
  ["timeoutMs", 2],
] as const)("replies resume after a freeze, with %s and %s reply partitions", async (sim, limit, partitions) => {
  const { app, burst } = await start(sim, partitions);
  const other = await sim.spawn().connect().createRequester({ topic });
  app.pause();
  await Promise.all([other.request("price"), other.request("price")]);
  await sim.sleep(240_000);
  expect(await burst("timeoutMs", other)).toBe(0);
  app.resume();
  expect(await burst(limit)).toBe(10);
  await burst(limit);
  expect(await burst(limit)).toBe(0);
});

scenario.slow.each([false, true])(
  "the next requester continues a leftover subscription unless its topic has moved (%s)",
  async (sim, hasMoved) => {
    const { cluster, danube, requester, burst, move, subscriptionName } = await start(sim);
    const name = subscriptionName();
    cluster.fault({ rpc: "Unsubscribe", ...denied });
    await requester.close();
    if (hasMoved) {
      await move(1);
    }
    const next = await danube.createRequester({ topic });
    expect([await burst("timeoutMs", next), subscriptionName() === name]).toEqual([0, !hasMoved]);
  },
);

scenario.slow("a named subscription that is replaced needlessly has no backlog for the next process", async (sim) => {
  const { cluster, requester } = await start(sim);
  await requester.close();
  const app = sim.spawn();
  const danube = app.connect();
  const { request } = await danube.createRequester({ topic, replySubscription: "mine" });
  await freeze(sim, app);
  await expect(request("ignore", { timeoutMs })).rejects.toThrow("being replaced");
  for (let i = 0; i < 20; i++) {
    await request("price");
  }
  expect(danube.status().subscriptions).toHaveLength(2);
  await cluster.acknowledged(replyTopic, "mine");
  await danube.close();
  expect(danube.status().subscriptions).toEqual([]);
});

scenario.slow("a needless replacement delays no request", async (sim) => {
  await start(sim);
  const app = sim.spawn({ rttMs: 150 });
  const { request } = await app.connect().createRequester({ topic });
  await freeze(sim, app);
  await expect(request("ignore", { timeoutMs })).rejects.toThrow("being replaced");
  for (let i = 0; i < 20; i++) {
    expect((await request("price", { timeoutMs: 400 })).text()).toBe("3");
  }
});

scenario.slow("a request that is sent during a needless replacement gets its reply from the old one", async (sim) => {
  const { cluster } = await start(sim);
  const app = sim.spawn({ rttMs: 150 });
  const { request } = await app.connect().createRequester({ topic });
  await freeze(sim, app);
  cluster.fault({ rpc: "Subscribe", delayMs: 1_000, times: 1 });
  await expect(request("ignore", { timeoutMs })).rejects.toThrow("being replaced");
  // These keep the reply in the old subscription until the new one is open.
  await Promise.all(Array.from({ length: 200 }, () => cluster.publish(replyTopic, "other")));
  expect((await request("price", { timeoutMs: 10_000 })).text()).toBe("3");
});

scenario.slow("a needless replacement does not prevent skipping other clients' replies", async (sim) => {
  const { cluster } = await start(sim);
  const app = sim.spawn({ rttMs: 150 });
  const { request } = await app.connect().createRequester({ topic });
  await freeze(sim, app);
  await expect(request("ignore", { timeoutMs })).rejects.toThrow("being replaced");
  await sim.sleep(5_000);
  // 45 s of replies, at ten per round trip.
  await Promise.all(Array.from({ length: 3_000 }, () => cluster.publish(replyTopic, "other")));
  await sim.sleep(1_500);
  expect((await request("price", { timeoutMs: 20_000 })).text()).toBe("3");
});

scenario.slow("timeouts alone replace no subscription", async (sim) => {
  const { timeOut, subscriptionName } = await start(sim);
  const name = subscriptionName();
  for (let i = 0; i < 5; i++) {
    await timeOut();
  }
  expect(subscriptionName()).toBe(name);
});

scenario.slow("replies from before a freeze do not prove that the subscription has survived it", async (sim) => {
  const { cluster, burst } = await start(sim);
  const app = sim.spawn({ downMbit: 1 });
  const requester = await app.connect().createRequester({ topic });
  app.pause();
  // The link needs seconds for its redeliveries, so they still arrive after the process has resumed.
  await cluster.publish(replyTopic, new Uint8Array(100_000));
  await sim.sleep(240_000);
  app.resume();
  await sim.sleep(10_000);
  expect(await burst("timeoutMs", requester)).toBe(10);
  await burst("timeoutMs", requester);
  expect(await burst("timeoutMs", requester)).toBe(0);
});

scenario.slow("a subscription that has survived a freeze is kept", async (sim) => {
  const { app, burst, timeOut, subscriptionName } = await start(sim);
  const name = subscriptionName();
  await freeze(sim, app);
  expect(await burst()).toBe(0);
  await sim.sleep(1_000);
  await timeOut();
  await timeOut();
  expect(subscriptionName()).toBe(name);
});

scenario.slow("one freeze replaces at most one subscription, and a slow request still gets its reply", async (sim) => {
  const { app, admin, requester, timeOut, subscriptionName } = await start(sim);
  const worker = sim.spawn();
  const slow = await worker.connect().subscribe({ topic, subscription: "slow" });
  void slow.run(({ reply }) => worker.sleep(8_000).then(() => reply("late")), { limit: 1 });
  await freeze(sim, app);
  const pending = requester.request("ignore");
  await timeOut();
  await sim.sleep(100);
  const replacement = subscriptionName();
  for (let i = 0; i < 4; i++) {
    await timeOut();
  }
  expect((await pending).text()).toBe("late");
  await sim.sleep(1_000);
  // The first one has been deleted.
  expect(await admin.subscriptions.list(replyTopic)).toEqual([replacement]);
});
