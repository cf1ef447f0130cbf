import { beforeEach, expect, onTestFinished, test } from "vitest";
import { fullBuild } from "../../../src/client/builds/full.ts";
import type { ConnectOptions } from "../../../src/client/options.ts";
import { connectShared } from "../../../src/client/workers/shared-client.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import type { DanubeEvent } from "../../../src/events.ts";
import { int64, text } from "../../../src/schema/primitives.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";

// Tests which state the requests of a Worker share. test/runtimes/workers verifies in workerd that they share no I/O
// objects.

const topic = "/default/kept";
let serving = "a";

beforeEach(() => {
  serving = "a";
});

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ loadMs: 20, ...options });
  onTestFinished(broker.close);
  return broker;
}

function keep(broker: EmbeddedBroker, options: Partial<ConnectOptions> = {}) {
  const events: DanubeEvent[] = [];
  const danube = connectShared(
    { brokers: broker.urls, onEvent: (event) => events.push(event), ...options },
    fullBuild(nodeTransports),
    () => {
      const ownerRequest = serving;
      return () => ownerRequest === serving;
    },
  );
  onTestFinished(async () => {
    for (const request of ["a", "b", "c"]) {
      serving = request;
      await danube.close({ timeoutMs: 0 });
    }
  });
  return { danube, events };
}

test("reuses a token across requests until the broker rejects the token", async () => {
  const broker = await start({ tokens: ["token-of-today", "token-of-tomorrow"] });
  const tokens = ["token-of-yesterday", "token-of-today", "token-of-tomorrow"];
  let tokenCalls = 0;
  const { danube } = keep(broker, { token: () => tokens[tokenCalls++] as string });
  for (const request of ["a", "b", "c"]) {
    serving = request;
    await (await danube.createProducer({ topic })).send(request);
  }
  expect(tokenCalls).toBe(2);
  expect(broker.messages(topic)).toHaveLength(3);
});

test("continues the rotation of keyless messages across requests", async () => {
  const { danube } = keep(await start());
  const partitions: unknown[] = [];
  for (const request of ["a", "b", "c", "a"]) {
    serving = request;
    partitions.push((await (await danube.createProducer({ topic, partitions: 3 })).send(request)).partition);
  }
  expect(partitions.join("")).toMatch(/^(0120|1201|2012)$/);
});

test("admits every send that follows ready() in a request that has not sent yet", async () => {
  const broker = await start();
  const { ready, send } = await keep(broker).danube.createProducer({ topic, maxQueuedMessages: 2 });
  serving = "b";
  await Promise.all(Array.from({ length: 10 }, () => ready().then(() => send("order"))));
  expect(broker.messages(topic)).toHaveLength(10);
});

test("opens new connections for each request but creates the producer only once", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  const producer = await danube.createProducer({ topic });
  const creations = broker.calls("CreateProducer");
  const { lookups } = danube.status().counters;
  for (const request of ["a", "b", "c"]) {
    serving = request;
    const created = await danube.createProducer({ topic });
    await Promise.all([producer.send(`${request}1`), created.send(`${request}2`)]);
  }
  expect([broker.calls("CreateProducer"), danube.status().counters]).toMatchObject([
    creations,
    { transports: 3, lookups, messagesAcknowledged: 6 },
  ]);
  expect(danube.status().connections).toHaveLength(1);
});

test.each([
  ["subscriptions", { subscriptions: [{ name: "billing" }] }],
  ["an intent", { create: { intent: "task_queue" } }],
] as const)("makes one RPC per request for a cached producer with %s", async (_, options) => {
  const calls: string[] = [];
  const { danube } = keep(await start(), {
    interceptors: [(next) => (request) => next(request).finally(() => calls.push(request.method.name))],
  });
  await (await danube.createProducer({ topic, ...options })).send("first");
  calls.length = 0;
  serving = "b";
  await (await danube.createProducer({ topic, ...options })).send("second");
  expect(calls).toEqual(["SendMessage"]);
});

test('does not reuse a cached producer if the "subscriptions" option differs', async () => {
  const { danube } = keep(await start());
  await danube.createProducer({ topic, dispatch: "reliable" });
  serving = "b";
  await (await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] })).send("kept");
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  const received: string[] = [];
  await billing.run(({ text }) => received.push(text()), { limit: 1, forMs: 5_000 });
  expect(received).toEqual(["kept"]);
});

test("recreates a producer's subscriptions after the topic is deleted", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  const options = { topic, subscriptions: [{ name: "billing" }] };
  await danube.createProducer(options);
  await using admin = connectAdmin(broker.adminUrl);
  await admin.topics.delete(topic);
  serving = "b";
  await (await danube.createProducer(options)).send("finds out, and recreates the topic");
  serving = "c";
  await danube.createProducer(options);
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
});

test("caches producers with different options separately", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  const producerOptions = { topic, schema: text("words") };
  for (const options of [
    producerOptions,
    { ...producerOptions, name: "other" },
    { ...producerOptions, dispatch: "non-reliable" },
    { topic, schema: text("words") },
  ]) {
    const requested = options as Parameters<typeof danube.createProducer>[0];
    const before = broker.calls("CreateProducer");
    await danube.createProducer(requested);
    expect(broker.calls("CreateProducer")).toBeGreaterThan(before);
    const after = broker.calls("CreateProducer");
    serving = serving === "a" ? "b" : "a";
    await danube.createProducer(requested);
    expect(broker.calls("CreateProducer")).toBe(after);
  }
});

test("reuses the producer and its schema encoding across requests", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  const schema = int64("numbers");
  const retained = await danube.createProducer({ topic, schema });
  await retained.send(1n);
  const before = broker.calls("CreateProducer");
  for (const request of ["b", "c"]) {
    serving = request;
    await retained.send(2n);
    await (await danube.createProducer({ topic, schema })).send(3n);
  }
  expect(broker.calls("CreateProducer")).toBe(before);
  const messages = broker.messages(topic).map(({ payload }) => payload);
  expect([messages.length, new Set(messages.map(({ length }) => length)).size]).toEqual([5, 1]);
});

test("spreads messages across partitions when each producer sends only one message", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  for (let i = 0; i < 40; i++) {
    serving = String(i);
    await (await danube.createProducer({ topic, partitions: 2 })).send("x");
  }
  for (const i of [0, 1]) {
    expect(broker.messages(`${topic}-part-${i}`).length).toBeGreaterThan(5);
  }
});

test("emits a warning only once across multiple requests", async () => {
  const broker = await start();
  const { danube, events } = keep(broker);
  for (const request of ["a", "b"]) {
    serving = request;
    await danube.createProducer({ topic, access: "exclusive" });
  }
  expect(events.filter(({ type }) => type === "warning")).toHaveLength(1);
  expect(danube.status().warnings).toHaveLength(1);
});

test("rejects an aborted createProducer() even if the producer is cached", async () => {
  const { danube } = keep(await start());
  await danube.createProducer({ topic });
  await expect(danube.createProducer({ topic, signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: "CANCELED",
  });
});

test("rejects a second exclusive producer within one request", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  await danube.createProducer({ topic, access: "exclusive" });
  await expect(danube.createProducer({ topic, access: "exclusive" })).rejects.toMatchObject({
    code: "EXCLUSIVE_PRODUCER",
  });
});

test("destructured client and producer methods work across requests", async () => {
  const broker = await start();
  const { danube } = keep(broker);
  const { schemas, ready } = danube;
  await ready();
  const { register, latest } = schemas;
  await register("numbers", { type: "number" });
  serving = "b";
  expect(await latest("numbers")).toMatchObject({ version: 1, type: "number" });
  const { writable, flush, close, send } = await danube.createProducer({ topic });
  serving = "a";
  const writer = writable().getWriter();
  await writer.write("one");
  await writer.close();
  void send("two");
  await flush();
  expect(broker.messages(topic).map(({ text }) => text)).toEqual(["one", "two"]);
  await close();
  serving = "c";
  await expect(send("three")).rejects.toMatchObject({ code: "CLOSED", outcome: "not-sent" });
});

test("throws synchronously on invalid options, even outside a request", () => {
  expect(() => connectShared("ftp://b", fullBuild(nodeTransports), () => () => true)).toThrow(TypeError);
});

test("health() reports the client as closed after another request calls close()", async () => {
  const { danube } = keep(await start());
  await danube.close();
  serving = "b";
  expect(danube.health()).toEqual({ ready: false, live: false, reasons: ["the client is closed"] });
});
