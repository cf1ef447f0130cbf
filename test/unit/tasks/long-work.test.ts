import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test, vi } from "vitest";
import type { HandlerContext, Message, Subscription } from "../../../src/entries/main.ts";
import { failure, soon, texts, warningsOf, world } from "../support/world.ts";

vi.setConfig({ testTimeout: 30_000 });
const topic = "/default/jobs";
const workers = { topic, subscription: "workers", create: { dispatch: "reliable" } } as const;

/** The first message, whose handler never ends. */
const held = (jobs: Subscription) =>
  new Promise<[Message, HandlerContext]>((resolve) => jobs.run((...given) => new Promise(() => resolve(given))));

describe.each(["0.15", "0.17", "0.19"] as const)("Danube %s", (generation) => {
  test("passes the latest checkpoint to a retried job", async () => {
    const { danube, broker } = await world({ generation });
    const jobs = await danube.subscribe(workers);
    await broker.publish(topic, "job");
    broker.fault({ rpc: "ReportProgress", delayMs: 100 });
    const found: unknown[] = [];
    await jobs.run(
      async (message, { checkpoint }) => {
        found.push(message.checkpoint?.text(), structuredClone(message).checkpoint?.bytes.length);
        if (message.attempt === 1) {
          await Promise.all([checkpoint(new Uint8Array(65_536)), checkpoint("é")]);
          for (const wrong of [new Uint8Array(65_537), undefined, { seen: new Set([1]) }]) {
            found.push(await checkpoint(wrong).catch(({ code, name }) => code ?? name));
          }
          message.nack();
        }
      },
      { limit: 1 },
    );
    expect(found).toEqual([undefined, undefined, "MESSAGE_TOO_LARGE", "TypeError", "TypeError", "é", 2]);
    expect(warningsOf(danube)).toEqual(generation === "0.15" ? ["CHECKPOINT_NOT_KEPT"] : []);
  });

  test("a consumer cannot overwrite the checkpoint of a message that it no longer owns", async () => {
    const { client, broker } = await world({ generation });
    const next = async () => client().subscribe({ ...workers, type: "exclusive" });
    const first = held(await next());
    await broker.publish(topic, "job");
    const [, old] = await first;
    await old.checkpoint("one");
    const [message, fresh] = await held(await next());
    expect(message.checkpoint?.text()).toBe("one");
    await fresh.checkpoint("two");
    await expect(old.checkpoint("stale")).rejects.toMatchObject({ code: "CANCELED" });
    expect(old.signal.aborted).toBe(true);
    expect((await held(await next()))[0].checkpoint?.text()).toBe("two");
  });

  test("skips an expired message unless its job has already started", async () => {
    const { danube, broker } = await world({ generation });
    const jobs = await danube.subscribe(workers);
    const { send } = await danube.createProducer({ topic });
    const got: string[] = [];
    const running = jobs.run(
      async ({ text, nack }) => {
        if (got.push(text()) === 1) {
          await sleep(1_500);
          nack();
        }
      },
      { limit: 2 },
    );
    await Promise.all([send("begun", { ttlMs: 1_000 }), send("stale", { ttlMs: 1_000 }), send("lasting")]);
    await running;
    expect([got, jobs.status().expired, warningsOf(danube)]).toEqual([
      ["begun", "begun", "lasting"],
      1,
      ["MESSAGES_EXPIRED"],
    ]);
    await broker.acknowledged(topic, "workers");
  });
});

test("saves a checkpoint after the topic moves to another broker", async () => {
  const { danube, client, broker } = await world({ brokers: 3 });
  const jobs = await danube.subscribe(workers);
  await broker.publish(topic, "job");
  const [, { checkpoint }] = await held(jobs);
  await broker.moveTopic(topic, ((broker.topics()[0]?.owner as number) + 1) % 3);
  await checkpoint("moved");
  await jobs.close({ timeoutMs: 0 });
  expect((await held(await client().subscribe(workers)))[0].checkpoint?.text()).toBe("moved");
});

test("keeps checkpoints in memory on a non-reliable topic", async () => {
  const { danube } = await world();
  const { send } = await danube.createProducer({ topic });
  const first = held(await danube.subscribe({ topic, subscription: "workers" }));
  await send("job", { task: "t" });
  const [, { checkpoint, signal }] = await first;
  await checkpoint(1);
  await sleep(2_500);
  expect([signal.aborted, warningsOf(danube)]).toEqual([false, ["CHECKPOINT_NOT_KEPT"]]);
});

test("tolerates a small producer clock skew when checking deadlines", async () => {
  const { danube, broker } = await world({ generation: "0.15" });
  const jobs = await danube.subscribe({ ...workers, deadLetter: "/default/failed" });
  const { send } = await danube.createProducer({ topic });
  for (const behindMs of [60_000, 5_100]) {
    const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - behindMs);
    void send(String(behindMs), { ttlMs: 5_000 });
    clock.mockRestore();
  }
  await jobs.run(() => Promise.reject(new Error("no")), { limit: 1, retries: 0 });
  expect(
    broker.messages("/default/failed").map(({ text, attributes }) => [text, attributes["x-danube-deadline-ms"]]),
  ).toEqual([["5100", undefined]]);
});

test.each([
  ["0.17", "exclusive"],
  ["0.19", "shared"],
  ["0.19", "key-shared"],
] as const)("cancels only the given task and its children (Danube %s, %s)", async (generation, type) => {
  const { danube, client, broker } = await world({ generation, brokers: 3 });
  const steps = await danube.createProducer({
    topic: "/default/steps",
    partitions: 2,
    subscriptions: [{ name: "workers" }],
  });
  const jobs = await danube.subscribe({ ...workers, type, deadLetter: "/default/failed" });
  const { send } = await danube.createProducer({ topic });
  // "15" is also the offset of the message after them.
  await Promise.all([...Array.from({ length: 15 }, () => send("task", { task: "15" })), send("other")]);
  const got: string[] = [];
  void jobs.run(
    async (parent, { signal }) => {
      got.push(parent.text());
      await Promise.all([0, 1].map(() => steps.send(parent.text(), { parent })));
      await sleep(parent.text() === "task" ? 60_000 : 0, 0, { signal });
    },
    { retries: 0 },
  );
  await expect.poll(() => got, soon).toEqual(["task"]);
  await client().cancel({ topics: [topic, steps.topic], task: "15" });
  await broker.acknowledged(topic, "workers");
  expect([got, jobs.status().deadLettered]).toEqual([["task", "other"], 0]);
  expect(await texts(await danube.subscribe({ topic: steps.topic, subscription: "workers" }), 2)).toEqual([
    "other",
    "other",
  ]);
});

test("does not poll for cancellation if a message has no task ID", async () => {
  const { danube, broker } = await world();
  const jobs = await danube.subscribe(workers);
  await broker.publish(topic, "job");
  await held(jobs);
  await sleep(2_500);
  expect(broker.calls("ExtendVisibility")).toBe(0);
});

test("rejects unsupported cancel() calls and invalid task options", async () => {
  const { danube } = await world({ generation: "0.15" });
  const { send } = await danube.createProducer({ topic });
  await expect(danube.cancel({ topics: [topic], task: "t" })).rejects.toMatchObject(failure("UNSUPPORTED", /0\.17/));
  await expect(danube.cancel({ topics: ["/default/none"], task: "t" })).rejects.toMatchObject({
    code: "TOPIC_NOT_FOUND",
  });
  for (const wrong of [
    { ttlMs: 0 },
    { task: 7 },
    { task: "" },
    { parent: "id" },
    { ttlMs: 1, attributes: new Map() },
  ]) {
    await expect(send("job", wrong as never)).rejects.toThrow(TypeError);
  }
});
