import { describe, expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import type { LinkShape } from "../harness/link.ts";
import type { ClientOptions } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";
import { type Http2ProxyOptions, startProxy } from "./proxy.ts";

// Proxies merge, delay, ignore and limit the acknowledgements of SETTINGS frames. That may cost speed, and nothing else.

const KiB = 1_024;
const topic = "/default/uploads";

const withholding = {
  merges: { settings: "merge" },
  ignores: { settings: "ignore" },
  "ignores SETTINGS and PING": { settings: "ignore", ignoresPings: true },
  "stops acknowledging": { settings: { ignoreAfter: 1 } },
  "is 0.7 s late": { settings: { delayMs: 700 } },
  "is 2 s late, and ignores PING": { settings: { delayMs: 2_000 }, ignoresPings: true },
  "is 20 s late": { settings: { delayMs: 20_000 } },
} satisfies Record<string, Http2ProxyOptions>;
const links = {
  fast: {},
  distant: { rttMs: 300, upMbit: 50 },
  slow: { rttMs: 150, upMbit: 1 },
} satisfies Record<string, LinkShape>;
const keysOf = <T extends object>(object: T) => Object.keys(object) as (keyof T)[];

async function setUp(sim: Simulation, link: LinkShape, proxyOptions: Http2ProxyOptions, options: ClientOptions = {}) {
  const cluster = await sim.startCluster();
  const proxy = await startProxy(sim, cluster.urls[0] as string, proxyOptions);
  const app = sim.spawn(link);
  const danube = app.connect({ brokers: proxy.url, mapBrokerUrl: () => proxy.url, ...options });
  const create = (overrides: Partial<ProducerOptions> = {}) =>
    danube.createProducer({ topic, order: "none", dispatch: "reliable", subscriptions: [{ name: "s" }], ...overrides });
  const trouble = () => app.events.filter(({ type }) => ["warning", "retrying", "disconnected"].includes(type));

  /** Publishes messages of these sizes in KiB, and returns how long that took. */
  async function upload(sizes: number[]): Promise<number> {
    const { ready, send } = await create();
    const startedAt = sim.now();
    const sends = [];
    for (const size of sizes) {
      await ready();
      sends.push(send(new Uint8Array(size * KiB)));
    }
    await Promise.all(sends);
    return sim.now() - startedAt;
  }

  return { cluster, proxy, app, danube, create, trouble, upload };
}

const repeat = (count: number, ...sizes: number[]) => Array.from({ length: count }, () => sizes).flat();

describe("a proxy that withholds acknowledgements", () => {
  scenario.slow.each(keysOf(withholding).flatMap((proxy) => keysOf(links).map((link) => [proxy, link] as const)))(
    "forwards large messages, bursts and another topic's message if it %s, on a %s link",
    async (sim, proxyName, link) => {
      const { cluster, create, trouble, upload } = await setUp(sim, links[link], withholding[proxyName]);
      const other = await create({ topic: "/default/other" });
      await upload([3_500]);
      for (let burst = 0; burst < 3; burst++) {
        await sim.sleep(2_000);
        await Promise.all([upload([300, ...repeat(30, 1), 70, 300]), sim.sleep(500).then(() => other.send("small"))]);
      }
      expect([cluster.messages(topic).length, cluster.messages("/default/other").length]).toEqual([100, 3]);
      expect(trouble()).toEqual([]);
    },
  );

  scenario.slow.each(["merges", "ignores", "ignores SETTINGS and PING"])(
    "still fills a slow link if it %s",
    async (sim, proxyName) => {
      const { upload } = await setUp(sim, { rttMs: 150, upMbit: 8 }, withholding[proxyName]);
      expect((40 * 512 * KiB) / 1_000 / (await upload(repeat(40, 512)))).toBeGreaterThan(0.8);
    },
  );

  scenario("does not let calls without a response block other topics", async (sim) => {
    const { cluster, create } = await setUp(sim, {}, withholding["ignores SETTINGS and PING"]);
    const [hung, healthy] = await Promise.all([create({ topic: "/default/hung" }), create()]);
    // Two of these messages fill the window.
    cluster.fault({ rpc: "SendMessage", delayMs: 600_000, times: 2 });
    for (let i = 0; i < 2; i++) {
      hung.send(new Uint8Array(32 * KiB)).catch(() => {});
    }
    await sim.sleep(100);
    await healthy.send("small", { timeoutMs: 4_000 });
  });

  scenario("gets its streams back after many canceled calls", async (sim) => {
    const { cluster, create } = await setUp(sim, {}, { settings: "ignore", maxStreams: 20 });
    const { send } = await create();
    const endFault = cluster.fault({ rpc: "SendMessage", delayMs: 600_000, times: 100 });
    // The first 16 resets are sent at once. The other calls keep all streams until the limiter gives up on its marker.
    for (const count of [16, 20]) {
      await Promise.allSettled(Array.from({ length: count }, () => send("canceled", { timeoutMs: 200 })));
    }
    endFault();
    await send("next", { timeoutMs: 15_000 });
  });

  scenario.slow("does not keep a call from timing out while messages arrive", async (sim) => {
    const { cluster, danube, create } = await setUp(sim, {}, { settings: "ignore" });
    const feed = await create({ topic: "/default/feed" });
    void (await danube.subscribe({ topic: "/default/feed", subscription: "s" })).run(() => {});
    const { send } = await create();
    cluster.fault({ rpc: "SendMessage", delayMs: 600_000, times: 1 });
    let isSent = false;
    const sending = send("retried").finally(() => (isSent = true));
    while (!isSent) {
      await Promise.all([feed.send(new Uint8Array(8 * KiB)), sim.sleep(500)]);
    }
    await sending;
  });

  scenario.slow("keeps an idle subscription connected if it ignores pings", async (sim) => {
    const { app, danube, create, trouble } = await setUp(sim, { rttMs: 50 }, { ignoresPings: true });
    await create();
    void (await danube.subscribe({ topic, subscription: "s" })).run(() => {});
    await app.sleep(300_000);
    expect(trouble()).toEqual([]);
  });
});

describe("a proxy that limits SETTINGS frames", () => {
  scenario.slow.each([
    ["small messages on a slow link", links.slow, repeat(4_000, 1), 0],
    ["medium messages on a slow link", links.slow, repeat(200, 24), 0],
    ["large messages on a fast link", links.fast, repeat(20, 1, 100, 3_500), 4],
    ["large messages on a distant link", links.distant, repeat(40, 512), 4],
  ])("gets few markers for %s", async (sim, _, link, sizes, maxMarkers) => {
    const { proxy, trouble, upload } = await setUp(sim, link, { settings: "limit" });
    await upload([...sizes]);
    expect(proxy.counts.emptySettings).toBeLessThanOrEqual(maxMarkers);
    expect(trouble()).toEqual([]);
  });

  scenario.slow.each([
    ["limit", 1],
    ["disconnect", 3],
  ] as const)("of the kind %s costs %d reconnections", async (sim, settings, reconnections) => {
    const { cluster, proxy, app, upload } = await setUp(sim, links.slow, { settings });
    const tookMs = await upload(repeat(40, 512));
    expect((40 * 512 * KiB) / 125 / tookMs).toBeGreaterThan(0.9);
    expect(proxy.counts.emptySettings).toBe(settings === "limit" ? 15 : 3);
    expect(app.events.filter(({ type }) => type === "disconnected").length).toBeLessThanOrEqual(reconnections);
    expect(cluster.messages(topic).length).toBeLessThanOrEqual(41);
    // The lookup on the new connection queues behind the data of the old one, and may be reported as late.
    expect(app.warnings().filter(({ code }) => code !== "NO_BROKER_ANSWERS")).toEqual([]);
  });
});
