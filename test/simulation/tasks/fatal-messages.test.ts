import { expect } from "vitest";
import type { Danube, Message, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const deadLetter = "/default/failed";
const reason = /the process ended 5 times while handling this message.*cause that lies elsewhere/;
/** The first two deliveries are not recorded. */
const fatalCrashes = 2 + 5;
const suspectCrashes = 2 + 3;
const forever = () => new Promise<never>(() => {});

interface Worker {
  readonly app: Application;
  readonly danube: Danube;
  readonly jobs: Subscription;
  /** Handles a message in 30 ms, or in a minute if it is "slow". One that starts with "fatal" kills the process. */
  readonly work: (message: Message) => Promise<void>;
}
type Read = (worker: Worker) => Promise<unknown>;
type Options = Partial<SubscribeOptions>;
type Setup = BrokerOptions & Pick<Options, "type"> & { partitions?: number };

async function withJobs(sim: Simulation, texts: string[], options: Setup = {}) {
  const { partitions, type, ...brokerOptions } = options;
  const fixture = await setUp(sim, brokerOptions);
  const { cluster, danube } = fixture;
  const { send } = await danube.createProducer({ topic, partitions, subscriptions: [{ name: "workers", type }] });
  for (const text of texts) {
    await send(text, { key: text });
  }
  const handled = new Set<string>();

  async function start(read: Read, options: Options = {}): Promise<Worker> {
    const app = sim.spawn({ rttMs: 4 });
    const danube = app.connect();
    const jobs = await danube.subscribe({ topic, subscription: "workers", deadLetter, ...options });
    async function work({ text }: Message): Promise<void> {
      await app.sleep(text() === "slow" ? 60_000 : 30);
      if (text().startsWith("fatal")) {
        app.kill();
        await forever();
      }
      handled.add(text());
    }
    const worker = { app, danube, jobs, work };
    void read(worker);
    return worker;
  }

  /** Restarts a worker until it survives for five minutes, or has crashed `limit` times. Returns the crashes. */
  async function supervise(read: Read, options?: Options, limit = 20): Promise<number> {
    for (let crashes = 0; crashes < limit; crashes++) {
      const { app } = await start(read, options);
      const until = sim.now() + 300_000;
      while (app.state !== "killed" && sim.now() < until) {
        await sim.sleep(500);
      }
      if (app.state !== "killed") {
        return crashes;
      }
    }
    return limit;
  }

  /** Starts a worker `count` times, and kills each one a second after `end`. */
  async function interrupt(count: number, read: Read, end?: (worker: Worker) => unknown, options?: Options) {
    for (let i = 0; i < count; i++) {
      const worker = await start(read, options);
      await sim.sleep(1_000);
      await end?.(worker);
      await sim.sleep(end ? 1_000 : 0);
      worker.app.kill();
    }
  }

  const letters = (name = deadLetter) =>
    cluster.topics().some((info) => info.topic === name) ? cluster.messages(name) : [];
  const dead = (name?: string) => letters(name).map(({ text }) => text);
  return { ...fixture, send, handled, start, supervise, interrupt, letters, dead };
}

const run: Read = ({ jobs, work }) => jobs.run(work);
const runConcurrently: Read = ({ jobs, work }) => jobs.run(work, { concurrency: 8 });
const hang: Read = ({ jobs }) => jobs.run(forever, { concurrency: 8 });
const loop: Read = async ({ jobs, work }) => {
  for await (const message of jobs) {
    await work(message);
  }
};
const batches: Read = async ({ jobs, work }) => {
  for await (const batch of jobs.batches()) {
    await Promise.all(batch.map(work));
  }
};
const ackLater: Read = async ({ jobs, work }) => {
  for await (const message of jobs) {
    void work(message).then(message.ack);
  }
};
const throwFirst: Read = ({ jobs, work }) =>
  jobs.run((message) => (message.attempt === 1 ? Promise.reject(new Error("no")) : work(message)));

scenario.each<[string, Read, Options]>([
  ["run", run, {}],
  ["a concurrent run", runConcurrently, {}],
  ["a retry", throwFirst, {}],
  ["a loop", loop, {}],
  ["batches", batches, {}],
  ["a loop with manual acknowledgements", ackLater, { ack: "manual" }],
  ["an exclusive subscription", runConcurrently, { type: "exclusive" }],
  ["a key-shared subscription", runConcurrently, { type: "key-shared" }],
  ["a stream", ({ jobs, work }) => jobs.readable().pipeTo(new WritableStream({ write: work })), {}],
])("only the fatal message is dead-lettered, after five recorded crashes in %s", async (sim, _, read, options) => {
  const { supervise, handled, letters } = await withJobs(sim, ["fatal", "a", "b", "c"], { type: options.type });
  expect(await supervise(read, options)).toBe(fatalCrashes);
  expect([...handled].sort()).toEqual(["a", "b", "c"]);
  const attributes = { "x-failure-reason": expect.stringMatching(reason), "x-delivery-attempt": "5" };
  expect(letters()).toMatchObject([{ text: "fatal", attributes }]);
  expect(Object.keys(letters()[0]?.attributes ?? {}).join()).not.toContain("checkpoint");
});

scenario("a message that has waited behind a fatal one has five crashes of its own", async (sim) => {
  const { supervise, dead } = await withJobs(sim, ["fatal 1", "fatal 2"]);
  expect(await supervise(run)).toBe(fatalCrashes + 5);
  expect(dead()).toEqual(["fatal 1", "fatal 2"]);
});

scenario("a slow job of a partitioned topic is not blamed, because its turns get longer", async (sim) => {
  const { supervise, handled, dead } = await withJobs(sim, ["slow", "fatal"], { partitions: 2 });
  expect(await supervise(runConcurrently)).toBeLessThan(14);
  expect([[...handled], dead()]).toEqual([["slow"], ["fatal"]]);
});

scenario("suspects of different subscriptions take turns", async (sim) => {
  const { danube, supervise, handled, dead } = await withJobs(sim, ["slow"]);
  const other = { topic: "/default/other", subscription: "workers", deadLetter };
  await (await danube.createProducer({ topic: other.topic, subscriptions: [{ name: "workers" }] })).send("fatal");
  const crashes = await supervise(({ danube, jobs, work }) =>
    Promise.all([jobs.run(work), danube.subscribe(other).then(({ run }) => run(work))]),
  );
  // Three shared turns, after 10, 20 and 40 s, precede the one in which the slow job finishes.
  expect([crashes, [...handled], dead()]).toEqual([10, ["slow"], ["fatal"]]);
});

scenario("the topic of the failure policy receives a fatal message", async (sim) => {
  const { admin, supervise, dead } = await withJobs(sim, ["fatal"]);
  const policy = { poisonPolicy: "dead-letter", deadLetterTopic: "/default/jobs-dlq" } as const;
  await admin.subscriptions.setFailurePolicy(topic, "workers", policy);
  expect(await supervise(run, { deadLetter: undefined })).toBe(fatalCrashes);
  expect(dead(policy.deadLetterTopic)).toEqual(["fatal"]);
});

scenario.each<[string, Options]>([
  ["without a destination", { deadLetter: undefined }],
  ["with deadLetterOnCrash: false", { deadLetterOnCrash: false }],
])("counts nothing %s", async (sim, _, options) => {
  const { cluster, supervise } = await withJobs(sim, ["fatal"]);
  expect(await supervise(run, options, 8)).toBe(8);
  expect(cluster.calls("ReportProgress")).toBe(0);
});

scenario("deliveries that have ended without a crash are not taken for crashes", async (sim) => {
  const { interrupt, supervise } = await withJobs(sim, ["fatal"]);
  await interrupt(2, forever, ({ jobs }) => jobs.close());
  expect(await supervise(run)).toBe(5);
});

scenario("the first two deliveries cost no call", async (sim) => {
  const { cluster, interrupt } = await withJobs(sim, ["a"]);
  const counts: number[] = [];
  const read: Read = ({ jobs }) => jobs.run(({ deliveryCount }) => forever().finally(void counts.push(deliveryCount)));
  await interrupt(2, read);
  expect([counts, cluster.calls("ReportProgress")]).toEqual([[1, 2], 0]);
});

scenario.each([
  ["run", run],
  ["a loop", loop],
])("%s retries a failed dead letter without starting the message again", async (sim, _, read) => {
  const { supervise, handled } = await withJobs(sim, ["fatal", "a"]);
  const errors: unknown[] = [];
  const failTwice = (_: Message, error: unknown) => errors.push(error) < 3 && Promise.reject(new Error("down"));
  expect(await supervise(read, { deadLetter: failTwice })).toBe(fatalCrashes);
  expect(errors).toMatchObject(Array(3).fill({ code: "HANDLER_FAILED", message: expect.stringMatching(reason) }));
  expect([...handled]).toEqual(["a"]);
});

scenario.each<[string, (worker: Worker) => unknown]>([
  ["stop()", ({ jobs }) => jobs.stop()],
  ["a close() that is killed", ({ jobs }) => void jobs.close()],
  ["a close() without time, and an exit", ({ danube, app }) => danube.close({ timeoutMs: 0 }).then(() => app.kill())],
])("deploys with %s do not count", async (sim, _, end) => {
  const { interrupt, dead } = await withJobs(sim, ["long"]);
  const seen: unknown[] = [];
  const read: Read = ({ jobs }) => jobs.run(({ checkpoint }) => forever().finally(void seen.push(checkpoint)));
  await interrupt(8, read, end);
  await interrupt(5, read);
  expect([seen, dead()]).toEqual([Array(13).fill(undefined), []]);
  await interrupt(1, read);
  expect(dead()).toEqual(["long"]);
});

scenario.each([
  ["a shutdown", undefined, []],
  ["a time limit", new DOMException("timed out", "TimeoutError"), ["long"]],
])("a kill after the signal of run has aborted for %s", async (sim, _, abortReason, expected) => {
  const { interrupt, dead } = await withJobs(sim, ["long"]);
  let shutdown = new AbortController();
  const read: Read = ({ jobs }) => {
    shutdown = new AbortController();
    return jobs.run(forever, { signal: shutdown.signal });
  };
  await interrupt(8, read, () => shutdown.abort(abortReason));
  expect(dead()).toEqual(expected);
});

scenario.each(["exclusive", "failover"] as const)("takeovers by newer %s replicas do not count", async (sim, type) => {
  const { start, dead } = await withJobs(sim, ["long"], { type });
  let starts = 0;
  let previous: Worker | undefined;
  for (let i = 0; i < 12; i++) {
    const worker = await start(({ jobs }) => jobs.run(() => forever().finally(void starts++)), {
      type,
      name: "worker",
    });
    await sim.sleep(15_000);
    previous?.app.kill();
    previous = worker;
  }
  expect([starts, dead()]).toEqual([12, []]);
});

scenario("kills do not count while a message waits for its retry", async (sim) => {
  const { interrupt, dead } = await withJobs(sim, ["a"]);
  await interrupt(8, ({ jobs }) => jobs.run(() => Promise.reject(new Error("down")), { retries: () => 60_000 }));
  expect(dead()).toEqual([]);
});

scenario("a checkpoint clears the count, and comes back unchanged", async (sim) => {
  const { interrupt, letters } = await withJobs(sim, ["long"]);
  const seen: unknown[] = [];
  const read: Read = ({ jobs }) =>
    jobs.run(async (message, { checkpoint }) => {
      if (seen.push(message.checkpoint?.text()) <= 7) {
        await checkpoint({ päge: seen.length });
      }
      await forever();
    });
  await interrupt(13, read);
  expect(seen).toEqual([undefined, ...[1, 2, 3, 4, 5, 6, 7, 7, 7, 7, 7].map((page) => `{"päge":${page}}`)]);
  const stored = Buffer.from('{"päge":7}').toString("base64");
  expect(letters()).toMatchObject([{ attributes: { "x-danube-checkpoint-b64": stored } }]);
});

scenario.each([
  ["a number", "70"],
  ["text", "page 70"],
  ["null", "null"],
  ["a full object", JSON.stringify(["x".repeat(65_530)])],
])("a checkpoint that is %s holds no count", async (sim, _, value) => {
  const { cluster, interrupt } = await withJobs(sim, ["long"]);
  const seen: unknown[] = [];
  await interrupt(1, ({ jobs }) => jobs.run((_, { checkpoint }) => checkpoint(value).then(forever)));
  await interrupt(7, ({ jobs }) => jobs.run(({ checkpoint }) => forever().finally(void seen.push(checkpoint?.text()))));
  expect([seen, cluster.calls("ReportProgress")]).toEqual([Array(7).fill(value), 1]);
});

scenario.each<[string, Read, Options]>([
  ["run", ({ jobs, work }) => jobs.run((message) => forever().finally(void work(message)), { concurrency: 8 }), {}],
  [
    "a loop with manual acknowledgements",
    async ({ jobs, work }) => {
      for await (const message of jobs) {
        void work(message);
      }
    },
    { ack: "manual" },
  ],
])("suspects that wait for each other in %s all start after 10 s", async (sim, _, read, options) => {
  const { interrupt, start, handled } = await withJobs(sim, ["a", "b", "c", "d"]);
  await interrupt(suspectCrashes, hang);
  await start(read, options);
  await sim.sleep(9_000);
  expect(handled.size).toBe(1);
  await sim.sleep(2_000);
  expect(handled.size).toBe(4);
});

scenario("a run ends without waiting for the turns of its suspects", async (sim) => {
  const { interrupt, start, handled } = await withJobs(sim, ["slow"]);
  const other = { topic: "/default/other", subscription: "workers", deadLetter };
  const { send } = await sim
    .spawn()
    .connect()
    .createProducer({ topic: other.topic, subscriptions: [{ name: "workers" }] });
  await send("a");
  await interrupt(suspectCrashes, async (worker) =>
    Promise.all([hang(worker), (await worker.danube.subscribe(other)).run(forever)]),
  );
  const { danube, work } = await start(run);
  await sim.sleep(1_000);
  const waiting = await danube.subscribe(other);
  const startedAt = sim.now();
  expect(await waiting.run(work, { forMs: 2_000 })).toMatchObject({ handled: 0, reason: "time" });
  expect(sim.now() - startedAt).toBeLessThan(3_000);
  await sim.until(() => handled.has("slow"));
  expect(await waiting.run(work, { limit: 1 })).toMatchObject({ handled: 1 });
});

scenario("a message that waits for its turn stays ahead of the next one with its key", async (sim) => {
  const { send, interrupt, start, handled } = await withJobs(sim, ["a", "b"]);
  await interrupt(suspectCrashes, hang);
  await send("after b", { key: "b" });
  await start(runConcurrently);
  await sim.sleep(1_000);
  expect([...handled]).toEqual(["a", "b", "after b"]);
});

scenario("a Worker's request that ends during its turn holds up no later request", async (sim) => {
  const { cluster, dead } = await withJobs(sim, ["long"]);
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls });
  let starts = 0;
  for (let i = 0; i <= fatalCrashes; i++) {
    await worker.request(async () => {
      const jobs = await danube.subscribe({ topic, subscription: "workers", deadLetter });
      await jobs.run(() => forever().finally(void starts++));
    }, 5_000);
    await sim.sleep(1_000);
  }
  expect([starts, dead()]).toEqual([fatalCrashes, ["long"]]);
});

scenario("a move of the topic keeps the count, except for the start that it may have ended", async (sim) => {
  const { admin, supervise, dead } = await withJobs(sim, ["fatal"], { brokers: 3 });
  await supervise(run, {}, fatalCrashes - 1);
  await admin.topics.unload(topic);
  await sim.sleep(5_000);
  expect([await supervise(run), dead()]).toEqual([2, ["fatal"]]);
});

scenario("a proxy that refuses checkpoints is asked once, and causes no warning", async (sim) => {
  const { cluster, interrupt, start, handled } = await withJobs(sim, ["a", "b", "c"]);
  await interrupt(2, hang);
  cluster.fault({ rpc: "ReportProgress", code: 7, times: 100 });
  const { app } = await start(run);
  await sim.sleep(1_000);
  expect([handled.size, cluster.calls("ReportProgress"), app.warnings()]).toEqual([3, 1, []]);
});

scenario("a dead letter of the broker passes the count on to nobody", async (sim) => {
  const { admin, danube, cluster, interrupt, start, letters } = await withJobs(sim, ["long"]);
  const name = "/default/jobs-dlq";
  await danube.createProducer({ topic: name, subscriptions: [{ name: "audit" }] });
  await admin.subscriptions.setFailurePolicy(topic, "workers", {
    poisonPolicy: "dead-letter",
    deadLetterTopic: name,
    maxRedeliveryCount: 4,
  });
  await interrupt(4, hang);
  const { app } = await start(hang);
  await sim.sleep(1_000);
  app.pause();
  await sim.until(() => letters(name).length > 0);
  app.kill();
  expect(letters(name)[0]?.attributes).toHaveProperty("x-danube-checkpoint-b64");

  const audit = await danube.subscribe({ topic: name, subscription: "audit", deadLetter });
  const seen: object[] = [];
  await audit.run(({ checkpoint, deadLetter }) => void seen.push({ ...checkpoint, ...deadLetter?.attributes }), {
    limit: 1,
  });
  await admin.subscriptions.replayDeadLetters(topic, "workers");
  const copies = [...seen, (await admin.topics.peek(name))[0]?.attributes, cluster.messages(topic)[1]?.attributes];
  expect(copies.map((copy) => /checkpoint|bytes/.test(Object.keys(copy as object).join()))).toEqual([
    false,
    false,
    false,
  ]);
});

scenario.each([
  [2, "killed"],
  [4, "running"],
])("after %i crashes with a waiting message, a free replica ends up %s", async (sim, crashes, state) => {
  const { admin, start, interrupt } = await withJobs(sim, ["slow", "fatal"]);
  await admin.subscriptions.setFailurePolicy(topic, "workers", { maxRedeliveryCount: 100, backoffStrategy: "fixed" });
  await interrupt(crashes, hang);
  await start(run);
  await sim.sleep(1_000);
  const free = await start(run);
  await sim.sleep(30_000);
  expect(free.app.state).toBe(state);
});
