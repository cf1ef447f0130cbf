import { describe, expect, onTestFinished, test } from "vitest";
import { connect, type Subscription } from "../../../src/entries/main.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { connect as connectWeb } from "../../../src/entries/web-full.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };

async function start(options = {}, clientOptions = {}) {
  const broker = await startBroker({ web: true, ...options });
  const url = String(broker.webUrl);
  const danube = connectWeb({ brokers: url, ...clientOptions });
  onTestFinished(async () => {
    await danube.close({ timeoutMs: 0 });
    await broker.close();
  });
  return { broker, danube, url };
}

async function take(subscription: Subscription, limit: number) {
  const texts: string[] = [];
  await subscription.run(({ text }) => texts.push(text()), { limit });
  return texts;
}

test.each([
  ["one broker", {}],
  ["a cluster", { brokers: 3 }],
  ["a cluster behind a proxy", { brokers: 3, proxy: true }],
])("a web client publishes to and consumes from a partitioned topic on %s", { tags: "sampled" }, async (_, options) => {
  const { broker, danube } = await start(options);
  await broker.createTopic(topic, { partitions: 3 });
  const orders = await danube.subscribe(billing);
  const { send } = await danube.createProducer({ topic });
  const texts = ["a", "b", "Grüße", "x".repeat(1_000_000), "", "f"];
  await Promise.all(texts.map((text) => send(text)));
  expect((await take(orders, texts.length)).sort()).toEqual(texts.sort());
  expect(danube.status().warnings).toEqual([]);
});

test("non-web clients connect directly to the brokers when the web port is enabled", async () => {
  const { broker, danube } = await start({ brokers: 3 });
  await broker.createTopic(topic);
  await broker.moveTopic(topic, 2);
  const orders = await danube.subscribe(billing);
  await using direct = connect({ brokers: broker.urls.slice(0, 1) });
  await (await direct.createProducer({ topic })).send("direct");
  expect(await take(orders, 1)).toEqual(["direct"]);
  expect(direct.status().connections.map(({ url }) => url)).toContain(broker.urls[2]);
});

test("a web client recovers when the topic's owner is killed", async () => {
  const { broker, danube } = await start({ brokers: 3, failoverMs: 50 });
  await broker.createTopic(topic);
  await broker.moveTopic(topic, 1);
  const orders = await danube.subscribe(billing);
  const { send } = await danube.createProducer({ topic });
  await broker.kill(1);
  await send("after");
  expect(await take(orders, 1)).toEqual(["after"]);
});

test("forwards broker errors to the client, including stream errors", async () => {
  const { broker, danube, url } = await start({ tokens: ["right"] }, { token: "right" });
  await using unauthorized = connectWeb({ brokers: url, token: "wrong" });
  await expect(unauthorized.createProducer({ topic })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await expect(danube.createProducer({ topic: "/nowhere/orders" })).rejects.toMatchObject({
    code: "NAMESPACE_NOT_FOUND",
  });
  await broker.createTopic(topic);
  broker.fault({ rpc: "ReceiveMessages", code: 7, message: "100 % denied", times: Number.POSITIVE_INFINITY });
  await expect(danube.subscribe(billing)).rejects.toMatchObject({
    code: "PERMISSION_DENIED",
    message: expect.stringContaining("100 % denied"),
  });
});

test("retries a send if the response is dropped", async () => {
  const { broker, danube } = await start();
  const { send } = await danube.createProducer({ topic });
  broker.fault({ rpc: "SendMessage", drop: "response" });
  await send("twice");
  expect(broker.messages(topic).map(({ text }) => text)).toEqual(["twice", "twice"]);
});

test("redelivers a disconnected consumer's messages to the next consumer", async () => {
  const { broker, danube } = await start();
  await broker.createTopic(topic);
  const first = await danube.subscribe({ ...billing, name: "first" });
  await broker.publish(topic, "one");
  await expect.poll(() => first.status().received).toBe(1);
  await first.close();
  const second = await danube.subscribe({ ...billing, name: "second" });
  await broker.publish(topic, "two");
  expect((await take(second, 2)).sort()).toEqual(["one", "two"]);
});

test("closing the broker closes the web port", async () => {
  const { broker, danube, url } = await start();
  await broker.createTopic(topic);
  await danube.subscribe(billing);
  await broker.close();
  await expect(fetch(url)).rejects.toThrow("fetch failed");
});

describe("CORS", () => {
  async function allows({ webUrl }: EmbeddedBroker, origin: string) {
    const url = `${webUrl}/danube.Discovery/TopicLookup`;
    const headers = { origin, "content-type": "application/grpc-web+proto" };
    const preflight = await fetch(url, { method: "OPTIONS", headers });
    const call = await fetch(url, { method: "POST", headers, body: new Uint8Array(5) });
    await Promise.all([preflight.text(), call.text()]);
    expect(call.ok).toBe(preflight.ok);
    expect(preflight.headers.get("access-control-allow-origin")).toBe(preflight.ok ? origin : null);
    return call.ok;
  }

  test.each([
    ["http://localhost:5173", true],
    ["https://app.localhost", true],
    ["http://127.0.0.1:8080", true],
    ["http://[::1]:3000", true],
    ["https://example.com", false],
    ["http://localhost.example.com", false],
    ["http://127.0.0.1.example.com", false],
    ["null", false],
  ])("applies the default CORS policy to origin %s (allowed: %s)", async (origin, expected) => {
    const { broker } = await start();
    expect(await allows(broker, origin)).toBe(expected);
    expect(broker.calls("TopicLookup")).toBe(expected ? 1 : 0);
  });

  test("configured origins replace the default local origins", async () => {
    const { broker } = await start({ web: { origins: ["https://App.example.com:443/"] } });
    expect(await allows(broker, "https://app.example.com")).toBe(true);
    expect(await allows(broker, "http://localhost:5173")).toBe(false);
  });
});

test.each([
  [{ web: "yes" }, /"web"/],
  [{ web: { origin: [] } }, /"origin"/],
  [{ web: { port: 70_000 } }, /web\.port/],
  [{ web: { origins: "https://example.com" } }, /must be an array/],
  [{ web: { origins: ["*"] } }, /must contain origins/],
  [{ web: { origins: ["https://*.example.com"] } }, /must contain origins/],
  [{ web: { origins: ["localhost:5173"] } }, /must contain origins/],
  [{ web: { origins: ["https://example.com/app"] } }, /must contain origins/],
])("rejects the options %j", async (options, message) => {
  await expect(startBroker(options as BrokerOptions)).rejects.toThrow(message);
});

test("does not set webUrl unless the web option is enabled", async () => {
  await using broker = await startBroker();
  expect(broker.webUrl).toBeUndefined();
});
