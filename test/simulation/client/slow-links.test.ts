import { describe, expect } from "vitest";
import type { DanubeError, Producer, ProducerOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import type { LinkShape } from "../harness/link.ts";
import type { Application, ClientOptions, TimedEvent } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const KiB = 1_024;
const topic = "/default/uploads";
const slow: LinkShape = { rttMs: 150, upMbit: 1 };

/** `"socket"` is paced by what the broker has read. With interceptors, it is paced by responses like all others. */
const transports = {
  socket: {},
  intercepted: { interceptors: [(next) => next] },
} satisfies Record<string, ClientOptions>;
const transportNames = ["socket", "intercepted"] as const;

async function setUp(sim: Simulation, link: LinkShape, options: ClientOptions = {}, broker: BrokerOptions = {}) {
  const cluster = await sim.startCluster({ ...broker });
  const app = sim.spawn(link);
  const danube = app.connect(options);
  const create = (overrides: Partial<ProducerOptions> = {}) =>
    danube.createProducer({ topic, order: "none", dispatch: "reliable", subscriptions: [{ name: "s" }], ...overrides });
  return { cluster, app, danube, create };
}

function sendAll({ send }: Producer, count: number, bytes: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, i) => send(new Uint8Array(bytes), { key: `key-${i}` })));
}

async function timed(sim: Simulation, promise: Promise<unknown>): Promise<number> {
  const startedAt = sim.now();
  await promise;
  return sim.now() - startedAt;
}

/** Returns the events that a healthy application never sees. */
function troubleOf({ events }: Application): TimedEvent[] {
  return events.filter(({ type }) => ["warning", "retrying", "disconnected", "recovered"].includes(type));
}

describe("slow uplinks", () => {
  scenario.slow.each([
    ["socket", 0.128, 300, 1, 400, "none"],
    ["socket", 0.128, 300, 32, 16, "key"],
    ["socket", 1, 150, 1, 2_000, "key"],
    ["socket", 1, 150, 32, 100, "none"],
    ["socket", 1, 150, 512, 8, "key"],
    ["socket", 1, 20, 512, 6, "partition"],
    ["socket", 1, 150, 3_500, 1, "partition"],
    ["socket", 8, 150, 32, 500, "key"],
    ["socket", 8, 150, 512, 39, "none"],
    ["socket", 2, 600, 512, 12, "none"],
    ["intercepted", 0.128, 150, 32, 16, "key"],
    ["intercepted", 1, 150, 32, 100, "none"],
    ["intercepted", 1, 150, 512, 8, "key"],
    ["intercepted", 8, 150, 512, 39, "none"],
  ])(
    "%s fills %d Mbit/s at %d ms with messages of %d KiB (%d, order %s)",
    async (sim, transport, upMbit, rttMs, size, count, order) => {
      const { cluster, app, danube, create } = await setUp(sim, { rttMs, upMbit }, transports[transport]);
      const producer = await create({ order });

      const tookMs = await timed(sim, sendAll(producer, count, size * KiB));
      // Each message has about 150 bytes of metadata and framing.
      const linkMs = (count * (size * KiB + 150)) / (upMbit * 125);
      expect(cluster.messages(topic)).toHaveLength(count);
      expect(troubleOf(app)).toEqual([]);
      expect(danube.health().ready).toBe(true);
      // Requests that complete together leave the link idle until their responses arrive.
      expect(linkMs / tookMs).toBeGreaterThan(transport === "socket" ? 0.9 : 0.85);
    },
  );

  scenario.slow.each(transportNames)("%s shares the link between producers and other calls", async (sim, transport) => {
    const { cluster, app, create } = await setUp(sim, slow, transports[transport]);
    const bulk = await Promise.all(["a", "b"].map((name) => create({ topic: `/default/${name}` })));
    const uploads = Promise.all(bulk.map((producer) => sendAll(producer, 80, 32 * KiB)));
    await sim.sleep(5_000);

    const { send } = await create();
    expect(await timed(sim, send("urgent"))).toBeLessThan(2_500);
    await uploads;
    expect(["a", "b"].map((name) => cluster.messages(`/default/${name}`).length)).toEqual([80, 80]);
    expect(troubleOf(app)).toEqual([]);
  });

  scenario.each(
    [64, 96, 128].flatMap((kbit) =>
      [30, 60, 100, 300].flatMap((size) =>
        (["none", "partition"] as const).map((order) => [kbit, size, order] as const),
      ),
    ),
  )("%d kbit/s is not an outage for messages of %d KiB (order %s)", async (sim, kbit, size, order) => {
    const { cluster, app, create } = await setUp(sim, { rttMs: 300, upMbit: kbit / 1_000 });
    const uploads = sendAll(await create({ order }), 300 / size, size * KiB);
    await sim.sleep(2_000);
    await (await create({ topic: "/default/other", subscriptions: [] })).send("small");
    await uploads;
    expect(cluster.messages(topic)).toHaveLength(300 / size);
    expect(troubleOf(app)).toEqual([]);
  });

  scenario.slow("connections to several brokers share the link", async (sim) => {
    const { app, create } = await setUp(sim, slow, {}, { brokers: 3 });
    const uploads = sendAll(await create({ partitions: 12 }), 12, 512 * KiB);
    await sim.sleep(5_000);
    await create({ topic: "/default/other" });
    await uploads;
    // Creating a topic in a cluster always takes a retry.
    expect(
      troubleOf(app).filter((event) => !(event.type === "retrying" && /redo the lookup/.test(event.error.message))),
    ).toEqual([]);
  });

  scenario.each([
    [8, 500],
    [60, 100],
    [512, 10],
  ])("a link that slows down causes no retry of messages of %d KiB", async (sim, size, count) => {
    const { cluster, app, create } = await setUp(sim, { rttMs: 50, upMbit: 20 });
    const uploads = sendAll(await create({ sendTimeoutMs: 120_000 }), count, size * KiB);
    await sim.sleep((count * size) / 5);
    app.link.shape({ rttMs: 300, upMbit: 0.4 });
    expect(await timed(sim, uploads)).toBeGreaterThan(25_000);
    expect(cluster.messages(topic)).toHaveLength(count);
    expect(troubleOf(app)).toEqual([]);
  });

  scenario.each(transportNames)("%s reports a message that waited for the link as not sent", async (sim, transport) => {
    const { cluster, create } = await setUp(sim, slow, transports[transport]);
    const { send } = await create();
    const outcomes = await Promise.all(
      Array.from({ length: 100 }, (_, i) =>
        send(new Uint8Array(32 * KiB), { key: `${i}`, timeoutMs: 12_000 }).then(
          () => "acknowledged",
          (error: DanubeError) => error.outcome,
        ),
      ),
    );
    await sim.sleep(30_000);

    const stored = cluster.messages(topic).map(({ key }) => outcomes[Number(key)]);
    expect(stored).not.toContain("not-sent");
    expect(outcomes.filter((outcome) => outcome === "unknown").length).toBeLessThan(10);
    expect(outcomes.filter((outcome) => outcome === "not-sent").length).toBeGreaterThan(45);
  });
});

describe("failures during a transfer", () => {
  scenario.each([
    ["one reset", 1, 1, 3_000],
    ["two resets in a row", 1, 2, 3_000],
    ["one reset of four connections", 4, 1, 3_000],
    ["occasional resets", 1, 4, 70_000],
  ])("small messages still pass an upload after %s", async (sim, _, clients, resets, intervalMs) => {
    const { app, create } = await setUp(sim, slow);
    const options = { topic, sendTimeoutMs: 600_000 };
    const photos = await create(options);
    const others = await Promise.all(Array.from({ length: clients - 1 }, () => app.connect().createProducer(options)));
    // Each message takes four seconds, so every reset interrupts one.
    const count = Math.ceil((resets * intervalMs) / 4_000);
    const interrupted = Promise.all([photos, ...others].map((producer) => sendAll(producer, count, 512 * KiB)));
    for (let i = 0; i < resets; i++) {
      await sim.sleep(intervalMs);
      app.link.reset();
    }
    await interrupted;

    const { send } = await create({ topic: "/default/alarms" });
    const upload = sendAll(photos, 1, 2_000 * KiB);
    await sim.sleep(1_000);
    expect(await timed(sim, send("alarm"))).toBeLessThan(4_000);
    await upload;
  });

  scenario.each([
    ["socket", 3_500],
    ["intercepted", 10_500],
  ])("%s notices a dropped connection within %d ms", async (sim, transport, withinMs) => {
    const { cluster, app, create } = await setUp(sim, slow, transports[transport]);
    const uploads = sendAll(await create(), 100, 32 * KiB);
    await sim.sleep(5_000);
    app.link.drop();

    expect(await sim.until(() => app.events.some(({ type }) => type === "disconnected"))).toBeLessThan(withinMs);
    await uploads;
    expect(cluster.messages(topic).length).toBeLessThan(110);
  });

  scenario("a large first message soon replaces a connection that was dropped while idle", async (sim) => {
    const { app, create } = await setUp(sim, { rttMs: 100 });
    const producer = await create();
    app.link.drop();
    expect(await timed(sim, sendAll(producer, 1, 100 * KiB))).toBeLessThan(6_000);
  });

  scenario.each(transportNames)("%s reports a link that stops", async (sim, transport) => {
    const { app, create } = await setUp(sim, slow, transports[transport]);
    const uploads = sendAll(await create(), 60, 32 * KiB);
    await sim.sleep(5_000);
    const resume = app.link.hang();

    await sim.until(() => app.events.some(({ type }) => type === "disconnected"), 10_500);
    await sim.until(() => app.warnings("SEND_STALLED").length > 0, 15_000);
    resume();
    await uploads;
  });
});

describe("slow downlinks", () => {
  /** Subscribes to a backlog of 2 MiB, which a fast process publishes. */
  async function download(sim: Simulation, downMbit: number, options: ClientOptions = {}) {
    const fixture = await setUp(sim, { rttMs: 150, upMbit: 1, downMbit }, options);
    const producer = await fixture.create({ topic: "/default/other", resend: "never" });
    const publisher = await sim.spawn().connect().createProducer({ topic, dispatch: "reliable", partitions: 2 });
    const subscription = await fixture.danube.subscribe({ topic, subscription: "s" });
    const received: unknown[] = [];
    void subscription.run(({ id }) => void received.push(id));
    await Promise.all(Array.from({ length: 16 }, () => publisher.send(new Uint8Array(128 * KiB))));
    return { ...fixture, producer, received };
  }

  scenario.slow("responses that queue behind incoming messages do not time out", async (sim) => {
    const { app, cluster, danube, producer, received } = await download(sim, 1, { attemptTimeoutMs: 1_000 });
    const other = "/default/other";
    await sendAll(producer, 20, KiB);
    await danube.subscribe({ topic: other, subscription: "s" });
    await sim.until(() => received.length === 16);
    await cluster.acknowledged(topic, "s");

    expect(cluster.messages(other)).toHaveLength(20);
    expect(troubleOf(app)).toEqual([]);
    expect(cluster.calls("Ack")).toBe(16);
  });

  scenario.slow(
    "with interceptors, acknowledgements that queue behind incoming messages do not time out",
    async (sim) => {
      const { app, cluster, received } = await download(sim, 1, { ...transports.intercepted, attemptTimeoutMs: 2_500 });
      await sim.until(() => received.length === 16);
      await cluster.acknowledged(topic, "s");
      expect(troubleOf(app)).toEqual([]);
      expect(cluster.calls("Ack")).toBe(16);
    },
  );

  scenario("a hung call times out while messages keep arriving", async (sim) => {
    const { cluster, producer, received } = await download(sim, 0.5);
    const { send } = producer;
    cluster.fault({ rpc: "SendMessage", delayMs: 600_000 });
    const tookMs = await timed(sim, expect(send("hung")).rejects.toMatchObject({ outcome: "unknown" }));
    expect(tookMs).toBeLessThan(25_000);
    expect(received.length).toBeLessThan(16);
  });
});
