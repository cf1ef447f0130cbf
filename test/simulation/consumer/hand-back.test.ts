import { expect } from "vitest";
import type { FailurePolicy } from "../../../src/entries/admin.ts";
import type { RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numbered } from "../../support/grpc-consumers.ts";
import { denied, failoverMs, ownerOf, shortWaitMs } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const subscription = "workers";

interface QueueOptions {
  broker?: BrokerOptions;
  partitions?: number;
  dispatch?: "non-reliable";
  policy?: Partial<FailurePolicy>;
}

interface WorkerOptions extends RunOptions, Pick<SubscribeOptions, "name"> {
  app?: Application;
  hasAdmin?: boolean;
}

/** A job's text is its name, optionally followed by its duration in seconds. */
async function startQueue(sim: Simulation, { broker, policy, ...topicOptions }: QueueOptions = {}) {
  const cluster = await sim.startCluster(broker);
  const operator = sim.spawn();
  const producer = await operator.connect().createProducer({ topic, dispatch: "reliable", ...topicOptions });
  const admin = operator.connectAdmin();
  await (policy && admin.subscriptions.setFailurePolicy(topic, subscription, policy));
  const started: string[] = [];
  const finished: string[] = [];
  let startProbes = 0;

  async function startWorker({ app = sim.spawn(), name, hasAdmin, ...options }: WorkerOptions = {}) {
    const extra = hasAdmin ? { admin: app.connectAdmin() } : {};
    const earlier = cluster.calls("Nack");
    const jobs = await app.connect().subscribe({ topic, subscription, name, ...extra });
    startProbes += cluster.calls("Nack") - earlier;
    const own: string[] = [];
    const run = () =>
      jobs.run(async ({ text }, { signal, checkpoint }) => {
        const [job = "", seconds] = text().split(" ");
        started.push(job);
        own.push(job);
        if (seconds) {
          await app.sleep(1_000 * Number(seconds), signal);
          await checkpoint("done");
        }
        finished.push(job);
      }, options);
    return { app, jobs, own, run, running: run() };
  }

  async function send(...texts: string[]) {
    for (const text of texts) {
      await producer.send(text);
    }
  }

  return {
    cluster,
    admin,
    producer,
    started,
    finished,
    startWorker,
    send,
    /** Leaves out those with which a starting consumer asks whether its subscription is loaded. */
    nacks: () => cluster.calls("Nack") - startProbes,
    /** Gives a worker its long jobs, and then starts a free one. */
    async occupy(options: WorkerOptions = {}, longJobs = ["long 60"]) {
      const busy = await startWorker(options);
      await send(...longJobs);
      await sim.eventually(() => expect(started).toHaveLength(longJobs.length), shortWaitMs);
      return { busy, free: await startWorker(options.app && { app: options.app }) };
    },
    finish: (count: number, ms = shortWaitMs) => sim.eventually(() => expect(new Set(finished).size).toBe(count), ms),
    expectNoRepeats: () => expect(started.filter((job, i) => started.indexOf(job) !== i)).toEqual([]),
    connectedCount: async () => (await admin.subscriptions.explain(topic, subscription))[0]?.consumers,
  };
}

scenario.each<[string, QueueOptions, WorkerOptions]>([
  ["a topic", {}, {}],
  ["a topic with partitions", { partitions: 3 }, {}],
  ["a policy with one redelivery", { policy: { maxRedeliveryCount: 1, poisonPolicy: "drop" } }, {}],
  ["an explicit name", {}, { name: "pod-0" }],
  ["the admin option", {}, { hasAdmin: true }],
  ["a broker with room for two consumers", { broker: { maxConsumersPerSubscription: 2 } }, {}],
])("a busy replica hands back what waits, and later resumes, with %s", async (sim, _, queueOptions, options) => {
  const { cluster, occupy, send, finish, expectNoRepeats } = await startQueue(sim, queueOptions);
  const { busy, free } = await occupy(options);
  await send(...numbered(80));
  await finish(80, 15_000);
  expect(busy.own).toEqual(["long"]);
  await finish(81, 60_000);
  await sim.sleep(1_000);
  await send(...numbered(12, 80));
  await finish(93);
  await cluster.acknowledged(topic, subscription);
  expectNoRepeats();
  expect([busy.own.length, busy.jobs.status().ready]).toEqual([7, true]);
  expect([...busy.app.warnings(), ...free.app.warnings()]).toEqual([]);
});

scenario("replicas of one process do not wait for each other's claims", async (sim) => {
  const { occupy, send, finish, expectNoRepeats } = await startQueue(sim);
  await occupy({ app: sim.spawn() });
  await send(...numbered(2));
  await finish(2, 4_000);
  expectNoRepeats();
});

scenario.each(["stop", "close"] as const)("a replica hands back everything at once during %s()", async (sim, end) => {
  const { cluster, occupy, send, finish, expectNoRepeats } = await startQueue(sim);
  const { busy } = await occupy();
  const ended = busy.jobs[end]({ timeoutMs: 90_000 });
  await send(...numbered(80));
  await finish(80, 4_000);
  await Promise.all([ended, busy.running]);
  await cluster.acknowledged(topic, subscription);
  expectNoRepeats();
});

scenario("a replica that was stopped while paused resumes with its next run", async (sim) => {
  const { occupy, send, finish, connectedCount } = await startQueue(sim);
  const { busy } = await occupy({}, ["long 10"]);
  busy.jobs.stop();
  await send(...numbered(4));
  await busy.running;
  await sim.sleep(60_000);
  expect(await connectedCount()).toBe(1);
  void busy.run();
  await sim.sleep(500);
  await send(...numbered(4, 4));
  await finish(9);
  expect(busy.own).toHaveLength(3);
});

scenario("messages that were handed back do not count towards the limit of a run", async (sim) => {
  const { occupy, send, finish } = await startQueue(sim);
  const { busy } = await occupy({ limit: 3 }, ["long 20"]);
  await send(...numbered(20));
  await finish(21, 25_000);
  await sim.sleep(1_000);
  await send(...numbered(4, 20));
  expect(await busy.running).toMatchObject({ handled: 3 });
});

scenario("a loop hands back what waits behind its batch", async (sim) => {
  const { startWorker, send, finish } = await startQueue(sim);
  const app = sim.spawn();
  const jobs = await app.connect().subscribe({ topic, subscription });
  await startWorker();
  await send(...numbered(4));
  const batches = jobs.batches();
  expect((await batches.next()).value).toHaveLength(2);
  await send(...numbered(40, 4));
  await finish(42, 15_000);
});

scenario.each<[string, QueueOptions]>([
  ["no redeliveries", { policy: { maxRedeliveryCount: 0, poisonPolicy: "drop" } }],
  ["a long redelivery delay", { policy: { baseRedeliveryDelayMs: 1_001 } }],
  ["a non-reliable topic", { dispatch: "non-reliable" }],
])("nothing is handed back with %s", async (sim, _, options) => {
  const { occupy, send, finish, connectedCount, nacks } = await startQueue(sim, options);
  await occupy({}, ["long 15"]);
  await send(...numbered(30));
  await sim.sleep(10_000);
  expect([nacks(), await connectedCount()]).toEqual([0, 2]);
  await finish(31);
});

scenario("a policy that is tightened during the pause stops the hand-back", async (sim) => {
  const { admin, occupy, send, finish, nacks } = await startQueue(sim);
  await occupy({}, ["long 15"]);
  await send(...numbered(30));
  await sim.eventually(() => expect(nacks()).toBeGreaterThan(1), shortWaitMs);
  await sim.sleep(100);
  await admin.subscriptions.setFailurePolicy(topic, subscription, { baseRedeliveryDelayMs: 30_000 });
  const earlier = nacks();
  await finish(31, 20_000);
  expect(nacks()).toBe(earlier);
});

scenario.each(["GetSubscriptionFailurePolicy", "ExplainConsumerStall", "Nack"] as const)(
  "a replica that may not call %s keeps its stream and its messages, and asks once",
  async (sim, rpc) => {
    const { cluster, occupy, send, finish, expectNoRepeats, nacks } = await startQueue(sim);
    cluster.fault({ rpc, ...denied });
    const { busy } = await occupy({}, ["long 15"]);
    await send(...numbered(30));
    await finish(31, 16_000);
    expectNoRepeats();
    expect(rpc === "Nack" ? nacks() : cluster.calls(rpc)).toBeLessThanOrEqual(2);
    expect([cluster.calls("Subscribe"), busy.app.warnings()]).toEqual([2, []]);
  },
);

scenario("a lone consumer keeps its order, although expired messages leave gaps", async (sim) => {
  const { producer, startWorker, started, finish, nacks } = await startQueue(sim);
  const first = await startWorker();
  await first.jobs.close();
  for (const job of numbered(8)) {
    await producer.send("expired", { ttlMs: 100 });
    await producer.send(`${job} 2`);
  }
  await sim.sleep(500);
  await startWorker();
  await finish(8, 17_000);
  expect([started, nacks()]).toEqual([numbered(8), 0]);
});

// Each partition deals its first message to the same replica.
scenario.each([
  [0, 3],
  [3, 3],
  [4, 4],
  [9, 5],
])("three replicas share nine equal jobs of %d partitions in %d rounds", async (sim, partitions, rounds) => {
  const { startWorker, send, finish, expectNoRepeats } = await startQueue(sim, partitions ? { partitions } : {});
  await Promise.all([startWorker(), startWorker(), startWorker()]);
  await send(...numbered(9).map((job) => `${job} 10`));
  // A job that is handed back a second time waits for 2 s, and is then delayed by as much.
  await finish(9, rounds * 10_000 + (partitions < 9 ? 3_000 : 5_000));
  expectNoRepeats();
});

/** A worker holds 120 jobs of 3 s in an enlarged window. */
async function hoardJobs(sim: Simulation, options?: QueueOptions) {
  const queue = await startQueue(sim, options);
  const first = await queue.startWorker();
  await queue.admin.subscriptions.setWindow(topic, subscription, 127);
  await queue.send(...numbered(120).map((job) => `${job} 3`));
  return { ...queue, first };
}

/** Has jobs of 4 s delivered `count` times to replicas that start none, and then starts one worker. */
async function redeployWithJobs(sim: Simulation, count: number, options?: QueueOptions) {
  const queue = await startQueue(sim, options);
  const danube = sim.spawn().connect();
  await (await danube.subscribe({ topic, subscription })).close();
  await queue.send(...numbered(9).map((job) => `${job} 4`));
  for (let i = 0; i < count; i++) {
    const idle = await danube.subscribe({ topic, subscription });
    await sim.sleep(100);
    await idle.close();
  }
  return { ...queue, first: await queue.startWorker() };
}

scenario.each([1, 2, 3])("jobs that %i deploy(s) have delivered before reach a free worker", async (sim, deploys) => {
  const { first, startWorker, finish, expectNoRepeats } = await redeployWithJobs(sim, deploys);
  await Promise.all([startWorker(), startWorker()]);
  await finish(9, 30_000);
  expect(first.own.length).toBeLessThanOrEqual(6);
  expectNoRepeats();
});

scenario.each<[string, number, QueueOptions]>([
  ["the broker would delay them for longer than they wait", 6, { policy: { maxRedeliveryCount: 1_000 } }],
  ["they would have no redelivery left", 1, { policy: { maxRedeliveryCount: 2 } }],
])("redelivered jobs stay if %s", async (sim, _, deploys, options) => {
  const { first, startWorker, finish } = await redeployWithJobs(sim, deploys, options);
  await startWorker();
  await finish(9, 37_000);
  expect(first.own).toHaveLength(9);
});

scenario("replicas that join one after another share an enlarged window", async (sim) => {
  const { startWorker, finish, expectNoRepeats } = await hoardJobs(sim);
  for (let i = 0; i < 3; i++) {
    await sim.sleep(5_000);
    await startWorker();
  }
  await finish(120, 115_000);
  expectNoRepeats();
});

scenario.each([
  [3, 125_000],
  [2, 360_000],
])("with %d redeliveries, the successors of a replica finish its window within %d ms", async (sim, count, ms) => {
  const policy = { maxRedeliveryCount: count, poisonPolicy: "drop" } as const;
  const { first, startWorker, finish, expectNoRepeats, nacks } = await hoardJobs(sim, { policy });
  await first.jobs.close();
  for (let i = 0; i < 4; i++) {
    await startWorker();
    await sim.sleep(200);
  }
  await finish(120, ms);
  expectNoRepeats();
  // The first Nack is only a probe.
  expect(nacks() > 10).toBe(count === 3);
});

scenario("a replica that has paused for a keyless job serves keys once it is alone", async (sim) => {
  const { producer, occupy, send, finish, expectNoRepeats } = await startQueue(sim);
  const { busy, free } = await occupy({ concurrency: 8 });
  await send(...numbered(4));
  await finish(4);
  await sim.sleep(10_000);
  await send(...numbered(4, 4));
  await finish(8, 100);
  await free.jobs.close();
  for (const job of numbered(20, 8)) {
    await producer.send(job, { key: job });
  }
  await finish(28, 3_000);
  expect(busy.own).toHaveLength(21);
  expectNoRepeats();
});

scenario("a replica with free slots keeps the messages that wait for their key", async (sim) => {
  const { producer, startWorker, finish, nacks } = await startQueue(sim);
  await startWorker({ concurrency: 4 });
  for (const job of numbered(4)) {
    await producer.send(`${job} 3`, { key: "customer" });
  }
  await startWorker();
  await finish(4, 13_000);
  expect(nacks()).toBe(0);
});

scenario("a message that waits for a retry keeps its attempts", async (sim) => {
  const { startWorker, started, send, finish } = await startQueue(sim);
  const jobs = await sim.spawn().connect().subscribe({ topic, subscription });
  const attempts: number[] = [];
  const running = jobs.run(
    ({ text, attempt }) => text() === "failing" && attempts.push(attempt) < 3 && Promise.reject(new Error("down")),
    { retries: () => 20_000, limit: 1 },
  );
  await send("failing");
  await startWorker();
  await send(...numbered(40));
  await finish(40, 20_000);
  expect([await running, attempts]).toMatchObject([{ handled: 1 }, [1, 2, 3]]);
  expect(started).not.toContain("failing");
});

/** Leaves a worker with a long job under a retired consumer, and a free slot under a new one. */
async function retire(sim: Simulation, options: QueueOptions = {}, name?: string) {
  const queue = await startQueue(sim, options);
  const workers = await queue.occupy({ concurrency: 2, order: "none", name }, ["long 200", "medium 10"]);
  await queue.send(...numbered(6));
  await queue.finish(7, 12_000);
  await sim.sleep(1_000);
  return { ...queue, ...workers };
}

/** Leaves a worker paused with a long job. */
async function pause(sim: Simulation, options: QueueOptions = {}, name?: string) {
  const queue = await startQueue(sim, options);
  const workers = await queue.occupy({ name }, ["long 200"]);
  await queue.send(...numbered(7));
  await queue.finish(7);
  return { ...queue, ...workers };
}

const states = { paused: pause, retired: retire };
const stateNames = ["paused", "retired"] as const;

scenario.each([undefined, "pod-0"])("a free slot is used beside a job that runs once (name: %s)", async (sim, name) => {
  const { cluster, busy, free, send, finish, expectNoRepeats } = await retire(sim, {}, name);
  await free.jobs.close();
  await send(...numbered(6, 6));
  await finish(13);
  const closes = cluster.calls("CloseConsumer");
  await finish(14, 200_000);
  await cluster.acknowledged(topic, subscription);
  await sim.sleep(5_000);
  expectNoRepeats();
  expect([cluster.calls("CloseConsumer") - closes, busy.app.warnings()]).toEqual([1, []]);
});

scenario("a replica returns to its explicit name, so that its successor replaces it", async (sim) => {
  const { busy, startWorker, finish, connectedCount } = await retire(sim, {}, "pod-0");
  await finish(8, 200_000);
  await sim.sleep(5_000);
  await startWorker({ name: "pod-0" });
  await sim.sleep(5_000);
  expect([await connectedCount(), busy.jobs.status().partitions[0]?.state]).toEqual([2, "standby"]);
});

scenario("at the consumer limit, a replica resumes when its jobs are done", async (sim) => {
  const { busy, send, finish, expectNoRepeats } = await retire(sim, { broker: { maxConsumersPerSubscription: 2 } });
  await finish(8, 200_000);
  await sim.sleep(1_000);
  await send(...numbered(4, 6));
  await finish(12);
  expectNoRepeats();
  expect([busy.own.length, busy.app.warnings()]).toEqual([4, []]);
});

scenario.each(stateNames.flatMap((state) => [[state, false] as const, [state, true] as const]))(
  "close() passes on the job of a %s consumer at once (CloseConsumer refused: %s)",
  async (sim, state, isRefused) => {
    const { cluster, busy, free } = await states[state](sim);
    if (isRefused) {
      cluster.fault({ rpc: "CloseConsumer", ...denied });
    }
    await busy.jobs.close({ timeoutMs: 0 });
    await sim.eventually(() => expect(free.own).toContain("long"), 1_000);
  },
);

scenario.each(stateNames)("stop() passes on the interrupted job of a %s consumer", async (sim, state) => {
  const { busy, free } = await states[state](sim);
  busy.jobs.stop({ timeoutMs: 0 });
  await sim.eventually(() => expect(free.own).toContain("long"), 1_000);
});

scenario.each(stateNames)("a %s consumer keeps its process alive until close()", async (sim, state) => {
  const { busy, finish } = await states[state](sim);
  busy.jobs.stop();
  await finish(8, 200_000);
  await sim.sleep(60_000);
  expect(busy.app.handles().referenced).toBeGreaterThan(0);
  await busy.jobs.close();
  await sim.sleep(1_000);
  expect(busy.app.handles().referenced).toBe(0);
});

scenario("a job without redeliveries survives the death of its paused worker", async (sim) => {
  const queue = await startQueue(sim, { policy: { maxRedeliveryCount: 1, poisonPolicy: "drop" } });
  const { busy: first, free: second } = await queue.occupy({}, ["long 200"]);
  first.app.kill();
  await sim.eventually(() => expect(second.own).toEqual(["long"]), shortWaitMs);
  const third = await queue.startWorker();
  await queue.send(...numbered(8));
  await queue.finish(8);
  second.app.kill();
  await sim.eventually(() => expect(third.own).toContain("long"), 45_000);
});

const incidents = ["move", "restart", "failover", "lost connection"] as const;

scenario.each(stateNames.flatMap((state) => incidents.map((incident) => [state, incident] as const)))(
  "a replica with a %s consumer continues after a %s",
  async (sim, state, incident) => {
    const { cluster, busy, free, send, finished } = await states[state](sim, { broker: { brokers: 3 } });
    const owner = ownerOf(cluster, topic);
    if (incident === "move") {
      await cluster.moveTopic(topic, (owner + 1) % 3);
    } else if (incident === "lost connection") {
      busy.app.link.reset();
    } else {
      await cluster.kill(owner);
      await (incident === "restart" ? cluster.restart(owner) : sim.sleep(failoverMs));
    }
    await sim.sleep(shortWaitMs);
    if (incident === "lost connection") {
      // Without a stream, the job does not depend on the connection.
      expect(free.own).not.toContain("long");
    }
    await free.jobs.close({ timeoutMs: 0 });
    await sim.eventually(() => expect(finished).toContain("long"), 400_000);
    await send(...numbered(12, 100));
    await sim.eventually(() => expect(finished).toContain("111"), shortWaitMs);
    await cluster.acknowledged(topic, subscription);
    expect(busy.jobs.status().ready).toBe(true);
  },
);

scenario.each([
  ["refused", { code: 7 }],
  ["late", { delayMs: 20_000 }],
] as const)("a job runs once if the request to pause is %s", async (sim, _, fault) => {
  const { cluster, occupy, send, finish, expectNoRepeats } = await startQueue(sim);
  await occupy();
  cluster.fault({ rpc: "Subscribe", ...fault });
  await send(...numbered(30));
  await finish(30, 40_000);
  await finish(31, 60_000);
  expectNoRepeats();
});

scenario("a message whose Nack has failed returns when its consumer resumes", async (sim) => {
  const { cluster, occupy, send, finish, expectNoRepeats, nacks } = await startQueue(sim);
  await occupy({}, ["long 10"]);
  await send(...numbered(30));
  await sim.eventually(() => expect(nacks()).toBe(1), shortWaitMs);
  await sim.sleep(20);
  cluster.fault({ rpc: "Nack", code: 13, times: 2 });
  await finish(31, 12_000);
  expectNoRepeats();
});

scenario("close() does not let a slow Nack hit the delivery to another replica", async (sim) => {
  const deadLetterTopic = "/default/dead";
  const policy = { maxRedeliveryCount: 1, poisonPolicy: "dead-letter", deadLetterTopic } as const;
  const queue = await startQueue(sim, { policy });
  const { cluster, send, nacks } = queue;
  await cluster.createTopic(deadLetterTopic);
  const { busy } = await queue.occupy({}, ["long 10"]);
  await send("a 2", "b 2");
  await sim.eventually(() => expect(nacks()).toBe(1), shortWaitMs);
  await sim.sleep(20);
  cluster.fault({ rpc: "Nack", delayMs: 300 });
  await sim.eventually(() => expect(nacks()).toBe(2), shortWaitMs);
  await busy.jobs.close({ timeoutMs: 0 });
  await queue.finish(3, 20_000);
  expect(cluster.messages(deadLetterTopic)).toEqual([]);
});

// The keep-alive of a paused consumer and the session's health check take turns, and either may notice the seek first.
scenario.each([0, 400, 800, 1_200, 1_600])("a paused replica follows a seek after %i ms", async (sim, ms) => {
  const { admin, occupy, send } = await startQueue(sim);
  const { busy, free } = await occupy({}, ["a", "b", "long 20"]);
  await send("c", "d");
  await sim.sleep(10_000 + ms);
  await free.jobs.close();
  await admin.subscriptions.seek(topic, subscription, 0);
  await sim.sleep(15_000);
  expect(busy.own).toEqual(["a", "b", "long", "a", "b", "c", "d"]);
});

scenario("a paused replica whose consumer has expired does not abort its job", async (sim) => {
  const { occupy, send, finished } = await startQueue(sim, { policy: { ackTimeoutMs: 600_000 } });
  const { busy, free } = await occupy({}, ["long 100"]);
  await send("a", "b", "c", "d");
  await sim.sleep(10_000);
  await free.jobs.close();
  busy.app.pause();
  await sim.sleep(45_000);
  busy.app.resume();
  await sim.sleep(60_000);
  expect([busy.own, finished.toSorted()]).toEqual([["long"], ["a", "b", "c", "d", "long"]]);
});
