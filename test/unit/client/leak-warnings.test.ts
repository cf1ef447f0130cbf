import { afterEach, describe, expect, test, vi } from "vitest";
import { type ConnectOptions, connect, type Danube, type DanubeEvent } from "../../../src/entries/main.ts";
import { heldBytes } from "../support/held-bytes.ts";
import { memoryBroker } from "../support/simulated-brokers.ts";
import { virtualTime } from "../support/virtual-time.ts";

// Applications that create a producer or a client per request and never close it.

const clients: Danube[] = [];
afterEach(async () => {
  vi.useRealTimers();
  await Promise.all(clients.splice(0).map((danube) => danube.close({ timeoutMs: 0 })));
});

function client(options: Partial<ConnectOptions> = {}, broker = memoryBroker()) {
  const warnings: string[] = [];
  const onEvent = (event: DanubeEvent) => event.type === "warning" && warnings.push(`${event.code} ${event.message}`);
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport, onEvent, ...options });
  clients.push(danube);
  return { danube, broker, warnings };
}

describe("creating a producer for every request", () => {
  const topic = "/default/requests";

  test("warns once about leaked producers and suggests a fix", async () => {
    const { danube, warnings } = client();
    const kept = [];
    for (let i = 0; i < 300; i++) {
      kept.push(await danube.createProducer({ topic, name: "web" }));
    }
    expect(warnings).toEqual([
      expect.stringMatching(
        /^NOT_CLOSED possible leak: 100 producers named web are open for \/default\/requests; .*reuse it .*, or close\(\) each/,
      ),
    ]);
  });

  test("does not warn about producers that are closed or have distinct topics or names", async () => {
    const { danube, warnings } = client();
    const kept = [];
    for (let i = 0; i < 300; i++) {
      await using _closed = await danube.createProducer({ topic, name: "web" });
      kept.push(await danube.createProducer({ topic: `/default/topic-${i}` }));
      kept.push(await danube.createProducer({ topic, name: `worker ${i}` }));
    }
    expect(warnings).toEqual([]);
  });

  test("garbage-collects unreferenced producers after a few idle minutes", async () => {
    const time = virtualTime();
    const { danube, broker } = client();
    const request = async (i: number) => {
      const { send } = await danube.createProducer({ topic: `/default/request-${i}` });
      await send("x");
    };
    const kept = await danube.createProducer({ topic });
    const requests = async (from: number, to: number) => {
      for (let i = from; i < to; i++) {
        await request(i);
      }
    };
    // Warm up the JIT compiler.
    await requests(0, 500);
    const before = await heldBytes();
    await requests(500, 2_500);
    await time.advance(180_000);
    // The JIT compiler may briefly retain the last producers.
    for (let tries = 0; tries < 20 && danube.status().producers.length > 1; tries++) {
      await heldBytes();
    }
    expect(danube.status().producers.map((one) => one.topic)).toEqual([topic]);
    expect(danube.status().counters.messagesAcknowledged).toBe(2_500n);
    await time.advance(120_000);
    expect(danube.status().owners).toHaveLength(1);
    expect((await heldBytes()) - before).toBeLessThan(2_000 * 1_000);
    await kept.send("still there");
    expect(broker.calls("SendMessage")).toBe(2_501);
  });

  test("close() flushes producers that the application no longer references", async () => {
    const { danube, broker } = client();
    const start = async () => {
      const { send } = await danube.createProducer({ topic });
      void send("x");
    };
    await start();
    await danube.createProducer({ topic: "/default/mine", access: "exclusive" });
    await heldBytes();
    await expect(danube.createProducer({ topic: "/default/mine" })).rejects.toMatchObject({
      code: "EXCLUSIVE_PRODUCER",
    });
    await danube.close();
    expect(broker.calls("SendMessage")).toBe(1);
    expect(danube.status().counters.messagesFailed).toBe(0n);
  });
});

describe("creating a client for every request", () => {
  test("does not warn about clients that are closed, unused or configured differently", async () => {
    const told: string[][] = [];
    for (let i = 0; i < 120; i++) {
      const closed = client({ brokers: "http://closed:1" });
      await closed.danube.ready();
      await closed.danube.close();
      const unused = client({ brokers: "http://unused:1" });
      const other = client({ brokers: `http://broker-${i}:1` });
      await other.danube.ready();
      const tenant = client({ token: `tenant-${i}`, allowInsecure: true });
      await tenant.danube.ready();
      told.push(closed.warnings, unused.warnings, other.warnings, tenant.warnings);
    }
    expect(told.flat()).toEqual([]);
  });

  test("warns once per process about leaked clients", async () => {
    const told: string[][] = [];
    for (let i = 0; i < 600; i++) {
      const { danube, warnings } = client();
      await danube.ready();
      told.push(warnings);
    }
    expect(told.flat()).toEqual([
      expect.stringMatching(
        /^NOT_CLOSED possible leak: \d+ clients for http:\/\/memory:1 are open .*reuse it .*, or close\(\) each/,
      ),
    ]);
  });
});
