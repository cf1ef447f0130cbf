import type { Danube, DanubeError, ProducerOptions, ProducerStatus } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { type Relay, startRelay } from "../../support/relay.ts";
import { connect } from "./connect.ts";

// Many topics, many producers, and a broker that is slower than its producers.

/** These tests count calls, so a slow machine must not cause retries or timeouts. */
const longTimeouts = { attemptTimeoutMs: 300_000, createTimeoutMs: 300_000, sendTimeoutMs: 300_000 };

describe("1,000 topics on 3 brokers", () => {
  // No name is a prefix of another.
  const topics = Array.from({ length: 1_000 }, (_, i) => `/default/load-${String(i).padStart(3, "0")}`);
  let broker: EmbeddedBroker;
  let danube: Danube;
  let relays: Map<string, Relay>;

  beforeAll(async () => {
    broker = await startBroker({ brokers: 3, loadMs: 10 });
  });
  afterAll(() => broker.close());

  afterEach(async () => {
    await danube.close({ timeoutMs: 0 });
    for (const { close } of relays.values()) {
      await close();
    }
  });

  /** Creates a client that connects through relays, which count its connections. */
  async function client(): Promise<Danube> {
    relays = new Map(await Promise.all(broker.urls.map(async (url) => [url, await startRelay(url)] as const)));
    const mapBrokerUrl = (url: string) => (relays.get(url) as Relay).url;
    danube = connect({ ...longTimeouts, brokers: broker.urls.map(mapBrokerUrl), mapBrokerUrl, onEvent() {} });
    return danube;
  }

  /** Open connections per broker. On a busy machine, a temporary second connection may probe a silent broker. */
  const connections = () => [...relays.values()].map((relay) => relay.connections());

  /** Maximum number of attempts per call: on a busy machine, a silent broker can cause a disconnect and retries. */
  const times = () => 1 + danube.status().counters.disconnected;

  test("creates topics concurrently using one connection per broker", async () => {
    const { createProducer, status } = await client();
    await Promise.all(
      topics.map(async (topic) => {
        const { send } = await createProducer({ topic });
        await send(topic);
      }),
    );
    // The first lookup finds no topic, the second finds its owner, and the third confirms it after settling.
    const { lookups, messagesAcknowledged } = status().counters;
    expect(lookups).toBeLessThanOrEqual(3_000 * times());
    expect(messagesAcknowledged).toBe(1_000);
    await expect.poll(connections).toEqual([1, 1, 1]);
    for (const topic of topics) {
      const texts = broker.messages(topic).map(({ text }) => text);
      expect(new Set(texts)).toEqual(new Set([topic]));
      expect(texts.length).toBeLessThanOrEqual(times());
    }
  });

  test("creates 2,000 producers concurrently with one lookup per topic", async () => {
    const { createProducer, status } = await client();
    const before = broker.calls("CreateProducer");
    const names = ["one", "other"];
    const creating = names.flatMap((name) => topics.map((topic) => createProducer({ topic, name })));
    const producers = await Promise.all(creating);
    expect(status().counters.lookups).toBeLessThanOrEqual(1_000 * times());
    // A producer without `dispatch` makes a second call to detect the topic's.
    expect(broker.calls("CreateProducer") - before).toBeLessThanOrEqual(2 * 2_000 * times());
    await Promise.all(producers.map(({ send, name }) => send(name)));
    expect(status().counters.lookups).toBeLessThanOrEqual(1_000 * times());
    expect(status().counters.messagesAcknowledged).toBe(2_000);
    await expect.poll(connections).toEqual([1, 1, 1]);
    for (const topic of topics) {
      expect(broker.messages(topic).map(({ text }) => text)).toEqual(expect.arrayContaining(names));
    }
  });
}, 300_000);

describe("a broker that is slower than the producer", () => {
  const topic = "/default/slow";
  const delayMs = 20;
  let broker: EmbeddedBroker;
  let danube: Danube;

  afterEach(async () => {
    await danube.close({ timeoutMs: 0 });
    await broker.close();
  });

  async function slowProducer(options: Partial<ProducerOptions<Uint8Array>>) {
    broker = await startBroker();
    danube = connect({ ...longTimeouts, brokers: broker.urls });
    const producer = await danube.createProducer<Uint8Array>({ topic, ...options });
    broker.fault({ rpc: "SendMessage", delayMs, times: 1_000_000 });
    return { producer, queue: () => danube.status().producers[0] as ProducerStatus };
  }

  test.each([
    { maxQueuedMessages: 8, maxQueuedBytes: 2 ** 26, payloadBytes: 1_024 },
    // The queue reserves 4 MiB of this for a message of the maximum size.
    { maxQueuedMessages: 1_000, maxQueuedBytes: 5 * 2 ** 20, payloadBytes: 2 ** 18 },
  ])(
    "ready() keeps the queue within $maxQueuedMessages messages and $maxQueuedBytes bytes",
    async ({ payloadBytes, ...limits }) => {
      const { producer, queue } = await slowProducer({ ...limits, order: "none", maxInFlight: 4 });
      const payload = new Uint8Array(payloadBytes);
      const sends: Promise<unknown>[] = [];
      const startedAt = performance.now();
      for (let i = 0; i < 80; i++) {
        await producer.ready();
        sends.push(producer.send(payload));
        expect(queue().queuedMessages).toBeLessThanOrEqual(limits.maxQueuedMessages);
        expect(queue().queuedBytes).toBeLessThanOrEqual(limits.maxQueuedBytes);
      }
      // All but the queued messages must have completed, four at a time.
      expect(performance.now() - startedAt).toBeGreaterThanOrEqual(((80 - 8) / 4) * (delayMs - 1));
      await Promise.all(sends);
      expect(broker.messages(topic)).toHaveLength(80);
    },
  );

  test("keeps the connection open when 2,000 sends time out simultaneously", async () => {
    broker = await startBroker();
    danube = connect({ ...longTimeouts, brokers: broker.urls });
    const shortTimeoutProducer = await danube.createProducer({
      topic,
      order: "none",
      maxInFlight: 2_000,
      sendTimeoutMs: 1_000,
    });
    const defaultProducer = await danube.createProducer({ topic, order: "none" });
    broker.fault({ rpc: "SendMessage", delayMs: 3_000, times: 2_100 });
    const sent = (count: number, send: typeof defaultProducer.send, text: string) =>
      Promise.allSettled(Array.from({ length: count }, () => send(text)));
    const [canceled, completed] = await Promise.all([
      sent(2_000, shortTimeoutProducer.send, "given up"),
      sent(100, defaultProducer.send, "kept"),
    ]);
    expect(new Set(canceled.map((result) => result.status === "rejected" && result.reason.code))).toEqual(
      new Set(["TIMEOUT"]),
    );
    expect(completed.filter(({ status }) => status === "fulfilled")).toHaveLength(100);
    expect(danube.status().counters).toMatchObject({ transports: 1, disconnected: 0, retries: 0 });
    expect(broker.messages(topic).filter(({ text }) => text === "kept")).toHaveLength(100);
  });

  test("rejects sends immediately with QUEUE_FULL when the queue is full", async () => {
    const { producer, queue } = await slowProducer({ maxQueuedMessages: 8 });
    const results: string[] = [];
    const sends = Array.from({ length: 10_000 }, async () => {
      const result = await producer.send(new Uint8Array(1_024)).catch((error: DanubeError) => error);
      results.push("code" in result ? `${result.code} ${result.outcome}` : "taken");
    });
    expect(queue().queuedMessages).toBe(8);
    await new Promise((resolve) => setTimeout(resolve, 0));
    expect(results).toEqual(Array(9_992).fill("QUEUE_FULL not-sent"));
    await Promise.all(sends);
    expect(results.slice(9_992)).toEqual(Array(8).fill("taken"));
    expect(broker.messages(topic)).toHaveLength(8);
  });
});
