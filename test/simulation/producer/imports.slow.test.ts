import { expect } from "vitest";
import type { DanubeError, ProducerOptions, SendOptions } from "../../../src/entries/main.ts";
import type { LinkShape } from "../harness/link.ts";
import type { Application, ClientOptions } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Each import lasts for several times the send timeout. No send that follows ready() may time out.

const KiB = 1_024;
const topic = "/default/rows";

interface Import {
  link: LinkShape;
  producer: Partial<ProducerOptions>;
  client?: ClientOptions;
  /** Returns the size and options of a row. `progress` is the elapsed fraction of the import. */
  row?(index: number, progress: number): SendOptions & { bytes?: number };
  /** Runs after a third of the import. */
  disturb?(app: Application, sim: Simulation): Promise<void> | void;
  /** The lowest acceptable number of messages per second. */
  minRate: number;
}

const none = { order: "none", sendTimeoutMs: 10_000 } as const;

const imports: Record<string, Import> = {
  "small rows to a distant broker": { link: { rttMs: 400 }, producer: none, minRate: 600 },
  "small rows through interceptors": {
    link: { rttMs: 400 },
    producer: { ...none, maxInFlight: 32 },
    client: { interceptors: [(next) => next] },
    minRate: 75,
  },
  "a round trip of a quarter of the timeout": { link: { rttMs: 2_500 }, producer: none, minRate: 60 },
  "ordered rows with a round trip of 2 s": { link: { rttMs: 2_000 }, producer: {}, minRate: 0.48 },
  "large rows on a very slow link": {
    link: { rttMs: 300, upMbit: 0.2 },
    producer: { order: "none" },
    row: () => ({ bytes: 300 * KiB }),
    minRate: 0.07,
  },
  "rows that become large": {
    link: { rttMs: 100, upMbit: 2 },
    producer: none,
    row: (_, progress) => ({ bytes: progress < 0.4 ? 100 : 200 * KiB }),
    minRate: 300,
  },
  "many keys, and then one": {
    link: { rttMs: 300 },
    producer: { ...none, order: "key" },
    row: (i, progress) => ({ key: progress < 0.4 ? `key-${i}` : "last" }),
    minRate: 250,
  },
  "more sorted keys than may be in flight": {
    link: { rttMs: 300 },
    producer: { order: "key", maxInFlight: 2 },
    row: (i) => ({ key: `key-${Math.floor(i / 20)}` }),
    minRate: 6,
  },
  "sorted keys on a link of 32 kbit/s": {
    link: { rttMs: 100, upMbit: 0.032 },
    producer: { order: "key" },
    row: (i) => ({ key: `key-${Math.floor(i / 20)}` }),
    minRate: 12,
  },
  "many partitions, and then one": {
    link: { rttMs: 300 },
    producer: { sendTimeoutMs: 10_000, partitions: 24 },
    row: (_, progress) => (progress < 0.4 ? {} : { key: "last" }),
    minRate: 25,
  },
  "a timeout for each send": {
    link: { rttMs: 200 },
    producer: { sendTimeoutMs: 20_000 },
    row: () => ({ timeoutMs: 2_000 }),
    minRate: 4.8,
  },
  "a pause of the link": {
    link: { rttMs: 300 },
    producer: { ...none, maxInFlight: 64 },
    async disturb(app, sim) {
      const resume = app.link.hang();
      await sim.sleep(900);
      resume();
    },
    minRate: 190,
  },
  "a pause of the process": {
    link: { rttMs: 300 },
    producer: { ...none, maxInFlight: 64 },
    async disturb(app, sim) {
      app.pause();
      await sim.sleep(4_000);
      app.resume();
    },
    minRate: 170,
  },
  "a round trip that becomes ten times longer": {
    link: { rttMs: 40 },
    producer: {},
    disturb: (app) => app.link.shape({ rttMs: 400 }),
    minRate: 9,
  },
  "a link that becomes eight times slower": {
    link: { rttMs: 50, upMbit: 4 },
    producer: { order: "none" },
    row: () => ({ bytes: 16 * KiB }),
    disturb: (app) => app.link.shape({ rttMs: 200, upMbit: 0.5 }),
    minRate: 11,
  },
};

scenario.each(Object.keys(imports))("ready() prevents timeouts with %s", async (sim, name) => {
  const { link, producer: options, client, row, disturb, minRate } = imports[name] as Import;
  await sim.startCluster();
  const app = sim.spawn(link);
  const { ready, send, flush } = await app.connect(client).createProducer({ topic, ...options });
  const durationMs = 3 * (options.sendTimeoutMs ?? 60_000);
  const startedAt = sim.now();
  void sim.sleep(durationMs / 3).then(() => disturb?.(app, sim));

  const failures: string[] = [];
  let count = 0;
  while (sim.now() < startedAt + durationMs) {
    await ready();
    const { bytes = 20, ...sendOptions } = row?.(count, (sim.now() - startedAt) / durationMs) ?? {};
    send(new Uint8Array(bytes), sendOptions).catch((error: DanubeError) => failures.push(error.message));
    count++;
  }
  await flush();

  expect(failures.slice(0, 1)).toEqual([]);
  // A broker that needs more than a second to respond is reported as unresponsive.
  const isDistant = (link.rttMs ?? 0) > 1_000;
  expect(app.warnings().filter(({ code }) => !isDistant || code !== "NO_BROKER_ANSWERS")).toEqual([]);
  expect((count * 1_000) / (sim.now() - startedAt)).toBeGreaterThan(minRate);
});

scenario.each([
  { order: "key", partitions: 1, bytes: 100, rows: 2_400, minRatio: 0.55 },
  { order: "key", partitions: 8, bytes: 100, rows: 2_400, minRatio: 0.55 },
  { order: "key", partitions: 1, bytes: 2_000, rows: 1_200, minRatio: 0.3 },
  { order: "partition", partitions: 8, bytes: 100, rows: 2_400, minRatio: 0.9 },
])(
  "ready() keeps several keys of a sorted import in flight: %j",
  async (sim, { bytes, rows, minRatio, ...options }) => {
    await sim.startCluster();
    const danube = sim.spawn({ rttMs: 100 }).connect();

    async function durationOf(awaitsReady: boolean): Promise<number> {
      const { ready, send } = await danube.createProducer({ topic, ...options });
      const startedAt = sim.now();
      const sends: Promise<unknown>[] = [];
      for (let i = 0; i < rows; i++) {
        await (awaitsReady && ready());
        sends.push(send(new Uint8Array(bytes), { key: `customer-${Math.floor(i / 60)}` }));
      }
      await Promise.all(sends);
      return sim.now() - startedAt;
    }

    expect((await durationOf(false)) / (await durationOf(true))).toBeGreaterThan(minRatio);
  },
);

scenario.each([
  { options: { partitions: 3 }, keys: 0 },
  { options: { order: "key" }, keys: 1 },
  { options: { order: "key" }, keys: 4 },
  { options: { order: "none" }, keys: 0, link: { upMbit: 0.064 } },
])(
  "ready() keeps the queue of an unsorted import short enough for a shutdown: %j",
  async (sim, { options, keys, link }) => {
    await sim.startCluster();
    const danube = sim.spawn({ rttMs: 50, ...link }).connect();
    const { ready, send } = await danube.createProducer({ topic, ...options });
    const errors: unknown[] = [];
    for (let i = 0; i < 1_200; i++) {
      await ready();
      send("row", { key: keys > 0 ? `key-${i % keys}` : undefined }).catch((error) => errors.push(error));
    }
    await danube.close({ timeoutMs: 10_000 });
    expect(errors.length).toBe(0);
  },
);

scenario("ready() does not take one busy key for a sorted import", async (sim) => {
  await sim.startCluster();
  const danube = sim.spawn({ rttMs: 25 }).connect();
  const { ready, send } = await danube.createProducer({ topic, partitions: 3 });
  const errors: unknown[] = [];
  for (let i = 0; i < 1_200; i++) {
    await ready();
    send("event", { key: i % 10 ? "big-tenant" : `tenant-${i}` }).catch((error) => errors.push(error));
  }
  await danube.close({ timeoutMs: 10_000 });
  expect(errors.length).toBe(0);
});

scenario("writable() takes rows no faster than a distant broker accepts them", async (sim) => {
  const cluster = await sim.startCluster();
  const danube = sim.spawn({ rttMs: 400 }).connect();
  const producer = await danube.createProducer({ topic, ...none, maxInFlight: 64 });
  const writer = producer.writable().getWriter();
  for (let i = 0; i < 5_000; i++) {
    await writer.write(`row ${i}`);
  }
  await writer.close();
  expect(cluster.calls("SendMessage")).toBe(5_000);
});
