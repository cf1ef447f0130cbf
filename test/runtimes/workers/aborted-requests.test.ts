import { connect, type Danube, type Health } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { Order } from "./abort-worker.ts";
import { bundle, serveWorker, type Worker } from "./workerd.ts";

// Requests and Durable Objects that end without closing anything, in workerd. Each test gets a new isolate.

const topic = "/default/orders";
const pollOptions = { timeout: 10_000 };
let code: string;
let worker: Worker;
let broker: EmbeddedBroker;
let danube: Danube;

const request = <A>(action: Order["action"], order: Partial<Order> = {}) =>
  worker.request<A>({ brokers: broker.urls, topic, action, ...order });
const progress = (object: string) => request<{ started: string[]; handled: string[] }>("progress", { object });

beforeAll(async () => {
  ({ code } = await bundle("abort-worker.ts"));
}, 30_000);

beforeEach(async () => {
  broker = await startBroker();
  await broker.createTopic(topic, { dispatch: "reliable" });
  danube = connect({ brokers: broker.urls });
  worker = await serveWorker(code, { durableObjects: { OBJECTS: "AbortingObject" } });
}, 30_000);

afterEach(async () => {
  const problems = await worker.problems();
  await worker.close();
  await danube.close({ timeoutMs: 0 });
  await broker.close();
  expect(problems).toEqual([]);
});

describe("deduplication", () => {
  test.each(["deduplicate", "deduplicationId"])(
    "a Durable Object that is reset in a handler receives the message again, with %s",
    async (option) => {
      const { send } = await danube.createProducer({ topic, deduplicate: option === "deduplicate" });
      const publish = (text: string) => send(text, option === "deduplicate" ? {} : { deduplicationId: text });
      await request("consume", { object: "a", waitMs: 60_000 });
      await publish("1");
      await expect.poll(() => progress("a"), pollOptions).toEqual({ started: ["1"], handled: [] });
      await worker.get("/?reset=a");
      await request("consume", { object: "a" });
      await publish("2");
      await expect.poll(async () => (await progress("a")).handled.toSorted(), pollOptions).toEqual(["1", "2"]);
    },
  );

  test("a Durable Object that is reset before its writes are committed handles the message again", async () => {
    const { send } = await danube.createProducer({ topic, deduplicate: true });
    await request("consume", { object: "a", resetsAfterHandler: true });
    await send("1");
    await expect.poll(() => request("hasReset"), pollOptions).toBe(true);
    await request("consume", { object: "a" });
    await expect.poll(async () => (await progress("a")).handled, pollOptions).toEqual(["1"]);
  });

  test("a request discards the duplicate of a message that an earlier request acknowledged", async () => {
    await (await danube.subscribe({ topic, subscription: "s", type: "exclusive" })).close();
    const { send } = await danube.createProducer({ topic });
    await send("original", { deduplicationId: "1" });
    expect(await request("readOne")).toEqual(["original"]);
    await send("duplicate", { deduplicationId: "1" });
    await send("last");
    expect(await request("readOne")).toEqual(["last"]);
  });

  test("Durable Objects in one isolate do not wait for each other, and discard duplicates of handled messages", async () => {
    const { send } = await danube.createProducer({ topic });
    await request("consume", { object: "slow", waitMs: 60_000 });
    await send("original", { deduplicationId: "1" });
    await expect.poll(() => progress("slow"), pollOptions).toMatchObject({ started: ["original"] });
    await request("consume", { object: "fast" });
    // The broker alternates between the objects.
    await Promise.all([1, 2, 3, 4].map(() => send("duplicate", { deduplicationId: "1" })));
    await Promise.all([1, 2].map(() => send("last")));
    await expect.poll(async () => (await progress("fast")).handled, pollOptions).toEqual(["duplicate", "last"]);
  });
});

describe("requesters", () => {
  beforeEach(async () => {
    const { run } = await danube.subscribe({ topic, subscription: "service" });
    run((message) => message.reply("3"), { concurrency: 10, order: "none" }).catch(() => {});
  });

  test("warns if requests end without closing their requesters", async () => {
    const leak = async () => {
      expect(await request("requestAndLeak")).toBe("3");
      return request("warnings");
    };
    await expect.poll(leak, pollOptions).toEqual([expect.stringMatching(/^NOT_CLOSED: .*orders.*Durable Object/)]);
  });

  test("does not warn of requesters that are closed, in use, or kept by Durable Objects", async () => {
    const eight = <A>(fn: (index: number) => Promise<A>) => Array.from({ length: 8 }, (_, index) => fn(index));
    const keep = () => eight((index) => request("requestAndKeep", { object: `object-${index}` }));
    const replies = await Promise.all([...keep(), ...eight(() => request("requestAndCloseClient"))]);
    const slow = eight(() => request("requestAndClose", { waitMs: 1_500 }));
    // Each new requester checks the earlier ones.
    for (let round = 0; round < 4; round++) {
      replies.push(await request("requestAndClose", { waitMs: 300 }));
    }
    replies.push(...(await Promise.all([...slow, ...keep()])), await request("requestAndClose"));
    expect(new Set(replies)).toEqual(new Set(["3"]));
    expect(await request("warnings")).toEqual([]);
  });

  test("rejects a requester from another request before it publishes, and ignores its close()", async () => {
    expect(await request("requestAndKeep")).toBe("3");
    expect(await request("requestAndKeep")).toMatchObject({
      code: "CLOSED",
      outcome: "not-sent",
      message: expect.stringMatching(/requester of \/default\/orders belongs to another Worker request/),
    });
    expect(broker.messages(topic)).toHaveLength(1);
    expect(await request("closeKept")).toBeNull();
  });
});

test("health() reports the result of ready() in the same request, and says to await it", async () => {
  expect(await request("health")).toEqual({
    ready: false,
    live: true,
    reasons: [expect.stringContaining("await ready()")],
  });
  expect(await request("healthAfterReady")).toEqual({ ready: true, live: true, reasons: [] });
  // The success of an earlier request must not hide an outage.
  await request("publish");
  await broker.close();
  expect(await request<Health>("healthAfterReady")).toEqual({
    ready: false,
    live: true,
    reasons: [expect.stringContaining("no broker is responding")],
  });
});
