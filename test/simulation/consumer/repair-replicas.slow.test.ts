import { describe, expect } from "vitest";
import type { Admin } from "../../../src/entries/admin.ts";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerFault } from "../../../src/entries/testing.ts";
import { allBugsOf } from "../fixture.ts";
import type { LinkShape } from "../harness/link.ts";
import type { ClientOptions } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// Automatic repair of a subscription that several processes share.

const topic = "/default/jobs";

type ReplicaOptions = ClientOptions & { isStuck?: boolean; adminDelayMs?: number; link?: LinkShape };

async function startCluster(sim: Simulation, faults = allBugsOf("0.15.1")) {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, faults });
  await cluster.createTopic(topic, { dispatch: "reliable" });
  await cluster.moveTopic(topic, 1);
  const { send } = await sim.spawn().connect().createProducer({ topic, dispatch: "reliable" });
  const handled: string[] = [];
  const sent: string[] = [];
  let attempts = 0;

  /** Starts a replica with `admin`. A stuck replica never finishes its ten jobs. */
  async function startReplica(
    { isStuck = false, adminDelayMs = 0, link, ...options }: ReplicaOptions = {},
    subscribeOptions: Partial<SubscribeOptions> = {},
  ) {
    const app = sim.spawn(link);
    const danube = app.connect(options);
    const real = app.connectAdmin();
    const unsubscribe: Admin["subscriptions"]["unsubscribe"] = async (name, subscription) => {
      if (subscription === "workers") {
        attempts++;
        await app.sleep(adminDelayMs);
      }
      return real.subscriptions.unsubscribe(name, subscription);
    };
    const admin = { ...real, subscriptions: { ...real.subscriptions, unsubscribe } };
    const jobs = await danube.subscribe({ topic, subscription: "workers", admin, ...subscribeOptions });
    const handler = isStuck ? () => new Promise(() => {}) : ({ text }: { text(): string }) => handled.push(text());
    jobs.run(handler, { concurrency: 10, order: "none" }).catch(() => {});
    return { app, danube };
  }

  /** Publishes five messages per second, without waiting for a blocked topic. */
  async function publishFor(ms: number, until = () => false): Promise<void> {
    for (let waited = 0; waited < ms && !until(); waited += 200) {
      const text = `job ${sent.length}`;
      sent.push(text);
      send(text).catch(() => {});
      await sim.sleep(200);
    }
  }

  /** Stores a cursor at 200, which the next failover leaves past the end of the log. */
  async function storeCursor(nextOwner = 2): Promise<void> {
    for (let i = 0; i < 200; i++) {
      await send("earlier");
    }
    await sim.sleep(1_000);
    await cluster.moveTopic(topic, nextOwner);
    await sim.sleep(3_000);
    handled.length = 0;
  }

  return { cluster, send, handled, sent, attempts: () => attempts, startReplica, publishFor, storeCursor };
}

const deletions = ({ losses }: SimulatedCluster) =>
  losses.filter(({ cause, subscription }) => cause === "deletion" && subscription === "workers");

describe("a working subscription", () => {
  scenario.each([1_500, 3_000, 3_800, 4_600, 5_400, 6_000, 10_000, 20_000, 30_000, 40_000])(
    "survives a busy replica that exits %d ms after the next one starts",
    async (sim, overlapMs) => {
      const { cluster, handled, sent, startReplica, publishFor, attempts } = await startCluster(sim);
      const old = await startReplica({ isStuck: true });
      await publishFor(3_000);
      const next = await startReplica();
      await publishFor(overlapMs);
      old.app.kill();
      await publishFor(5_000);
      await sim.eventually(() => expect(new Set(handled)).toEqual(new Set(sent)), 5_000);
      expect([deletions(cluster), next.app.warnings()]).toEqual([[], []]);
      expect(attempts()).toBeLessThanOrEqual(overlapMs > 30_000 ? 2 : 0);
    },
  );

  scenario("survives a slow deletion request that arrives after the busy replica has left", async (sim) => {
    const { cluster, handled, sent, startReplica, publishFor, attempts } = await startCluster(sim);
    const old = await startReplica({ isStuck: true });
    await publishFor(3_000);
    await startReplica({ adminDelayMs: 4_000 });
    await publishFor(38_000, () => attempts() > 0);
    old.app.kill();
    await publishFor(6_000);
    await sim.eventually(() => expect(new Set(handled)).toEqual(new Set(sent)), 5_000);
    expect([attempts(), deletions(cluster)]).toEqual([1, []]);
  });

  scenario.each([false, true])(
    "is not suspected if four replicas get three messages (moved: %s)",
    async (sim, isMoved) => {
      const { cluster, send, handled, startReplica, attempts } = await startCluster(sim);
      const replicas = [];
      for (let i = 0; i < 4; i++) {
        replicas.push(await startReplica());
      }
      if (isMoved) {
        for (let i = 0; i < 8; i++) {
          await send("earlier");
        }
        await sim.sleep(1_000);
        await cluster.moveTopic(topic, 2);
        await sim.sleep(5_000);
      }
      for (const text of ["a", "b", "c"]) {
        await send(text);
        await sim.sleep(100);
      }
      await sim.sleep(120_000);
      expect(handled.filter((text) => text !== "earlier")).toEqual(["a", "b", "c"]);
      expect([attempts(), replicas.flatMap(({ app }) => app.warnings())]).toEqual([0, []]);
    },
  );

  scenario("keeps its backlog while the replicas of a blocked neighbor lock the topic", async (sim) => {
    const { cluster, send, handled, startReplica, publishFor, storeCursor } = await startCluster(sim);
    // A consumer without `admin` keeps the neighbor from being repaired.
    await startReplica({}, { subscription: "neighbor", admin: undefined });
    await storeCursor();
    await cluster.kill(2);
    await sim.sleep(3_000);
    await (await startReplica()).danube.close();
    const backlog = Array.from({ length: 20 }, (_, i) => `backlog ${i}`);
    for (const text of backlog) {
      await send(text);
    }
    await publishFor(5_000);
    await Promise.all([1, 2, 3].map(() => startReplica({}, { subscription: "neighbor" })));
    await Promise.all([startReplica(), publishFor(60_000)]);
    expect(handled).toEqual(expect.arrayContaining(backlog));
    expect(deletions(cluster)).toEqual([]);
  });

  scenario("has no witness once its topic has proven non-reliable", async (sim) => {
    const { cluster, startReplica } = await startCluster(sim);
    await cluster.createTopic("/default/ticks", { dispatch: "non-reliable" });
    await startReplica({}, { topic: "/default/ticks" });
    await startReplica({}, { topic: "/default/ticks" });
    for (const payload of ["a", "b", "c", "d"]) {
      await cluster.publish("/default/ticks", payload);
    }
    await sim.sleep(60_000);
    expect(await sim.spawn().connectAdmin().subscriptions.list("/default/ticks")).toHaveLength(1);
    expect(cluster.calls("Subscribe")).toBe(3);
  });

  scenario("keeps a large backlog that is slow to download", async (sim) => {
    const { cluster, send, handled, startReplica, publishFor } = await startCluster(sim);
    await (await startReplica({}, { type: "exclusive" })).danube.close();
    await send("x".repeat(900_000));
    await startReplica({ link: { rttMs: 100, downMbit: 1 } }, { type: "exclusive" });
    await publishFor(40_000);
    expect([handled[0]?.length, deletions(cluster)]).toEqual([900_000, []]);
  });
});

describe("a dead subscription", () => {
  scenario.each([[[50, 2_500, 4_600]], [[50, 50, 50]], [[50, 1_000, 12_000]]])(
    "is recreated once by replicas that reconnect after %j ms",
    async (sim, delays) => {
      const { cluster, handled, sent, startReplica, publishFor, storeCursor } = await startCluster(sim);
      for (const ms of delays) {
        await startReplica({ backoff: () => ms });
      }
      await storeCursor();
      await sim.sleep(15_000);
      await cluster.kill(2);
      await sim.sleep(1_500);
      await publishFor(25_000, () => handled.length > 0);
      expect(handled).not.toEqual([]);
      await publishFor(30_000);
      await sim.eventually(() => expect(handled).toEqual(expect.arrayContaining(sent)), 5_000);
      expect(deletions(cluster)).toHaveLength(1);
    },
  );

  scenario.each([0, 2_000, 20_000])(
    "is recreated by replicas that restart %d ms after the failover",
    async (sim, restartMs) => {
      const { cluster, handled, sent, startReplica, publishFor, storeCursor } = await startCluster(sim);
      const old = await Promise.all([1, 2, 3].map(() => startReplica({}, { admin: undefined })));
      await storeCursor();
      await cluster.kill(2);
      await publishFor(1_500 + restartMs);
      for (const { app } of old) {
        app.kill();
      }
      const starting = Promise.all([0, 700, 1_400].map((ms) => sim.sleep(ms).then(() => startReplica())));
      await publishFor(45_000, () => handled.length > 0);
      await starting;
      await publishFor(5_000);
      await sim.eventually(() => expect(handled).toContain(sent.at(-1)), 5_000);
      expect(deletions(cluster)).toHaveLength(1);
    },
  );

  /** Without the other bugs, a stale cursor does not block its subscription. */
  const staleCursor: BrokerFault[] = ["cursor-is-stored-late", "killed-broker-loses-log", "resumed-subscription-stops"];

  scenario("is recreated in a round if its replicas notice the stall at different times", async (sim) => {
    const { cluster, handled, sent, startReplica, publishFor, storeCursor } = await startCluster(sim, staleCursor);
    for (const ms of [50, 2_500, 4_600]) {
      await startReplica({ backoff: () => ms });
    }
    await storeCursor();
    await sim.sleep(15_000);
    await cluster.kill(2);
    await sim.sleep(1_500);
    await publishFor(20_000);
    await sim.eventually(() => expect(handled).toEqual(expect.arrayContaining(sent)), 5_000);
    expect(deletions(cluster)).toHaveLength(1);
  });

  scenario.each([
    [/could not be recreated/, staleCursor],
    [/is blocked on the broker/, undefined],
  ])("is reported while another consumer prevents its deletion: %s", async (sim, message, faults) => {
    const { cluster, handled, startReplica, publishFor, storeCursor } = await startCluster(sim, faults && [...faults]);
    const { app } = await startReplica();
    const other = await startReplica({}, { admin: undefined });
    await storeCursor();
    await cluster.kill(2);
    await publishFor(25_000);
    expect(app.warnings("SUBSCRIPTION_SUSPECT").at(-1)?.message).toMatch(message);
    other.app.kill();
    await publishFor(30_000, () => handled.length > 0);
    expect(deletions(cluster)).toHaveLength(1);
  });

  scenario.each([500, 1_500])("is not reported while a deletion of %d ms succeeds", async (sim, adminDelayMs) => {
    const { cluster, startReplica, publishFor, storeCursor } = await startCluster(sim, ["resumed-subscription-stops"]);
    const replicas = await Promise.all([startReplica({ adminDelayMs }), startReplica({ adminDelayMs })]);
    const { send } = await sim.spawn().connect().createProducer({ topic, order: "none" });
    await storeCursor();
    // The replicas close their witnesses, so the repair starts just before the stall would be reported.
    await publishFor(40_000);
    await Promise.all(["a", "b", "c", "d"].map((text) => send(text)));
    await publishFor(25_000);
    expect(deletions(cluster)).toHaveLength(1);
    expect(replicas.flatMap(({ app }) => app.warnings("SUBSCRIPTION_SUSPECT"))).toEqual([]);
  });

  scenario("loses no message of a burst that the witness reads slowly", async (sim) => {
    const { cluster, handled, sent, startReplica, publishFor, storeCursor } = await startCluster(sim, staleCursor);
    await startReplica({}, { type: "exclusive" });
    await storeCursor();
    await cluster.kill(2);
    await sim.sleep(3_000);
    await publishFor(2_600);
    // The witness needs 300 ms for each window of ten messages.
    cluster.fault({ rpc: "Ack", delayMs: 300, times: 1_000 });
    for (let i = 0; i < 100; i++) {
      sent.push(`burst ${i}`);
      await cluster.publish(topic, `burst ${i}`);
    }
    await publishFor(10_000);
    await sim.eventually(() => expect([...handled].sort()).toEqual([...sent].sort()), 5_000);
    expect(deletions(cluster)).toHaveLength(1);
  });

  scenario("is recreated again if its successor is dead too", async (sim) => {
    const { cluster, handled, startReplica, publishFor, storeCursor } = await startCluster(sim, staleCursor);
    const app = sim.spawn();
    const real = app.connectAdmin();
    // The first deletion has no lasting effect, as if the next Subscribe had still found the cursor.
    let attempts = 0;
    const unsubscribe: Admin["subscriptions"]["unsubscribe"] = async (name, subscription) =>
      (subscription === "workers" && attempts++ === 0) || real.subscriptions.unsubscribe(name, subscription);
    const admin = { ...real, subscriptions: { ...real.subscriptions, unsubscribe } };
    await startReplica({}, { type: "exclusive", admin });
    await storeCursor();
    await cluster.kill(2);
    await sim.sleep(3_000);
    await publishFor(20_000);
    expect([attempts, deletions(cluster).length]).toEqual([2, 1]);
    await sim.eventually(() => expect(handled).toContain("job 99"), 5_000);
  });

  scenario("is recreated through another broker if the only admin URL has died", async (sim) => {
    const { cluster, handled, publishFor, storeCursor } = await startCluster(sim);
    const app = sim.spawn();
    const admin = app.connectAdmin();
    const jobs = await app.connect().subscribe({ topic, subscription: "workers", type: "exclusive", admin });
    void jobs.run(({ text }) => void handled.push(text()));
    // Broker 0 serves the admin URL.
    await storeCursor(0);
    await cluster.kill(0);
    await publishFor(15_000, () => handled.length > 0);
    expect(deletions(cluster)).toHaveLength(1);
    expect(app.warnings().map(({ message }) => message)).not.toContainEqual(expect.stringContaining('pass "admin"'));
  });
});
