import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectOptions } from "@danube-messaging/client";
import { type BrokerOptions, type EmbeddedBroker, openReader, startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { startRelay } from "../../support/relay.ts";
import type { Order, PublishResult } from "./publisher.ts";
import { startWorker, type Worker } from "./workerd.ts";

// A Worker that creates a client per request, against a cluster of three brokers.

let worker: Worker;
const closing: (() => unknown)[] = [];

beforeAll(async () => {
  worker = await startWorker("publisher.ts");
});

afterAll(() => worker.close());

afterEach(async () => {
  await Promise.all(closing.splice(0).map((close) => close()));
  expect(await worker.problems()).toEqual([]);
});

async function cluster(options: BrokerOptions): Promise<EmbeddedBroker> {
  const broker = await startBroker({ brokers: 3, failoverMs: 200, ...options });
  closing.push(broker.close);
  return broker;
}

const request = (order: Partial<Order> & Pick<Order, "options">) =>
  worker.request<PublishResult>({ producer: { topic: "/default/worker" }, messages: [], ...order });

const upTo = (count: number) => Array.from({ length: count }, (_, i) => String(i + 1));
const sequences = ({ ids }: PublishResult) => ids.map(({ sequence }) => sequence);

describe.each<[string, BrokerOptions]>([
  ["h2c", {}],
  ["TLS", { tls: { cert: pem("server.pem"), key: pem("server.key") } }],
])("over %s", (_, brokerOptions) => {
  let broker: EmbeddedBroker;
  let options: ConnectOptions;
  const topic = "/default/worker";

  beforeEach(async () => {
    broker = await cluster(brokerOptions);
    options = { brokers: broker.urls };
  });

  test("publishes messages in order", async () => {
    expect(await request({ options, messages: ["first"] })).toEqual({ ids: [{ topic, sequence: 1 }] });
    const reader = await openReader({ ...options, tls: brokerOptions.tls && { ca: pem("ca.pem") } }, topic);
    closing.push(reader.close);
    const { ids, error } = await request({ options, messages: ["one", "two", "drei ✓"] });
    expect([error, ids.length]).toEqual([undefined, 3]);
    expect((await reader.take(3)).map(({ text }) => text)).toEqual(["one", "two", "drei ✓"]);
  });

  test("publishes to a reliable partitioned topic with a named producer", async () => {
    const producer = { topic, name: "edge", partitions: 3, dispatch: "reliable" } as const;
    const { ids, error } = await request({ options, producer, messages: upTo(6) });
    const first = ids[0]?.partition ?? 0;
    expect([error, ids.map(({ partition }) => partition)]).toEqual([undefined, upTo(6).map((_, i) => (first + i) % 3)]);
    const states = broker.topics().map(({ topic, dispatch, producers }) => [topic, dispatch, producers[0]?.name]);
    expect(states.sort()).toEqual([0, 1, 2].map((i) => [`${topic}-part-${i}`, "reliable", `edge-${i}`]));
  });

  test("validates messages against a JSON Schema", async () => {
    const schema = { subject: "orders", schema: { type: "object", required: ["id"] } };
    const { ids, error } = await request({ options, schema, messages: [{ id: 1 }, { name: "none" }] });
    expect([ids.length, error?.code]).toEqual([1, "SCHEMA_REJECTED"]);
    expect(broker.messages(topic).map(({ text, schemaVersion }) => [text, schemaVersion])).toEqual([['{"id":1}', 1]]);
  });

  test("publishes a 1 MiB message", async () => {
    const message = "0123456789abcdef".repeat(65_536);
    expect(sequences(await request({ options, messages: [message] }))).toEqual([1]);
    expect(broker.messages(topic)[0]?.text).toBe(message);
  });

  test("publishes 64 messages concurrently", async () => {
    const response = await request({ options, producer: { topic, order: "none" }, messages: upTo(64), atOnce: true });
    expect(sequences(response).sort()).toEqual(upTo(64).map(Number).sort());
    const texts = broker.messages(topic).map(({ text }) => text);
    expect(texts.sort()).toEqual(upTo(64).sort());
  });

  test("serves 20 concurrent requests, each with its own client", async () => {
    const responses = await Promise.all(
      upTo(20).map((i) => request({ options, producer: { topic, name: `request-${i}` }, messages: [i, i] })),
    );
    expect(responses.map(sequences)).toEqual(upTo(20).map(() => [1, 2]));
    const texts = broker.messages(topic).map(({ text }) => text);
    expect(texts.sort()).toEqual([...upTo(20), ...upTo(20)].sort());
  });

  test("loses no messages when the topic's owner restarts during a request", async () => {
    const response = request({ options, producer: { topic, dispatch: "reliable" }, messages: upTo(100), pauseMs: 10 });
    while (broker.messages(topic).length < 20) {
      await sleep(20);
    }
    const owner = broker.topics()[0]?.owner ?? 0;
    await broker.kill(owner);
    await sleep(300);
    await broker.restart(owner);
    expect(await response).toMatchObject({ ids: { length: 100 } });
    expect([...new Set(broker.messages(topic).map(({ text }) => text))]).toEqual(upTo(100));
  });
});

describe("connections", () => {
  test("close() closes the connection before the request ends", async () => {
    const broker = await cluster({ brokers: 1 });
    const proxy = await startRelay(broker.urls[0] as string);
    closing.push(proxy.close);
    const response = request({ options: { brokers: proxy.url }, messages: ["one"], lingerMs: 1_000 });
    let hasResponded = false;
    void response.then(() => (hasResponded = true));
    while (broker.messages("/default/worker").length < 1) {
      await sleep(10);
    }
    await sleep(200);
    expect([hasResponded, proxy.opened(), proxy.connections()]).toEqual([false, 1, 0]);
    expect(sequences(await response)).toEqual([1]);
  });

  test("the connection of an unclosed client is closed when the request ends", async () => {
    const broker = await cluster({ brokers: 1 });
    const proxy = await startRelay(broker.urls[0] as string);
    closing.push(proxy.close);
    const response = await request({ options: { brokers: proxy.url }, messages: ["one"], leavesOpen: true });
    await sleep(200);
    expect([sequences(response), proxy.opened(), proxy.connections()]).toEqual([[1], 1, 0]);
  });
});

describe("errors", () => {
  test("includes the address of an unreachable broker in the UNAVAILABLE error", async () => {
    const broker = await cluster({ brokers: 1 });
    await broker.close();
    const [url] = broker.urls;
    const { error } = await request({ options: { brokers: broker.urls }, onlyReady: true });
    expect(error).toMatchObject({ name: "DanubeError", code: "UNAVAILABLE" });
    expect(error?.message).toContain(`cannot connect to ${url}`);
    expect(error?.message).not.toContain("certificate");
  });

  test("reports an untrusted certificate as UNAVAILABLE, with a certificate hint", async () => {
    // Issued by a trusted CA, but for another host.
    const broker = await cluster({ brokers: 1, tls: { cert: pem("client.pem"), key: pem("client.key") } });
    const { error } = await request({ options: { brokers: broker.urls }, onlyReady: true });
    expect(error).toMatchObject({ name: "DanubeError", code: "UNAVAILABLE" });
    expect(error?.message).toMatch(
      /cannot connect to https:.*certificate may also be untrusted or issued for another host/,
    );
  });

  test("fails if only one side of the connection uses TLS", async () => {
    const plaintextBroker = await cluster({ brokers: 1 });
    const options = { brokers: (plaintextBroker.urls[0] as string).replace("http:", "https:") };
    expect((await request({ options, onlyReady: true })).error?.code).toBe("UNAVAILABLE");
    const secure = await cluster({ brokers: 1, tls: { cert: pem("server.pem"), key: pem("server.key") } });
    const plaintextOptions = {
      brokers: (secure.urls[0] as string).replace("https:", "http:"),
      attemptTimeoutMs: 2_000,
    };
    const { error } = await request({ options: plaintextOptions, onlyReady: true });
    expect(error?.message).toContain("if it requires TLS, use an https:// URL");
  });

  test.each<[string, ConnectOptions, RegExp]>([
    ["node", { brokers: "http://b", transport: "node" }, /"transport" cannot be "node" in this environment: .*Workers/],
    ["tls.ca", { brokers: "https://b", tls: { ca: "pem" } }, /"tls.ca" is not supported by this transport: .*CAs/],
    [
      "tls.cert",
      { brokers: "https://b", tls: { cert: "c", key: "k" } },
      /"tls.cert" is not supported by this transport/,
    ],
    [
      "tls.serverName",
      { brokers: "https://b", tls: { serverName: "n" } },
      /"tls.serverName" is not supported by this transport/,
    ],
  ])("rejects the unsupported setting %s with a TypeError", async (_, options, message) => {
    const { error } = await request({ options });
    expect(error).toMatchObject({ name: "TypeError", message: expect.stringMatching(message) });
  });

  test.each(["auto", "socket"] as const)("the %s transport accepts an empty tls object", async (transport) => {
    const broker = await cluster({ brokers: 1, tls: { cert: pem("server.pem"), key: pem("server.key") } });
    const brokers = broker.urls.map((url) => url.replace("https://", ""));
    expect(await request({ options: { brokers, tls: {}, transport }, onlyReady: true })).toEqual({ ids: [] });
  });
});
