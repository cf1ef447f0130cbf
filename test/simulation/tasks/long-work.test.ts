import { expect } from "vitest";
import type { HandlerContext, Message, Subscription } from "../../../src/entries/main.ts";
import { ownerOf, setUp, shortWaitMs, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers", create: { dispatch: "reliable" } } as const;

/** The first message, whose handler never ends. */
const held = (jobs: Subscription) =>
  new Promise<[Message, HandlerContext]>((resolve) => jobs.run((...args) => new Promise(() => resolve(args))));

scenario("passes the latest checkpoint to a retried job", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "job");
  cluster.fault({ rpc: "ReportProgress", delayMs: 100 });
  const found: unknown[] = [];
  await jobs.run(
    async (message, { checkpoint }) => {
      found.push(message.checkpoint?.text(), structuredClone(message).checkpoint?.bytes.length);
      if (message.attempt === 1) {
        await Promise.all([checkpoint(new Uint8Array(65_536)), checkpoint("é")]);
        for (const invalid of [new Uint8Array(65_537), undefined, { seen: new Set([1]) }]) {
          found.push(await checkpoint(invalid).catch(({ code, name }) => code ?? name));
        }
        message.nack();
      }
    },
    { limit: 1 },
  );
  expect(found).toEqual([undefined, undefined, "MESSAGE_TOO_LARGE", "TypeError", "TypeError", "é", 2]);
  expect(warningsOf(danube)).toEqual([]);
});

scenario("a consumer cannot overwrite the checkpoint of a message that it no longer owns", async (sim) => {
  const { cluster } = await setUp(sim);
  const next = () =>
    sim
      .spawn()
      .connect()
      .subscribe({ ...workers, type: "exclusive" });
  const first = held(await next());
  await cluster.publish(topic, "job");
  const [, old] = await first;
  await old.checkpoint("one");
  const [message, fresh] = await held(await next());
  expect(message.checkpoint?.text()).toBe("one");
  await fresh.checkpoint("two");
  await expect(old.checkpoint("stale")).rejects.toMatchObject({ code: "CANCELED" });
  expect(old.signal.aborted).toBe(true);
  expect((await held(await next()))[0].checkpoint?.text()).toBe("two");
});

scenario("skips an expired message unless its job has already started", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(workers);
  const { send } = await danube.createProducer({ topic });
  const received: string[] = [];
  const running = jobs.run(
    async ({ text, nack }) => {
      if (received.push(text()) === 1) {
        await sim.sleep(1_500);
        nack();
      }
    },
    { limit: 2 },
  );
  await Promise.all([send("begun", { ttlMs: 1_000 }), send("stale", { ttlMs: 1_000 }), send("lasting")]);
  await running;
  expect([received, jobs.status().expired, warningsOf(danube)]).toEqual([
    ["begun", "begun", "lasting"],
    1,
    ["MESSAGES_EXPIRED"],
  ]);
  await cluster.acknowledged(topic, "workers");
});

scenario("saves a checkpoint after the topic moves to another broker", async (sim) => {
  const { danube, cluster } = await setUp(sim, { brokers: 3 });
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "job");
  const [, { checkpoint }] = await held(jobs);
  await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
  await checkpoint("moved");
  await jobs.close({ timeoutMs: 0 });
  expect((await held(await sim.spawn().connect().subscribe(workers)))[0].checkpoint?.text()).toBe("moved");
});

scenario("passes a checkpoint to the retry of a non-reliable message", async (sim) => {
  const { danube } = await setUp(sim);
  const { send } = await danube.createProducer({ topic });
  const jobs = await danube.subscribe({ topic, subscription: "workers" });
  await send("job", { task: "t" });
  const found: unknown[] = [];
  await jobs.run(
    async (message, { checkpoint, signal }) => {
      await checkpoint(message.attempt);
      // Past the first poll for a cancellation.
      await sim.sleep(2_500);
      found.push([message.checkpoint?.json(), signal.aborted]);
      if (message.attempt === 1) {
        message.nack();
      }
    },
    { limit: 1 },
  );
  expect([found, warningsOf(danube)]).toEqual([
    [
      [undefined, false],
      [1, false],
    ],
    [],
  ]);
});

scenario.each([
  [12, "UNSUPPORTED"],
  [7, "PERMISSION_DENIED"],
  [14, "TIMEOUT"],
])("rejects a checkpoint or a cancellation that fails with status %i", async (sim, status, code) => {
  const { danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "job");
  const [, { checkpoint, signal }] = await held(jobs);
  for (const rpc of ["ReportProgress", "CancelTaskTree"] as const) {
    cluster.fault({ rpc, code: status, message: "refused", times: 1_000 });
  }
  await expect(checkpoint(1)).rejects.toMatchObject({ code });
  await expect(danube.cancel({ topics: [topic], task: "t" })).rejects.toMatchObject({ code });
  expect(signal.aborted).toBe(false);
});

scenario("a rejected checkpoint abandons no job while the dispatch is unknown", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  const first = held(await danube.subscribe({ topic, subscription: "workers" }));
  // The query for the dispatch is a Subscribe call.
  const end = cluster.fault({ rpc: "Subscribe", code: 14, message: "unavailable", times: 1_000 });
  await cluster.publish(topic, "job");
  const [, { checkpoint, signal }] = await first;
  await Promise.all([checkpoint(1), sim.sleep(1_000).then(end)]);
  expect(signal.aborted).toBe(false);
});

scenario("a checkpoint waits for the consumer to reconnect", async (sim) => {
  const { app, danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "job");
  const [, { checkpoint }] = await held(jobs);
  await checkpoint("before");
  const end = cluster.fault({ rpc: "Subscribe", code: 14, message: "unavailable", times: 1_000 });
  app.link.reset();
  await sim.sleep(100);
  await Promise.all([checkpoint("during"), sim.sleep(8_000).then(end)]);
  await jobs.close({ timeoutMs: 0 });
  expect((await held(await sim.spawn().connect().subscribe(workers)))[0].checkpoint?.text()).toBe("during");
});

scenario.each([0, 1_000, 3_000])("another process cancels a topic's first job after %i ms", async (sim, ms) => {
  const { danube } = await setUp(sim);
  const first = held(await danube.subscribe(workers));
  const other = sim.spawn().connect();
  await (await other.createProducer({ topic })).send("job", { task: "first" });
  const [, { signal }] = await first;
  await sim.sleep(ms);
  await other.cancel({ topics: [topic], task: "first" });
  await sim.until(() => signal.aborted, 5_000);
});

scenario("tolerates a consumer's clock that is slightly ahead", async (sim) => {
  const { app, danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe({ ...workers, deadLetter: "/default/failed" });
  // A slow link delays the delivery past the deadline, as a clock that is ahead seems to do.
  const restore = app.link.hang();
  const other = await sim.spawn().connect().createProducer({ topic });
  await other.send("2500 late", { ttlMs: 500 });
  await other.send("100 late", { ttlMs: 2_900 });
  await sim.sleep(3_000);
  restore();
  await jobs.run(() => Promise.reject(new Error("no")), { limit: 1, retries: 0 });
  expect(
    cluster.messages("/default/failed").map(({ text, attributes }) => [text, attributes["x-danube-deadline-ms"]]),
  ).toEqual([["100 late", undefined]]);
});

scenario.slow.each(["exclusive", "shared", "key-shared"] as const)(
  "cancels only the given task and its children (%s)",
  async (sim, type) => {
    const { app, danube, cluster } = await setUp(sim, { brokers: 3 });
    const steps = await danube.createProducer({
      topic: "/default/steps",
      partitions: 2,
      subscriptions: [{ name: "workers" }],
    });
    const jobs = await danube.subscribe({ ...workers, type, deadLetter: "/default/failed" });
    const { send } = await danube.createProducer({ topic });
    // "15" is also the offset of the message after them.
    await Promise.all([...Array.from({ length: 15 }, () => send("task", { task: "15" })), send("other")]);
    const received: string[] = [];
    void jobs.run(
      async (parent, { signal }) => {
        received.push(parent.text());
        await Promise.all([0, 1].map(() => steps.send(parent.text(), { parent })));
        await app.sleep(parent.text() === "task" ? 60_000 : 0, signal);
      },
      { retries: 0 },
    );
    await sim.eventually(() => expect(received).toEqual(["task"]), shortWaitMs);
    await sim
      .spawn()
      .connect()
      .cancel({ topics: [topic, steps.topic], task: "15" });
    await cluster.acknowledged(topic, "workers");
    expect([received, jobs.status().deadLettered]).toEqual([["task", "other"], 0]);
    expect(await texts(await danube.subscribe({ topic: steps.topic, subscription: "workers" }), 2)).toEqual([
      "other",
      "other",
    ]);
  },
);

scenario("does not poll for cancellation if a message has no task ID", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "job");
  await held(jobs);
  await sim.sleep(2_500);
  expect(cluster.calls("ExtendVisibility")).toBe(0);
});

scenario("rejects cancel() for a missing topic, and invalid task options", async (sim) => {
  const { danube } = await setUp(sim);
  const { send } = await danube.createProducer({ topic });
  await expect(danube.cancel({ topics: ["/default/none"], task: "t" })).rejects.toMatchObject({
    code: "TOPIC_NOT_FOUND",
  });
  for (const invalid of [
    { ttlMs: 0 },
    { task: 7 },
    { task: "" },
    { parent: "id" },
    { ttlMs: 1, attributes: new Map() },
  ]) {
    await expect(send("job", invalid as never)).rejects.toThrow(TypeError);
  }
});
