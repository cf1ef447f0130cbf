import { expect } from "vitest";
import type { Order } from "../../../src/entries/main.ts";
import { seeded } from "../../support/random.ts";
import { scenario } from "../harness/scenario.ts";

// With a broker that is slower than the senders, ready() applies backpressure and keeps the queue within its limits.

const messages = 2_000;
const limits = { maxQueuedMessages: 50, maxQueuedBytes: 20_000 };

const trials: [senders: number, order: Order, partitions: number | undefined][] = [
  [1, "partition", undefined],
  [4, "partition", undefined],
  [4, "partition", 3],
  [1, "none", undefined],
  [4, "none", undefined],
  [4, "key", undefined],
];

scenario.slow.each(trials)(
  "keeps the send queue bounded with %i senders (order: %s, partitions: %s)",
  async (sim, senders, order, partitions) => {
    const random = seeded(senders);
    const cluster = await sim.startCluster();
    const danube = sim.spawn({ rttMs: 3 }).connect({ maxMessageBytes: 1_000 });
    const options = { topic: "/default/slow", order, partitions, maxInFlight: 16, ...limits };
    const producer = await danube.createProducer(options);

    const peak = { messages: 0, bytes: 0 };
    const failures: unknown[] = [];
    const watchQueue = () => {
      const [{ queuedMessages, queuedBytes } = { queuedMessages: 0, queuedBytes: 0 }] = danube.status().producers;
      peak.messages = Math.max(peak.messages, queuedMessages);
      peak.bytes = Math.max(peak.bytes, queuedBytes);
    };
    let remaining = messages;
    const sender = async () => {
      while (remaining-- > 0) {
        await producer.ready();
        const payload = new Uint8Array(random.below(700));
        producer.send(payload, { key: `key-${random.below(8)}` }).catch((error) => failures.push(error));
        watchQueue();
      }
    };
    await Promise.all(Array.from({ length: senders }, sender));
    await producer.flush();

    expect(failures).toEqual([]);
    expect(cluster.calls("SendMessage")).toBe(messages);
    expect(peak.messages).toBeLessThanOrEqual(limits.maxQueuedMessages);
    expect(peak.bytes).toBeLessThanOrEqual(limits.maxQueuedBytes);
    // The queue was used: ready() does not block while there is capacity.
    expect(peak.bytes).toBeGreaterThan(limits.maxQueuedBytes / 2);
    await danube.close();
  },
);

scenario.slow("loses no messages to a slow broker when the sender awaits ready()", async (sim) => {
  const cluster = await sim.startCluster();
  const danube = sim.spawn({ rttMs: 150 }).connect();
  const producer = await danube.createProducer({ topic: "/default/slower" });
  const failures: unknown[] = [];
  const sending = async () => {
    for (let i = 0; i < messages; i++) {
      await producer.ready();
      producer.send(String(i)).catch((error) => failures.push(error));
    }
    await producer.flush();
  };
  // Sending all messages takes five minutes, and each has a timeout of one minute.
  await sending();
  expect(failures).toEqual([]);
  expect(cluster.calls("SendMessage")).toBe(messages);
  await danube.close();
});

scenario.each([
  ["maxQueuedBytes is small", {}, { maxQueuedBytes: 1 << 20 }],
  ["maxMessageBytes is large", { maxMessageBytes: 64 << 20 }, {}],
])("sends small messages concurrently if %s", async (sim, _, clientOptions, limit) => {
  await sim.startCluster();
  const danube = sim.spawn({ rttMs: 100 }).connect(clientOptions);
  const { ready, send, writable } = await danube.createProducer({ topic: "/default/small", order: "none", ...limit });
  const startedAt = sim.now();
  await Promise.all(Array.from({ length: 50 }, () => ready().then(() => send("reading"))));
  const writer = writable().getWriter();
  await Promise.all([...Array.from({ length: 50 }, () => writer.write("reading")), writer.close()]);
  expect(sim.now() - startedAt).toBeLessThan(300);
});

scenario("admits the messages of concurrent callers, and exceeds a small limit by at most one", async (sim) => {
  const random = seeded(1);
  await sim.startCluster();
  const danube = sim.spawn({ rttMs: 10 }).connect();
  const { ready, send } = await danube.createProducer({
    topic: "/default/mixed",
    order: "none",
    maxQueuedBytes: 10_000,
  });
  let peak = 0;
  const publish = async () => {
    await ready();
    const sent = send(new Uint8Array(random.below(4) === 0 ? 15_000 : 100));
    peak = Math.max(peak, danube.status().producers[0]?.queuedBytes ?? 0);
    await sent;
  };
  await Promise.all(Array.from({ length: 200 }, publish));
  expect(peak).toBeLessThan(5_000 + 15_200);
});

scenario.slow.each([
  ["large messages on a slow link", { rttMs: 40, upMbit: 1 }, { bytes: 500_000, count: 24, sendTimeoutMs: 60_000 }],
  ["a short timeout", { rttMs: 150 }, { bytes: 10, count: 100, sendTimeoutMs: 3_000 }],
])("ready() prevents timeouts with %s", async (sim, _, link, { bytes, count, sendTimeoutMs }) => {
  await sim.startCluster();
  const app = sim.spawn(link);
  const { ready, send } = await app.connect().createProducer({ topic: "/default/paced", sendTimeoutMs });
  const publish = async () => {
    await ready();
    const startedAt = sim.now();
    await send(new Uint8Array(bytes));
    return sim.now() - startedAt;
  };
  const durations = await Promise.all(Array.from({ length: count }, publish));
  expect(Math.max(...durations)).toBeLessThan(0.4 * sendTimeoutMs);
  expect(app.warnings()).toEqual([]);
});
