import { expect } from "vitest";
import type { DanubeError, Producer } from "../../../src/entries/main.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/rows";
const backlog = /queued behind earlier messages for \d+ ms; .*"order".*await ready\(\)/;

/** Sends `count` messages, and resolves with their errors in the order in which they occurred. */
async function errorsOf(
  sim: Simulation,
  { send }: Pick<Producer, "send">,
  count: number,
  intervalMs = 0,
): Promise<DanubeError[]> {
  const errors: DanubeError[] = [];
  const pending: Promise<unknown>[] = [];
  for (let i = 0; i < count; i++) {
    pending.push(send("row").catch((error) => errors.push(error)));
    if (intervalMs > 0) {
      await sim.sleep(intervalMs);
    }
  }
  await Promise.all(pending);
  expect(new Set(errors.map(({ code }) => code))).toEqual(new Set(["TIMEOUT"]));
  return errors;
}

function expectBacklog(errors: readonly DanubeError[]): void {
  for (const { message, cause } of errors) {
    expect(message).toMatch(backlog);
    expect(message).not.toMatch(/broker/);
    expect(cause).toBeUndefined();
  }
}

function expectOutage(errors: readonly DanubeError[], pattern: RegExp): void {
  for (const { message } of errors) {
    expect(message).toMatch(pattern);
    expect(message).not.toMatch(/ready\(\)/);
  }
}

scenario.each([
  { order: "partition", rttMs: 30 },
  { order: "partition", rttMs: 400 },
  { order: "partition", rttMs: 70, partitions: 3 },
  { order: "key", rttMs: 30 },
  { order: "none", rttMs: 70, maxInFlight: 2 },
])("attributes the timeouts of a batch to the queue, even for the message in flight (%o)", async (sim, trial) => {
  const { rttMs, ...options } = trial;
  await sim.startCluster();
  const danube = sim.spawn({ rttMs }).connect();
  const errors = await errorsOf(sim, await danube.createProducer({ topic, sendTimeoutMs: 1_000, ...options }), 60);
  expect(errors[0]?.outcome).toBe("unknown");
  expectBacklog(errors);
  expect(errors.join()).not.toContain("blocked");
});

scenario("attributes timeouts to the queue if concurrent sends wait behind each other on a slow link", async (sim) => {
  await sim.startCluster();
  const danube = sim.spawn({ rttMs: 20, upMbit: 1 }).connect();
  const { send } = await danube.createProducer({ topic, sendTimeoutMs: 2_000, order: "none" });
  expectBacklog(await errorsOf(sim, { send: () => send(new Uint8Array(4_000)) }, 100));
});

scenario("attributes a timeout to a broker that is slow for every message", async (sim) => {
  const cluster = await sim.startCluster();
  // The messages must be small, or the transport also suspects the link.
  const options = { topic, sendTimeoutMs: 1_000, order: "none", deduplicate: false } as const;
  const producer = await sim.spawn().connect().createProducer(options);
  cluster.fault({ rpc: "SendMessage", delayMs: 900, times: 20 });
  cluster.fault({ rpc: "SendMessage", delayMs: 1_100, times: 20 });
  expectOutage(await errorsOf(sim, producer, 40, 50), /no response from the broker$/);
});

scenario("attributes timeouts to the queue under an overload in which no message is acknowledged", async (sim) => {
  await sim.startCluster();
  const danube = sim.spawn({ rttMs: 300 }).connect();
  expectBacklog(await errorsOf(sim, await danube.createProducer({ topic, sendTimeoutMs: 3_000 }), 300, 100));
});

scenario.each([
  [2_000, 0],
  [2_000, 300],
  [25_000, 0],
])(
  "attributes timeouts to a broker that hangs (timeout %i ms, interval %i ms)",
  async (sim, sendTimeoutMs, everyMs) => {
    const cluster = await sim.startCluster();
    const producer = await sim.spawn({ rttMs: 20 }).connect().createProducer({ topic, sendTimeoutMs });
    cluster.fault({ rpc: "SendMessage", delayMs: 100_000, times: 1_000 });
    expectOutage(await errorsOf(sim, producer, 20, everyMs), /no response from the broker|did not respond/);
  },
);

scenario("attributes a timeout to the broker if only that message hangs", async (sim) => {
  const cluster = await sim.startCluster();
  const producer = await sim
    .spawn({ rttMs: 20 })
    .connect()
    .createProducer({ topic, sendTimeoutMs: 1_000, order: "none" });
  cluster.fault({ rpc: "SendMessage", delayMs: 100_000 });
  expectOutage(await errorsOf(sim, producer, 30, 50), /no response from the broker$/);
});

scenario.each([
  ["lasts", 60_000],
  ["has ended", 11_000],
])("reports an outage that took most of the time and %s", async (sim, _, outageMs) => {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic);
  const producer = await sim.spawn({ rttMs: 200 }).connect().createProducer({ topic, sendTimeoutMs: 20_000 });
  await cluster.kill(0);
  const restarted = sim.sleep(outageMs).then(() => cluster.restart(0));
  const errors = await errorsOf(sim, producer, 100);
  expect(errors.length < 100).toBe(outageMs < 20_000);
  expectOutage(errors, /connect/);
  expect(errors.every(({ cause }) => cause !== undefined)).toBe(true);
  await restarted;
});

scenario("reports both the queue and an outage that began shortly before the timeout", async (sim) => {
  const cluster = await sim.startCluster();
  const producer = await sim.spawn({ rttMs: 200 }).connect().createProducer({ topic, sendTimeoutMs: 10_000 });
  void sim.sleep(8_000).then(() => cluster.kill(0));
  for (const { message, cause } of await errorsOf(sim, producer, 60)) {
    expect(message).toMatch(/queued behind earlier messages for \d+ ms, and then: .*connect.*await ready\(\)/);
    expect(cause).toBeDefined();
  }
});

scenario.each(["partition", "key", "none"])(
  "blames a broker that hangs behind a backlog (order %s)",
  async (sim, order) => {
    const cluster = await sim.startCluster();
    const danube = sim.spawn({ rttMs: 50 }).connect({ attemptTimeoutMs: 1_000, sendTimeoutMs: 6_000 });
    const producer = await danube.createProducer({ topic, order, maxInFlight: 1 });
    void sim.sleep(4_500).then(() => cluster.suspend(0));
    const [, errors] = await Promise.all([errorsOf(sim, producer, 110), errorsOf(sim, producer, 80, 200)]);
    expectOutage(errors.slice(-40), /respon/);
    expect(errors.slice(-40).every(({ cause }) => cause !== undefined)).toBe(true);
  },
);

scenario.each(["partition", "key"])(
  "suspects a partition that blocks behind a backlog (order %s)",
  async (sim, order) => {
    const cluster = await sim.startCluster();
    const producer = await sim.spawn().connect().createProducer({ topic, order, sendTimeoutMs: 5_000 });
    cluster.fault({ rpc: "SendMessage", delayMs: 4_000 });
    cluster.fault({ rpc: "SendMessage", delayMs: 100_000, times: 1_000 });
    for (const { message } of (await errorsOf(sim, producer, 100, 100)).slice(-50)) {
      expect(message).toContain("the partition is overloaded or blocked");
    }
  },
);

scenario("does not report a brief failure that the queue has recovered from", async (sim) => {
  await sim.startCluster();
  const app = sim.spawn({ rttMs: 200 });
  const producer = await app.connect().createProducer({ topic, sendTimeoutMs: 10_000 });
  void sim.sleep(1_000).then(() => app.link.reset());
  expectBacklog(await errorsOf(sim, producer, 60));
});

scenario("does not suggest ready() to an application that awaits it", async (sim) => {
  const cluster = await sim.startCluster();
  const { send, ready } = await sim.spawn().connect().createProducer({ topic, sendTimeoutMs: 1_000 });
  const messages: string[] = [];
  for (let i = 0; i < 300; i++) {
    if (i === 200) {
      // The queue has been filled for a faster broker.
      cluster.fault({ rpc: "SendMessage", delayMs: 100, times: 1_000 });
    }
    await ready();
    send("row").catch(({ message }) => messages.push(message));
  }
  await sim.until(() => messages.some((message) => message.includes("queued behind")));
  expect(messages.join("\n")).not.toContain("ready()");
});
