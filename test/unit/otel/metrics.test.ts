import * as api from "@opentelemetry/api";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect, type Danube } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { type MetricSource, sourcesOf } from "../../../src/otel/metric-sources.ts";
import { ClientMetrics } from "../../../src/otel/metrics.ts";
import { startSdk } from "./sdk.ts";

const sdk = startSdk();
let broker: EmbeddedBroker;
const clients: Danube[] = [];

beforeAll(async () => {
  broker = await startBroker();
});
afterAll(async () => {
  await Promise.all(clients.map((danube) => danube.close()));
  await broker.close();
});

/** Creates a client with a separate telemetry instance, as independent parts of an application do. */
function newClient(): Danube {
  const danube = connect({
    brokers: broker.urls,
    telemetry: openTelemetry(api),
    backoff: () => 10,
    onEvent: () => {},
  });
  clients.push(danube);
  return danube;
}

const subscription = "billing";
const labels = `{messaging_destination_subscription_name="${subscription}"}`;
const partitions = (state: string) =>
  `messaging_danube_subscription_partitions{messaging_destination_subscription_name="${subscription}",messaging_danube_partition_state="${state}"}`;

test("reports the number of queued and in-flight messages", async () => {
  const topic = "/default/outbox";
  const { send } = await newClient().createProducer({ topic });
  const stop = broker.fault({ rpc: "SendMessage", times: 1, delayMs: 1_000 });
  const sent = Promise.all([send("a"), send("b"), send("c")]);
  expect(await sdk.metrics(topic)).toMatchObject({
    "messaging_danube_producer_in_flight_messages{}": 1,
    "messaging_danube_producer_queued_messages{}": 2,
  });
  await sent;
  stop();
  expect(await sdk.metrics(topic)).toMatchObject({
    "messaging_danube_producer_in_flight_messages{}": 0,
    "messaging_danube_producer_queued_messages{}": 0,
  });
});

test("excludes locally rejected messages from the sent message count", async () => {
  const topic = "/default/unsent";
  const { send } = await newClient().createProducer({ topic });
  await expect(send("x".repeat(5_000_000))).rejects.toThrow();
  const metrics = Object.keys(await sdk.metrics(topic));
  expect(metrics.filter((name) => name.startsWith("messaging_client_sent_messages"))).toEqual([]);
  expect(metrics.filter((name) => name.includes('error_type="MESSAGE_TOO_LARGE"'))).not.toEqual([]);
});

test("sums metrics across multiple clients", async () => {
  const topic = "/default/troubles";
  const options = { topic, subscription, create: { dispatch: "reliable" } } as const;
  const [first, second] = [newClient(), newClient()];
  const attached = await first.subscribe({ ...options, type: "exclusive" });
  const { send } = await first.createProducer({ topic });
  await send("bad");
  await expect(attached.run(() => Promise.reject("no"), { retries: 1 })).rejects.toMatchObject({
    code: "HANDLER_FAILED",
  });
  expect(await sdk.metrics(topic)).toMatchObject({
    [`messaging_danube_subscription_set_aside_messages_total${labels}`]: 1,
    [`messaging_danube_subscription_redelivered_messages_total${labels}`]: 1,
    [`messaging_danube_subscription_missed_messages_total${labels}`]: 0,
    [`messaging_danube_subscription_unacknowledged_messages${labels}`]: 1,
    [partitions("attached")]: 1,
    [partitions("standby")]: 0,
  });
  // The last one to subscribe gets the messages.
  const newest = await second.subscribe({ ...options, type: "exclusive" });
  await expect.poll(() => attached.status().partitions[0]?.state).toBe("standby");
  expect(await sdk.metrics(topic)).toMatchObject({ [partitions("attached")]: 1, [partitions("standby")]: 1 });
  await expect(newest.run(() => Promise.reject("no"), { retries: 0 })).rejects.toMatchObject({
    code: "HANDLER_FAILED",
  });
  await first.close();
  await newest.close();
  expect(await sdk.metrics(topic)).toMatchObject({
    [`messaging_danube_subscription_set_aside_messages_total${labels}`]: 2,
    [partitions("attached")]: 0,
  });
});

test("records the age of a message only on the first handler attempt", async () => {
  const topic = "/default/lagging";
  const orders = await newClient().subscribe({ topic, subscription, create: { dispatch: "reliable" } });
  const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - 600_000);
  await broker.publish(topic, "old");
  clock.mockRestore();
  await orders.run(({ attempt }) => attempt === 1 && Promise.reject(new Error("once")), { limit: 1 });
  const metrics = Object.entries(await sdk.metrics(topic));
  const age = (part: string) => metrics.find(([name]) => name.includes(`message_age_${part}`))?.[1];
  expect([age("count"), age("sum")]).toEqual([1, expect.closeTo(600, -2)]);
});

test("sets the stall metric to 1 during a stall and to 0 afterwards", () => {
  const stall = { code: "RUN_FAILED", topic: "/default/orders", subscription, message: "" };
  const stalls = [stall];
  const readings = new ClientMetrics(
    { status: () => ({ counters: {}, stalls, producers: [] }) } as unknown as Danube,
    (name) => name,
  );
  const read = () => readings.read().filter(({ name }) => name === "stalls");
  const attributes = expect.objectContaining({ "messaging.danube.stall.code": "RUN_FAILED" });
  expect(read()).toContainEqual({ name: "stalls", value: 1, attributes });
  stalls.pop();
  expect(read()).toEqual([{ name: "stalls", value: 0, attributes }]);
});

test("temporary subscriptions share their series, while spans and durable subscriptions keep their names", async () => {
  const topic = "/default/chat";
  await broker.createTopic(topic);
  await using admin = connectAdmin({ url: broker.urls.join() });
  const danube = newClient();
  async function visit(temporary: boolean): Promise<string> {
    await using chat = await danube.subscribe({ topic, subscription: `v-${crypto.randomUUID()}`, temporary, admin });
    await broker.publish(topic, "hello");
    await chat.run(() => {}, { limit: 1 });
    return chat.subscription;
  }
  const names = [await visit(true), await visit(true), await visit(false)];
  const labels = Object.keys(await sdk.metrics(topic)).flatMap((series) => /"(v-.*?)"/.exec(series)?.[1] ?? []);
  expect(new Set(labels)).toEqual(new Set(["v-{uuid}", names[2]]));
  for (const operation of ["process", "ack"]) {
    const spans = sdk.ended(operation, topic);
    expect(spans.map(({ attributes }) => attributes["messaging.destination.subscription.name"])).toEqual(names);
  }
});

test("close() in a traced loop does not wait for that loop", async () => {
  const topic = "/default/quit";
  await broker.createTopic(topic);
  const danube = newClient();
  const jobs = await danube.subscribe({ topic, subscription });
  await broker.publish(topic, "quit");
  for await (const message of jobs) {
    message.ack();
    // Outlasts the test's own timeout.
    await jobs.close({ timeoutMs: 3_600_000 });
  }
  expect(danube.status()).toMatchObject({ subscriptions: [], warnings: [] });
});

test("ending a source takes no longer when there are many others", () => {
  const registry = sourcesOf({ ...api, metrics: { getMeter: api.createNoopMeter } });
  const sources = Array.from(
    { length: 100 },
    (_, i): MetricSource => ({ read: () => [{ name: "missed", value: 1, attributes: { topic: `${i}` } }] }),
  );
  sources.forEach(registry.add);
  using stringify = vi.spyOn(JSON, "stringify");
  using deref = vi.spyOn(WeakRef.prototype, "deref");
  sources.forEach(registry.end);
  expect(stringify.mock.calls.length + deref.mock.calls.length).toBeLessThanOrEqual(2 * sources.length);
});
