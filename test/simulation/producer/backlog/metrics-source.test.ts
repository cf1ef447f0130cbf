// How a producer finds its broker's metrics, and what a bad address costs.

import type { Socket } from "node:net";
import { describe, expect } from "vitest";
import { scenario } from "../../harness/scenario.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { listing, start, topic } from "./fixture.ts";

const conventional = { port: 6_650, metrics: false };
const byDefault = { metrics: undefined };
const metricsUrl = "http://127.0.0.1:9040";

/** Listens on Danube's conventional metrics port, and returns the requests that arrive. */
function serve(sim: Simulation, respond: (socket: Socket) => void): string[] {
  const requests: string[] = [];
  const server = sim.spawn().modules.net.createServer((socket) => {
    socket.on("error", () => {}).once("data", (request) => requests.push(String(request)) && respond(socket));
  });
  server.listen(9_040, "127.0.0.1", () => {});
  return requests;
}

/** Serves another port's metrics on the conventional one. `change` may alter each response. */
function forward(
  sim: Simulation,
  url: string | undefined,
  change = (response: string): string | undefined => response,
  delayMs = 0,
) {
  const { net } = sim.spawn().modules;
  return serve(sim, (socket) => {
    const upstream = net.connect({ host: "127.0.0.1", port: Number(new URL(url ?? "").port) });
    let response = "";
    upstream.on("data", (chunk) => (response += chunk));
    upstream.on("end", () => {
      const changed = change(response.replace(/^content-length.*\r\n/im, ""));
      return changed === undefined || sim.sleep(delayMs).then(() => socket.end(changed));
    });
    upstream.write("GET /metrics HTTP/1.1\r\nHost: broker\r\nConnection: close\r\n\r\n");
  });
}

describe("a producer finds the metrics", () => {
  scenario("by convention, and sends them no credentials", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    const requests = forward(sim, cluster.metricsUrls[0]);
    const [billing, importer] = [
      await consume("billing", 20),
      await produce({}, { ...byDefault, token: "e30.e30.secret" }),
    ];
    await importer.loop(400);
    expect(await billing.missing()).toBe(0);
    expect(new Set(requests)).toEqual(
      new Set(["GET /metrics HTTP/1.1\r\nHost: 127.0.0.1:9040\r\nConnection: close\r\n\r\n"]),
    );
  });

  scenario("through admin, in a cluster", async (sim) => {
    const { produce, consume } = await start(sim, { brokers: 3 }, 3);
    const [billing, importer] = [
      await consume("billing", 10),
      await produce({ admin: sim.spawn().connectAdmin() }, byDefault),
    ];
    await importer.loop(1_200);
    expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
  });

  scenario("by convention if admin hangs", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    forward(sim, cluster.metricsUrls[0]);
    cluster.fault({ rpc: "ListBrokers", delayMs: 60_000, times: 100 });
    const [billing, importer] = [
      await consume("billing", 20),
      await produce({ admin: sim.spawn().connectAdmin() }, byDefault),
    ];
    await importer.loop(400);
    expect([await billing.missing(), importer.longestWaitMs() < 600]).toEqual([0, true]);
  });

  scenario("over a long distance", async (sim) => {
    const { produce, consume } = await start(sim);
    const [billing, importer] = [await consume("billing", 20), await produce({ order: "none" }, {}, { rttMs: 150 })];
    await importer.all(600);
    expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
  });

  scenario("again after they have failed", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    let failures = 1;
    forward(sim, cluster.metricsUrls[0], (response) => (failures-- > 0 ? "HTTP/1.1 503 Busy\r\n\r\n" : response));
    const [billing, importer] = [await consume("billing", 20), await produce({}, byDefault)];
    await importer.loop(600);
    expect(await billing.missing()).toBe(0);
  });
});

describe("no metrics are read", () => {
  scenario.each([
    ["with metrics: false", "0.15", { metrics: false }, 400],
    ["on Danube 0.17", "0.17", byDefault, 400],
    ["by a producer that sends five messages", "0.15", byDefault, 5],
  ] as const)("%s", async (sim, _, generation, client, count) => {
    const { produce } = await start(sim, { ...conventional, generation, faults: [] });
    const requests = serve(sim, () => {});
    const importer = await produce(listing("billing"), client);
    await importer.loop(count, 1);
    expect([requests, importer.longestWaitMs() < 2, importer.warnings()]).toEqual([[], true, []]);
  });
});

describe("a bad page costs at most one short wait", () => {
  const stuck = `danube_topic_messages_in_total{topic="${topic}"} 256
danube_topic_active_producers{topic="${topic}"} 1
danube_subscription_active_consumers{topic="${topic}",subscription="billing"} 1
danube_subscription_lag_messages{topic="${topic}",subscription="billing"} 256\n`;
  const pages: Record<string, [respond: ((socket: Socket) => void) | undefined, maxWaitMs: number]> = {
    refuses: [undefined, 5],
    "is behind a firewall": [undefined, 110],
    hangs: [() => {}, 1_010],
    "is too large": [(socket) => void socket.write(`HTTP/1.1 200 OK\r\n\r\n${" ".repeat(17_000_000)}`), 5],
    "belongs to another broker": [(socket) => void socket.end(`HTTP/1.1 200 OK\r\n\r\n${stuck}`), 5],
  };

  scenario.each(Object.keys(pages))("if it %s", async (sim, name) => {
    const [respond, maxWaitMs = 0] = pages[name] ?? [];
    const { produce } = await start(sim, conventional);
    const requests = respond ? serve(sim, respond) : [];
    const { app, danube, loop, longestWaitMs, warnings } = await produce(listing("billing"), byDefault);
    if (name.includes("firewall")) {
      app.link.hang(metricsUrl);
    }
    const startedAt = sim.now();
    await loop(500, 10);
    expect(longestWaitMs()).toBeLessThan(maxWaitMs);
    expect(sim.now() - startedAt).toBeLessThan(500 * 10.3 + maxWaitMs);
    expect([warnings(), requests.length <= 4]).toEqual([[], true]);
    await danube.close();
    await sim.sleep(10);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("and does not keep a finished script alive", async (sim) => {
    const { produce } = await start(sim, conventional);
    const { app, loop } = await produce({}, byDefault);
    app.link.hang(metricsUrl);
    await loop(300);
    await sim.sleep(100);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("and is reported once if the application has specified it", async (sim) => {
    const { produce } = await start(sim, conventional, 2);
    const importer = await produce({}, { metrics: metricsUrl });
    await importer.loop(600);
    expect(importer.warnings()).toEqual([
      expect.stringMatching(/^BACKLOG_UNKNOWN: .*cannot read http:\/\/127.0.0.1:9040\/metrics/),
    ]);
  });
});

describe("readings are rare", () => {
  const padding = `# ${" ".repeat(1_100_000)}\n`;

  scenario.each([
    ["loop", "small", 25],
    ["loop", "large", 7],
    ["paced", "large", 25],
  ] as const)("beside a consumer that keeps up (%s, %s page)", async (sim, how, size, max) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    const requests = forward(sim, cluster.metricsUrls[0], (response) => response + (size === "large" ? padding : ""));
    const [importer] = [await produce({}, byDefault), await consume("billing")];
    await importer[how](1_500);
    expect(requests.length).toBeLessThanOrEqual(max);
    expect(requests.length).toBeGreaterThan(max / 2);
  });

  scenario("for a very fast producer, which still notices a sudden stop", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    const requests = forward(sim, cluster.metricsUrls[0], String, 4);
    const [importer, billing] = [await produce({}, byDefault), await consume("billing", 0, { type: "exclusive" })];
    await importer.loop(2_000);
    expect(requests.length).toBeLessThan(17);
    billing.ms = 300;
    await importer.loop(400);
    expect([await billing.missing(), importer.warnings()]).toEqual([0, []]);
    expect(importer.longestWaitMs()).toBeLessThan(2_000);
  });

  scenario("after a page whose counters are from different times", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    const skew = (page: string) => page.replace(/(?<=messages_out_total.* )\d+/, (count) => String(Number(count) + 50));
    const requests = forward(sim, cluster.metricsUrls[0], (page) => (requests.length === 6 ? skew(page) : page));
    const [importer] = [await produce({}, byDefault), await consume("billing")];
    await importer.loop(1_500);
    expect(requests.length).toBeLessThan(25);
  });

  scenario("a slow consumer is still noticed on a large page", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 });
    forward(sim, cluster.metricsUrls[0], (response) => response + padding);
    const [importer, billing] = [await produce({}, byDefault), await consume("billing", 2)];
    await importer.loop(330);
    expect(await billing.missing()).toBe(0);
  });

  scenario("while a subscription stands still", async (sim) => {
    const { cluster, produce } = await start(sim, { port: 6_650 });
    const requests = forward(sim, cluster.metricsUrls[0]);
    await (await produce(listing("billing"), byDefault)).loop(300);
    expect(requests.length).toBeLessThan(130);
  });

  scenario("because the partitions of a slow server share them, and its sends do not wait", async (sim) => {
    const { cluster, produce, consume } = await start(sim, { port: 6_650 }, 20);
    const requests = forward(sim, cluster.metricsUrls[0]);
    const [gateway] = [await produce({ route: () => next++ % 20 }, byDefault), await consume("billing")];
    let next = 0;
    await gateway.serve(20, 600);
    expect([requests.length < 15, gateway.longestWaitMs() < 0.5]).toEqual([true, true]);
  });
});
