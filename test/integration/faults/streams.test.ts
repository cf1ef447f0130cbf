import type { Interceptor } from "@connectrpc/connect";
import type { ConnectOptions, Danube, DanubeEvent } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterEach, beforeEach, expect, test } from "vitest";
import { startRelay } from "../../support/relay.ts";
import { connect } from "./connect.ts";
import { limitStreams, type StreamLimit } from "./stream-limit.ts";

// Each subscription holds an HTTP/2 stream open, and proxies typically allow about 100 per connection.

const topic = "/default/orders";
let broker: EmbeddedBroker;
let proxy: StreamLimit;
let danube: Danube;
let events: DanubeEvent[];

beforeEach(async () => {
  broker = await startBroker();
  await broker.createTopic(topic, { dispatch: "reliable" });
});

afterEach(async () => {
  await danube.close({ timeoutMs: 0 });
  proxy.close();
  await broker.close();
});

function start(url: string, options: Partial<ConnectOptions> = {}): void {
  events = [];
  const onEvent = (event: DanubeEvent) => void events.push(event);
  danube = connect({ brokers: url, mapBrokerUrl: () => url, onEvent, ...options });
}

const pass: Interceptor = (next) => (request) => next(request);

const eventsOfType = (eventType: DanubeEvent["type"]) => events.filter(({ type }) => type === eventType).length;

/** Creates `count` subscriptions concurrently. Returns the list of messages that each one receives. */
async function subscribe(count: number): Promise<string[][]> {
  return Promise.all(
    Array.from({ length: count }, async (_, i) => {
      const texts: string[] = [];
      const subscription = await danube.subscribe({ topic, subscription: `s-${i}`, type: "exclusive" });
      void subscription.run(({ text }) => void texts.push(text()));
      return texts;
    }),
  );
}

test("serves 150 subscriptions and a producer behind a proxy that allows 100 streams per connection", async () => {
  proxy = await limitStreams(broker.urls[0] as string, 100);
  start(proxy.url);
  const { send } = await danube.createProducer({ topic, order: "none" });
  const result = await subscribe(150);
  const sent = Array.from({ length: 5 }, (_, i) => `order ${i}`);
  await Promise.all(sent.map((text) => send(text)));
  await expect.poll(() => result.filter((texts) => texts.length === sent.length)).toHaveLength(150);
  expect([eventsOfType("disconnected"), eventsOfType("retrying")]).toEqual([0, 0]);
  expect([danube.status().connections.length, proxy.open().length]).toEqual([2, 2]);
});

test("opens a connection per subscription if the proxy allows only one concurrent stream", async () => {
  proxy = await limitStreams(broker.urls[0] as string, 1);
  start(proxy.url);
  const { send } = await danube.createProducer({ topic });
  const result = await subscribe(3);
  const all = async (...sent: string[]) => {
    await send(sent.at(-1) as string);
    await expect.poll(() => result).toEqual(Array(3).fill(sent));
  };
  await all("first");
  expect(proxy.open()).toHaveLength(4);
  proxy.sendGoaway();
  await all("first", "second");
  expect([eventsOfType("attached"), eventsOfType("disconnected")]).toEqual([3, 0]);
  proxy.cut();
  await expect.poll(() => eventsOfType("attached")).toBe(4);
  await all("first", "second", "third");
  expect([eventsOfType("attached"), eventsOfType("disconnected")]).toEqual([4, 1]);
});

test("queues 10,000 concurrent sends on one connection without retries or duplicates", {
  timeout: 300_000,
}, async () => {
  proxy = await limitStreams(broker.urls[0] as string, 100);
  // The node transport needs about 10 s of CPU time for this, and shares the machine with other test files.
  start(proxy.url, { attemptTimeoutMs: 300_000, sendTimeoutMs: 300_000 });
  const { send } = await danube.createProducer({ topic, order: "none", maxInFlight: 10_000 });
  await Promise.all(Array.from({ length: 10_000 }, () => send("order")));
  expect(broker.messages(topic)).toHaveLength(10_000);
  expect([proxy.open().length, eventsOfType("disconnected"), eventsOfType("retrying")]).toEqual([1, 0, 0]);
});

test.each([
  ["plain", []],
  ["intercepted", [pass]],
])("does not time out %s calls that are waiting for an HTTP/2 stream", async (_, interceptors) => {
  proxy = await limitStreams(broker.urls[0] as string, 4);
  start(proxy.url, { attemptTimeoutMs: 2_000, interceptors });
  const { send } = await danube.createProducer({ topic, order: "none" });
  broker.fault({ rpc: "SendMessage", delayMs: 200, times: 100 });
  await Promise.all(Array.from({ length: 100 }, () => send("order")));
  expect([broker.messages(topic).length, eventsOfType("disconnected")]).toEqual([100, 0]);
});

test("keeps sending when the proxy changes its stream limit", async () => {
  proxy = await limitStreams(broker.urls[0] as string, 4);
  start(proxy.url);
  const { send } = await danube.createProducer({ topic });
  const result = await subscribe(5);
  await proxy.allow(0);
  const sending = send("none");
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  const sent = ["none"];
  for (const allowed of [4, 2, 1, 100]) {
    await proxy.allow(allowed);
    sent.push(String(allowed));
    await Promise.all([sending, send(String(allowed))]);
    await expect.poll(() => result).toEqual(Array(5).fill(sent));
  }
  expect([eventsOfType("disconnected"), eventsOfType("retrying"), eventsOfType("attached")]).toEqual([0, 0, 5]);
});

test("reconnects after a NAT drops several connections", async () => {
  proxy = await limitStreams(broker.urls[0] as string, 4);
  const relay = await startRelay(proxy.url);
  start(relay.url, { attemptTimeoutMs: 1_000 });
  const { send } = await danube.createProducer({ topic });
  const result = await subscribe(5);
  await send("before");
  await expect.poll(() => result).toEqual(Array(5).fill(["before"]));
  relay.forget();
  await send("after");
  await expect.poll(() => result).toEqual(Array(5).fill(["before", "after"]));
  await relay.close();
});
