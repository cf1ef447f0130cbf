import { setTimeout as sleep } from "node:timers/promises";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { pem } from "../../support/pem.ts";
import type { Job, JobResult } from "./reuse-worker.ts";
import { createWire, type Wire } from "./wire.ts";
import { startWorker, type Worker } from "./workerd.ts";

// Workers that reuse their client, their producer or nothing across overlapping requests, in workerd.

let worker: Worker;
let clients = 0;
const closing: (() => unknown)[] = [];
const topic = "/default/kept";

beforeAll(async () => {
  worker = await startWorker("reuse-worker.ts", {
    durableObjects: { OBJECTS: "ReusingObject" },
    kvNamespaces: ["OWNERS"],
  });
});

afterAll(() => worker.close());

afterEach(async () => {
  await Promise.all(closing.splice(0).map((close) => close()));
  expect(await worker.problems()).toEqual([]);
});

async function cluster(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ brokers: 3, failoverMs: 200, ...options });
  closing.push(broker.close);
  return broker;
}

/** Returns a function that sends requests to the Worker, using a client that no other test shares. */
function createJobRunner(brokers: readonly string[] | string, overrides: Partial<Job> = {}) {
  const client = `client ${++clients}`;
  return (job: Partial<Job> = {}, signal?: AbortSignal) => {
    const producer = { topic, ...overrides.producer, ...job.producer };
    return worker.request<JobResult>({ client, options: { brokers }, ...overrides, ...job, producer }, signal);
  };
}

/** Runs `fn` `count` times, with a concurrency of `concurrency`. */
async function mapConcurrently<T>(count: number, concurrency: number, fn: (i: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  let next = 0;
  const runWorker = async () => {
    while (next < count) {
      const i = next++;
      results[i] = await fn(i);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runWorker));
  return results;
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => String(i + 1));
const reuseModes: NonNullable<Job["keeps"]>[] = ["client", "producer", "nothing"];

describe.each<[string, BrokerOptions]>([
  ["h2c", {}],
  ["TLS", { tls: { cert: pem("server.pem"), key: pem("server.key") } }],
])("over %s", (_, brokerOptions) => {
  test.each(reuseModes)("serves 200 requests during a broker restart (reusing: %s)", async (reuseMode) => {
    const broker = await cluster(brokerOptions);
    const producer = { topic, dispatch: "reliable" } as const;
    const runJob = createJobRunner(broker.urls, { keeps: reuseMode, producer });
    let responseCount = 0;
    const responses = mapConcurrently(200, 20, async (i) => {
      const done = await runJob({ messages: [String(i + 1)] });
      responseCount++;
      return done;
    });
    while (responseCount < 60) {
      await sleep(5);
    }
    const owner = broker.topics()[0]?.owner ?? 0;
    await broker.kill(owner);
    await sleep(100);
    await broker.restart(owner);
    const all = await responses;
    expect(all.filter(({ error }) => error && !error.code)).toEqual([]);
    const receipts = all.flatMap(({ ids }, i) => (ids.length > 0 ? [String(i + 1)] : []));
    expect(receipts).toEqual(upTo(200));
    // Duplicates are allowed, but missing or unexpected messages are not.
    const texts = new Set(broker.messages(topic).map(({ text }) => text));
    expect([...texts].sort()).toEqual(upTo(200).sort());
  });
});

describe.each([
  ["h2c", false],
  ["TLS", true],
])("round trips over %s", (_, tls) => {
  // The relay withholds the broker's SETTINGS until the first call, so the client must not wait for them.
  async function tapBroker(broker: EmbeddedBroker): Promise<{ wire: Wire; options: Partial<Job> }> {
    const wire = createWire();
    closing.push(wire.close);
    const urls = await Promise.all(broker.urls.map((url) => wire.relay(url, tls)));
    const map = Object.fromEntries(broker.urls.map((url, i) => [url, urls[i] as string]));
    return { wire, options: { options: { brokers: urls[0] as string, tls: tls ? {} : undefined }, map } };
  }

  async function count(wire: Wire, fn: () => Promise<JobResult>): Promise<{ dials: number; turns: number }> {
    wire.reset();
    expect(await fn()).not.toHaveProperty("error");
    return { dials: wire.dials(), turns: wire.turns() };
  }

  test("the first send takes four round trips, and later sends take one", async () => {
    const broker = await cluster({ brokers: 1 });
    const { wire, options } = await tapBroker(broker);
    const others = createJobRunner(broker.urls);
    expect(await others({ messages: ["the topic is there"] })).not.toHaveProperty("error");
    const runJob = createJobRunner([], options);
    expect(await count(wire, () => runJob({ messages: ["cold"] }))).toEqual({ dials: 1, turns: 4 });
    expect(await count(wire, () => runJob({ messages: ["warm"] }))).toEqual({ dials: 1, turns: 1 });
    expect(await count(wire, () => runJob({ messages: ["warm"], keeps: "producer" }))).toEqual({ dials: 1, turns: 1 });
    expect(await count(wire, () => runJob({ messages: ["two", "more"], keeps: "producer" }))).toEqual({
      dials: 1,
      turns: 2,
    });
    expect(await count(wire, () => runJob({ messages: ["cold"], keeps: "nothing" }))).toEqual({ dials: 1, turns: 4 });
  });

  test("the first send to a new topic takes an extra round trip to query partitions", async () => {
    const broker = await cluster({ brokers: 1, mode: "standalone" });
    const { wire, options } = await tapBroker(broker);
    expect(await count(wire, () => createJobRunner([], options)({ messages: ["cold"] }))).toEqual({
      dials: 1,
      turns: 5,
    });
  });

  test("connects directly to the topic's owner after the first redirect", async () => {
    const broker = await cluster();
    const others = createJobRunner(broker.urls);
    expect(await others({ messages: ["the topic is there"] })).not.toHaveProperty("error");
    if (broker.topics()[0]?.owner === 0) {
      await broker.moveTopic(topic, 1);
      expect(await others({ messages: ["and there"] })).not.toHaveProperty("error");
    }
    const { wire, options } = await tapBroker(broker);
    const runJob = createJobRunner([], options);
    expect(await count(wire, () => runJob({ messages: ["cold"] }))).toEqual({ dials: 2, turns: 5 });
    expect(await count(wire, () => runJob({ messages: ["warm"] }))).toEqual({ dials: 1, turns: 1 });
  });

  test("later sends take one round trip even with a schema and partitions", async () => {
    const broker = await cluster({ brokers: 1, mode: "standalone" });
    const { wire, options } = await tapBroker(broker);
    const runJob = createJobRunner([], { ...options, subject: "words", producer: { topic, partitions: 3 } });
    expect(await runJob({ messages: ["cold"] })).not.toHaveProperty("error");
    expect(await count(wire, () => runJob({ messages: ["warm"] }))).toEqual({ dials: 1, turns: 1 });
    const messages = [0, 1, 2].flatMap((i) => broker.messages(`${topic}-part-${i}`));
    expect(messages.map(({ schemaVersion }) => schemaVersion)).toEqual([1, 1]);
  });

  test("a new client sends in one round trip if the producer is cached in Workers KV", async () => {
    const broker = await cluster();
    const { wire, options } = await tapBroker(broker);
    expect(await createJobRunner([], { ...options, cached: true })({ messages: ["cold"] })).not.toHaveProperty("error");
    // The cache entry is written in the background during a request.
    await createJobRunner([], { ...options, cached: true })({ pauseMs: 50 });
    const runJob = createJobRunner([], { ...options, cached: true });
    expect(await count(wire, () => runJob({ messages: ["warm"] }))).toEqual({ dials: 1, turns: 1 });
  });

  test("a Durable Object uses one connection for all of its requests", async () => {
    const broker = await cluster({ brokers: 1 });
    const { wire, options } = await tapBroker(broker);
    const runJob = createJobRunner([], { ...options, object: `object ${tls}`, keeps: "producer" });
    await mapConcurrently(100, 10, async (i) =>
      expect(await runJob({ messages: [String(i)] })).not.toHaveProperty("error"),
    );
    expect(wire.dials()).toBe(1);
    expect(broker.messages(topic)).toHaveLength(100);
  });
});

test("1,000 requests register only one producer per partition on the broker", async () => {
  const broker = await cluster({ brokers: 1 });
  const runJob = createJobRunner(broker.urls, { producer: { topic, partitions: 2 } });
  await mapConcurrently(1_000, 50, async (i) =>
    expect(await runJob({ messages: [`${i}`], keeps: reuseModes[i % 3] ?? "client" })).not.toHaveProperty("error"),
  );
  const producers = broker.topics().map(({ topic, producers }) => [topic, producers.map(({ name }) => name)]);
  expect(producers.sort()).toEqual([0, 1].map((i) => [`${topic}-part-${i}`, [`danube-js-${i}`]]));
  const messages = [0, 1].flatMap((i) => broker.messages(`${topic}-part-${i}`));
  expect(new Set(messages.map(({ text }) => text)).size).toBe(1_000);
  // Requests that create a producer per message also spread their messages across the partitions.
  expect(broker.messages(`${topic}-part-1`).length).toBeGreaterThan(300);
});

describe("concurrent requests", () => {
  test("a shared producer sends each message exactly once", async () => {
    const broker = await cluster();
    const runJob = createJobRunner(broker.urls, { keeps: "producer", pauseMs: 3, reuses: true });
    const all = await mapConcurrently(40, 40, (i) => runJob({ messages: upTo(5).map((n) => `${i}.${n}`) }));
    expect(all.map(({ error, ids }) => [error, ids.length])).toEqual(all.map(() => [undefined, 5]));
    const ids = all.flatMap((done) => done.ids.map(({ session, sequence }) => `${session} ${sequence}`));
    expect(new Set(ids).size).toBe(200);
    const texts = broker.messages(topic).map(({ text }) => text);
    expect(texts).toHaveLength(200);
    for (const i of all.keys()) {
      expect(texts.filter((text) => text.startsWith(`${i}.`))).toEqual(upTo(5).map((n) => `${i}.${n}`));
    }
  });

  test("20 concurrent requests create a new topic only once", async () => {
    const broker = await cluster({ loadMs: 200 });
    const runJob = createJobRunner(broker.urls);
    const all = await mapConcurrently(20, 20, (i) => runJob({ messages: [String(i)] }));
    expect(all.filter(({ error }) => error)).toEqual([]);
    expect(broker.topics().map(({ servedBy }) => servedBy.length)).toEqual([1]);
    expect(broker.messages(topic)).toHaveLength(20);
  });

  test.each(reuseModes)("aborted requests do not affect other requests (reusing: %s)", async (reuseMode) => {
    const broker = await cluster({ brokers: 1 });
    const runJob = createJobRunner(broker.urls, { keeps: reuseMode });
    expect(await runJob({ messages: ["first"] })).not.toHaveProperty("error");
    const end = broker.fault({ rpc: "SendMessage", times: 10, delayMs: 300 });
    const canceled = mapConcurrently(10, 10, async (i) => {
      const controller = new AbortController();
      const pending = runJob({ messages: [`gone ${i}`], pauseMs: 20 }, controller.signal);
      setTimeout(() => controller.abort(), 20 + 20 * i);
      return pending.then(
        () => "answered",
        () => "given up",
      );
    });
    await sleep(100);
    const others = await mapConcurrently(40, 10, (i) => runJob({ messages: [`other ${i}`] }));
    end();
    expect(others.filter(({ error }) => error)).toEqual([]);
    expect(await canceled).toContain("given up");
    const texts = broker.messages(topic).map(({ text }) => text);
    expect(texts.filter((text) => text.startsWith("other"))).toHaveLength(40);
  });
});

describe("stale cached state", () => {
  test("follows a topic that moved between requests", async () => {
    const broker = await cluster();
    for (const reuseMode of reuseModes) {
      const runJob = createJobRunner(broker.urls, { keeps: reuseMode, producer: { topic, dispatch: "reliable" } });
      expect(await runJob({ messages: ["before"] })).not.toHaveProperty("error");
      await broker.moveTopic(topic, ((broker.topics()[0]?.owner ?? 0) + 1) % 3);
      expect(await runJob({ messages: ["after"] })).not.toHaveProperty("error");
    }
    expect(broker.messages(topic)).toHaveLength(6);
  });

  test("recreates the producer after a broker restart and after a failover", async () => {
    const broker = await cluster();
    const runJob = createJobRunner(broker.urls, { keeps: "producer", status: true });
    const lost = async () => (await runJob({ messages: ["one"] })).status?.["counters"] as Record<string, number>;
    expect(await lost()).toMatchObject({ ownersLost: 0, messagesAcknowledged: 1 });
    const owner = broker.topics()[0]?.owner ?? 0;
    await broker.kill(owner);
    await broker.restart(owner);
    expect(await lost()).toMatchObject({ ownersLost: 1, messagesAcknowledged: 2 });
    await broker.kill(broker.topics()[0]?.owner ?? 0);
    expect(await lost()).toMatchObject({ messagesAcknowledged: 3, messagesFailed: 0 });
  });

  test("a new client discovers added partitions", async () => {
    const broker = await cluster({ brokers: 1 });
    const runJob = createJobRunner(broker.urls);
    expect(await runJob({ producer: { topic, partitions: 2 }, messages: ["one"] })).not.toHaveProperty("error");
    expect((await runJob({ messages: ["two"] })).partitions).toBe(2);
    const grown = await createJobRunner(broker.urls)({
      producer: { topic, partitions: 3, grow: true },
      messages: ["three"],
    });
    expect(grown.partitions).toBe(3);
    // An outdated partition count keeps working, as it does for any producer that predates the change.
    expect(await runJob({ producer: { topic, partitions: 2 }, messages: ["four"] })).not.toHaveProperty("error");
    expect((await runJob({ producer: { topic, partitions: 3 }, messages: ["five"] })).partitions).toBe(3);
    // A new client queries the partition count.
    expect((await createJobRunner(broker.urls)({ messages: ["six"] })).partitions).toBe(3);
  });

  test("reports a rejected token as UNAUTHENTICATED", async () => {
    const broker = await cluster({ brokers: 1, tokens: ["the-first-token"] });
    const runJob = createJobRunner([], { options: { brokers: broker.urls, token: "the-first-token" } });
    expect(await runJob({ messages: ["one"] })).not.toHaveProperty("error");
    const rejected = await createJobRunner([], { options: { brokers: broker.urls, token: "another-token" } })({
      messages: ["x"],
    });
    expect(rejected.error).toMatchObject({ name: "DanubeError", code: "UNAUTHENTICATED" });
  });
});

describe("client lifecycle", () => {
  test("rejects network calls outside a request with a descriptive error", async () => {
    expect(await worker.get("/outside")).toMatchObject({
      name: "DanubeError",
      code: "UNAVAILABLE",
      message: expect.stringMatching(/outside a request/),
    });
  });

  test("status() aggregates counters across all requests", async () => {
    const broker = await cluster({ brokers: 1 });
    const runJob = createJobRunner(broker.urls, { keeps: "producer" });
    await mapConcurrently(60, 30, async (i) =>
      expect(await runJob({ messages: [`${i}`] })).not.toHaveProperty("error"),
    );
    const { status } = await runJob({ status: true, messages: ["last"] });
    expect(status).toMatchObject({
      state: "open",
      counters: { messagesAcknowledged: 61, messagesFailed: 0 },
      owners: [{ topic }],
      producers: [{ topic, name: "danube-js", queuedMessages: 0, acknowledged: 1 }],
      connections: [{ callsInFlight: 0 }],
    });
  });

  test("a long-running request keeps sending while other requests finish", async () => {
    const broker = await cluster({ brokers: 1 });
    const runJob = createJobRunner(broker.urls, { keeps: "producer" });
    expect(await runJob({ messages: ["first"] })).not.toHaveProperty("error");
    const long = runJob({ messages: upTo(10), pauseMs: 400, status: true });
    await mapConcurrently(60, 6, async (i) => expect(await runJob({ messages: [`${i}`] })).not.toHaveProperty("error"));
    const { ids, error, status } = await long;
    expect([error, ids.length]).toEqual([undefined, 10]);
    expect(status).toMatchObject({ counters: { messagesAcknowledged: 71 } });
  });

  test("rejects sends with CLOSED in later requests after close()", async () => {
    const broker = await cluster({ brokers: 1 });
    for (const closes of ["producer", "client"] as const) {
      const runJob = createJobRunner(broker.urls, { keeps: "producer", producer: { topic, name: closes } });
      expect(await runJob({ messages: ["one"], closes })).not.toHaveProperty("error");
      for (let i = 0; i < 2; i++) {
        expect((await runJob({ messages: ["two"] })).error).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
      }
    }
    expect(broker.messages(topic)).toHaveLength(2);
  });
});
