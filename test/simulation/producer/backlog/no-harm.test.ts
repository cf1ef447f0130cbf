// Programs that must not be held up, and the rules by which a producer stops waiting.

import { describe, expect } from "vitest";
import type { Subscription } from "../../../../src/entries/main.ts";
import { failure } from "../../fixture.ts";
import { scenario } from "../../harness/scenario.ts";
import { gaveUp, listing, start, topic } from "./fixture.ts";

describe("a producer stops waiting", () => {
  scenario.each([
    ["is listed", 18],
    ["was seen running", 18],
    ["is unknown", 2],
  ])("for a stopped subscription that %s, after %i s", async (sim, state, seconds) => {
    const { produce, consume } = await start(sim);
    const [importer, reports] = [
      await produce(state === "is listed" ? listing("reports") : {}),
      await consume("reports"),
    ];
    await importer.loop(state === "was seen running" ? 50 : 0, 5);
    await reports.stop();
    const startedAt = sim.now();
    await importer.loop(900);
    expect((sim.now() - startedAt) / 1_000).toBeGreaterThan(seconds);
    expect((sim.now() - startedAt) / 1_000).toBeLessThan(seconds + 1.5);
    expect(importer.warnings()).toEqual([
      expect.stringMatching(gaveUp("reports", `it has received nothing for ${seconds} s`)),
    ]);
  });

  scenario("after 18 s, and at the broker's limit, if it has left room for live traffic", async (sim) => {
    const { produce, consume } = await start(sim);
    const [billing, importer, gateway] = [await consume("billing", 20), await produce(), await produce()];
    await Promise.all([importer.paced(600), gateway.serve(1, 10), sim.sleep(5_000).then(billing.stop)]);
    expect(importer.warnings()).toEqual([expect.stringMatching(gaveUp("billing", "it has received nothing for 18 s"))]);
    expect(importer.warnings()[0]).toContain("about 256 messages");
  });

  scenario("for a burst at the end of an import, if it exceeds the broker's limit", async (sim) => {
    const { produce, consume } = await start(sim);
    const billing = await consume("billing", 20, { type: "exclusive" });
    const importer = await produce({ order: "none", maxInFlight: 1_000, sendTimeoutMs: 10_000 });
    await importer.paced(400);
    billing.ms = 60_000;
    await importer.all(200);
    expect(importer.warnings()).toEqual([expect.stringMatching(gaveUp("billing", "a send would otherwise time out"))]);
  });

  scenario("after half of a send's timeout", async (sim) => {
    const { produce } = await start(sim);
    const importer = await produce({ ...listing("reports"), sendTimeoutMs: 4_000 });
    await importer.loop(400);
    expect(importer.longestWaitMs()).toBeCloseTo(2_000, -2);
    expect(importer.warnings()).toEqual([expect.stringMatching(gaveUp("reports", "a send would otherwise time out"))]);
  });

  scenario("for a send with a short timeout that is queued behind others", async (sim) => {
    const { produce } = await start(sim);
    const importer = await produce(listing("reports"));
    await Promise.all([importer.all(270), sim.sleep(500).then(() => importer.send({ timeoutMs: 100 }))]);
    expect(importer.longestWaitMs()).toBeLessThan(600);
  });

  scenario("in time to send a long queue over a slow link", async (sim) => {
    const { produce } = await start(sim);
    const importer = await produce({ ...listing("reports"), sendTimeoutMs: 20_000 }, {}, { rttMs: 10 });
    // The 1,450 messages beyond the limit take 14.5 s.
    await importer.all(1_700);
    expect(importer.warnings()).toEqual([expect.stringMatching(gaveUp("reports", "a send would otherwise time out"))]);
  });

  scenario("after half of the timeout of close()", async (sim) => {
    const { produce } = await start(sim);
    const importer = await produce(listing("reports"));
    await Promise.all([importer.all(300), importer.producer.close({ timeoutMs: 4_000 })]);
    expect(importer.longestWaitMs()).toBeCloseTo(2_000, -2);
  });

  scenario("after half of the timeout of the handler that sends", async (sim) => {
    const { cluster, produce, consume, sent } = await start(sim);
    const [{ danube, loop, warnings }] = [await produce(), await consume("mail", 300)];
    const jobs = await danube.subscribe({
      topic: "/default/jobs",
      subscription: "s",
      create: { dispatch: "reliable" },
    });
    await cluster.publish("/default/jobs", "fan out");
    await jobs.run(() => loop(400), { limit: 1, handlerTimeoutMs: 10_000 });
    expect([sent.size, warnings()]).toEqual([400, [expect.stringMatching(gaveUp("mail", "a send would otherwise"))]]);
  });

  scenario("once a signal has canceled a waiting send", async (sim) => {
    const { produce } = await start(sim);
    const { app, loop, send, warnings } = await produce(listing("reports"));
    await loop(256);
    await expect(send({ signal: app.timeoutSignal(500) })).rejects.toMatchObject({
      code: "CANCELED",
      outcome: "not-sent",
    });
    for (let i = 0; i < 200; i++) {
      await send({ signal: app.timeoutSignal(500) });
    }
    expect(warnings()).toEqual([expect.stringMatching(gaveUp("reports", "a send was canceled"))]);
  });

  scenario.each([
    ["has stopped", Number.POSITIVE_INFINITY],
    ["is ten times too slow", 400],
    ["is a little too slow", 55],
  ])("in a server, whose second subscription %s", async (sim, _, ms) => {
    const { produce, consume } = await start(sim);
    const [gateway, billing, reports] = [await produce(), await consume("billing"), await consume("reports", ms)];
    await (Number.isFinite(ms) || reports.stop());
    await gateway.serve(25, 800);
    expect(gateway.longestWaitMs()).toBeLessThan(2_500);
    expect([await billing.missing(), gateway.warnings()]).toEqual([
      0,
      [expect.stringMatching(gaveUp("reports", "(new sends|it has)"))],
    ]);
  });

  scenario("in a server that is too far from the broker to read its metrics in time", async (sim) => {
    const { produce, consume } = await start(sim);
    const [gateway] = [await produce({ order: "none" }, {}, { rttMs: 150 }), await consume("billing")];
    await gateway.serve(800, 4_000);
    expect(gateway.longestWaitMs()).toBeLessThan(2_500);
    expect(gateway.warnings()).toEqual([]);
  });
});

describe("a relay does not let its input overflow", () => {
  const relays: Record<
    string,
    (input: Subscription, forward: () => Promise<void>, every: (ms: number, work: () => unknown) => void) => unknown
  > = {
    "a handler": (input, forward) => input.run(forward),
    "a handler of another client": (input, forward) => input.run(forward),
    "a timer": (input, forward, every) => {
      const acks: (() => void)[] = [];
      every(20, async () => {
        while (acks.length > 0) {
          await forward().then(acks.shift());
        }
      });
      return input.run(({ ack }) => acks.push(ack));
    },
  };

  scenario.each(Object.keys(relays))("if it sends from %s", async (sim, name) => {
    const { cluster, produce, consume, sent } = await start(sim);
    const [relay, billing] = [await produce(), await consume("billing"), await consume("reports", 400)];
    const client = name.includes("another client") ? relay.app.connect() : relay.danube;
    const ack = name === "a timer" ? "manual" : "auto";
    const input = await client.subscribe({
      topic: "/default/input",
      subscription: "s",
      ack,
      create: { dispatch: "reliable" },
    });
    void relays[name]?.(
      input,
      () => relay.send(),
      async (ms, work) => {
        while (sent.size < 600) {
          await sim.sleep(ms).then(work);
        }
      },
    );
    for (let i = 0; i < 600; i++) {
      await cluster.publish("/default/input", "order").then(() => sim.sleep(25));
    }
    expect([await billing.missing(), sent.size]).toEqual([0, 600]);
    expect(relay.warnings()).toEqual([
      expect.stringMatching(gaveUp("reports", "the messages that this process consumes")),
    ]);
  });
});

describe("nothing waits long, or warns,", () => {
  scenario("without subscriptions", async (sim) => {
    const { produce } = await start(sim);
    const importer = await produce();
    await importer.loop(3_000);
    expect([importer.longestWaitMs() < 2, importer.warnings()]).toEqual([true, []]);
  });

  scenario.each([0, 150])(
    "for 256 messages before a consumer first starts (earlier messages: %i)",
    async (sim, earlier) => {
      const { produce, consume, sent } = await start(sim);
      await (await produce()).loop(earlier);
      sent.clear();
      const importer = await produce(listing("billing"));
      await importer.loop(256);
      expect([importer.longestWaitMs() < 50, importer.warnings()]).toEqual([true, []]);
      expect(await (await consume("billing")).missing()).toBe(0);
    },
  );

  scenario.each([200, 480])("for the last 256 of an import of %i, although every job is slow", async (sim, total) => {
    const { produce, consume } = await start(sim);
    await consume("billing", 1_000, { type: "exclusive" });
    const [importer, startedAt] = [await produce(), sim.now()];
    await importer.paced(total);
    expect([sim.now() - startedAt < 5_000 + Math.max(0, total - 256) * 1_000, importer.warnings()]).toEqual([true, []]);
  });

  scenario.each([
    ["loop", 1_000],
    ["paced", 5_100],
  ] as const)("for the end of an import during one long job (%s)", async (sim, how, limitMs) => {
    const { produce, consume } = await start(sim);
    const billing = await consume("billing", 0, { type: "exclusive" });
    billing.ms = ({ text }) => (text() === "300" ? 12_000 : 50);
    const importer = await produce({ sendTimeoutMs: 10_000 });
    await importer[how](480);
    expect([importer.longestWaitMs() < limitMs, importer.warnings()]).toEqual([true, []]);
    expect(await billing.missing()).toBe(0);
  });

  scenario("for servers that await ready() while the consumer restarts", async (sim) => {
    const { produce, consume } = await start(sim);
    const [billing, ...gateways] = [await consume("billing"), await produce(), await produce()];
    const serve = async ({ producer, send }: (typeof gateways)[number]) => {
      for (let i = 0; i < 180; i++) {
        await producer.ready();
        await Promise.all([send(), sim.sleep(100)]);
      }
    };
    await Promise.all([...gateways.map(serve), sim.sleep(8_000).then(billing.stop)]);
    for (const { longestWaitMs, warnings } of gateways) {
      expect([longestWaitMs() < 1_000, warnings()]).toEqual([true, []]);
    }
  });

  scenario("between two runs of a nightly job", async (sim) => {
    const { produce, consume } = await start(sim);
    const [importer, nightly] = [await produce(listing("nightly")), await consume("nightly")];
    await importer.loop(50, 20).then(nightly.stop);
    await importer.loop(240);
    expect([importer.longestWaitMs() < 1_000, importer.warnings()]).toEqual([true, []]);
  });

  scenario("for a handler whose messages fit within the broker's limit", async (sim) => {
    const { cluster, produce, consume } = await start(sim);
    const [{ danube, loop, longestWaitMs, warnings }, mail] = [await produce(), await consume("mail", 300)];
    const jobs = await danube.subscribe({
      topic: "/default/jobs",
      subscription: "s",
      create: { dispatch: "reliable" },
    });
    await cluster.publish("/default/jobs", "fan out");
    await jobs.run(() => loop(240), { limit: 1, handlerTimeoutMs: 30_000 });
    expect([longestWaitMs() < 100, warnings(), await mail.missing()]).toEqual([true, [], 0]);
  });

  scenario("for sends with a signal that fit within the broker's limit", async (sim) => {
    const { produce, consume } = await start(sim);
    const [{ app, send, warnings }, mail] = [await produce(), await consume("mail", 100)];
    const sends = Array.from({ length: 240 }, () => send({ signal: app.timeoutSignal(3_000) }));
    await Promise.all([...sends, send()]);
    expect([warnings(), await mail.missing()]).toEqual([[], 0]);
  });

  scenario("for a handler that sends to its own topic", async (sim) => {
    const { produce } = await start(sim);
    const { danube, loop, send, longestWaitMs, warnings } = await produce();
    const crawler = await danube.subscribe({ topic, subscription: "s" });
    await loop(200);
    const startedAt = sim.now();
    await crawler.run(() => send(), { limit: 2_000 });
    expect([sim.now() - startedAt < 10_000, longestWaitMs() < 1_000, warnings()]).toEqual([true, true, []]);
  });

  scenario("for a key filter", async (sim) => {
    const { produce, consume } = await start(sim);
    const [importer, vip] = [await produce(), await consume("vip", 0, { type: "key-shared", keys: ["tenant-1*"] })];
    const startedAt = sim.now();
    await importer.loop(2_000, 1);
    expect([sim.now() - startedAt < 6_000, importer.warnings(), vip.seen.size > 430]).toEqual([true, [], true]);
  });

  scenario("for a parked message in a subscription that is newer than the topic", async (sim) => {
    const { produce, consume } = await start(sim);
    const importer = await produce();
    await importer.loop(300);
    const billing = await consume("billing");
    billing.ms = ({ text }) => (text() === "330" ? JSON.parse("bad order") : 0);
    await importer.loop(450, 15);
    expect([importer.longestWaitMs() < 100, importer.warnings(), billing.seen.size]).toEqual([true, [], 449]);
  });

  scenario.each(["danube-consume-0a1b2c3d", `billing-witness-${"0".repeat(36)}`])(
    "for the onlooker %s",
    async (sim, name) => {
      const { produce, consume } = await start(sim);
      await (await consume(name)).stop();
      const importer = await produce();
      await importer.loop(400);
      expect([importer.longestWaitMs() < 50, importer.warnings()]).toEqual([true, []]);
    },
  );

  scenario.each([0, 1])("for a deleted subscription, whose metrics remain (others: %i)", async (sim, others) => {
    const { produce, consume } = await start(sim);
    await (await consume("old")).stop();
    await (others > 0 && (await produce()).loop(5).then(() => consume("billing")));
    await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "old");
    const importer = await produce();
    await importer.loop(400);
    expect([importer.longestWaitMs() < 50, importer.warnings()]).toEqual([true, []]);
  });

  scenario("for a subscription that is deleted while the producer runs", async (sim) => {
    const { produce, consume } = await start(sim);
    const [importer, old] = [await produce(), await consume("old"), await consume("billing")];
    await importer.loop(50, 20).then(old.stop);
    await importer.loop(100, 20);
    await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "old");
    await importer.loop(400);
    expect([importer.longestWaitMs() < 50, importer.warnings()]).toEqual([true, []]);
  });

  scenario("on a non-reliable topic", async (sim) => {
    const { produce, consume } = await start(sim);
    const ticks = { topic: "/default/ticks" };
    const importer = await produce(ticks);
    await (await consume("stopped", 0, ticks)).stop();
    await importer.loop(400);
    expect([importer.longestWaitMs() < 50, importer.warnings()]).toEqual([true, []]);
  });

  scenario("for dead letters that nothing reads", async (sim) => {
    const { cluster, produce } = await start(sim);
    const { danube, app } = await produce();
    const orders = await danube.subscribe({ topic, subscription: "s", deadLetter: "/default/dead" });
    void orders.run(() => Promise.reject(new Error("no")), { retries: 0 });
    await (await produce()).loop(400, 1);
    await sim.until(() => cluster.messages("/default/dead").length === 400, 1_500);
    expect(app.warnings("SLOW_CONSUMER")).toEqual([]);
  });
});

describe("a replay", () => {
  const deadLetter = "/default/dead-orders";

  async function withDeadLetters(sim: Parameters<typeof start>[0], hasMetrics = true) {
    const fixture = await start(sim);
    const { cluster, produce, consume } = fixture;
    const failing = await consume("billing", 0, { deadLetter });
    failing.ms = () => JSON.parse("bug");
    await (await produce()).loop(200, 5);
    await sim.until(() => cluster.messages(deadLetter).length === 200);
    await failing.stop();
    await (await produce()).loop(120);
    const app = sim.spawn();
    const danube = app.connect({ metrics: hasMetrics && cluster.metricsUrls });
    const replay = (options = {}) => app.modules.replayDeadLetters(danube, deadLetter, options);
    return { ...fixture, app, replay };
  }

  scenario("waits for a slow consumer", async (sim) => {
    const { app, consume, replay } = await withDeadLetters(sim);
    const billing = await consume("billing", 100);
    expect(await replay()).toMatchObject({ replayed: 200, isFinished: true });
    expect([await billing.missing(), app.warnings("SLOW_CONSUMER")]).toEqual([0, []]);
  });

  scenario("rejects for a stopped one, however often it is repeated, and loses nothing", async (sim) => {
    const { cluster, consume, replay } = await withDeadLetters(sim);
    for (let run = 0; run < 2; run++) {
      await expect(replay()).rejects.toMatchObject(
        failure("BACKLOG_FULL", /subscription billing is about 256 messages behind/),
      );
      expect(cluster.messages(topic)).toHaveLength(200 + 256);
    }
    const billing = await consume("billing");
    expect(await replay()).toMatchObject({ replayed: 64 });
    expect(await billing.missing()).toBe(0);
  });

  scenario("continues once an unused subscription has been deleted", async (sim) => {
    const { produce, consume, replay } = await withDeadLetters(sim);
    const [unused, billing, shop] = [await consume("unused"), await consume("billing"), await produce()];
    await shop.loop(20, 10).then(unused.stop);
    await shop.loop(100, 10);
    await expect(replay()).rejects.toMatchObject(failure("BACKLOG_FULL", /subscription unused/));
    await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "unused");
    expect(await replay()).toMatchObject({ isFinished: true, kept: 0 });
    expect(await billing.missing()).toBe(0);
  });

  scenario("does not wait with waitForConsumers: false", async (sim) => {
    const { replay } = await withDeadLetters(sim);
    expect(await replay({ waitForConsumers: false })).toMatchObject({ replayed: 200 });
  });

  scenario("warns once if it cannot see the backlog, and continues", async (sim) => {
    const { app, replay } = await withDeadLetters(sim, false);
    expect(await replay()).toMatchObject({ replayed: 200 });
    expect(app.warnings("BACKLOG_UNKNOWN")).toMatchObject([{ message: expect.stringContaining("--prom-exporter") }]);
  });
});
