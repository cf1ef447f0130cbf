import { afterEach, describe, expect, test, vi } from "vitest";
import { type ConnectOptions, connect, type Danube, type DanubeEvent } from "../../../src/entries/main.ts";
import { heldBytes } from "../support/held-bytes.ts";
import { memoryBroker } from "../support/simulated-brokers.ts";
import { virtualTime } from "../support/virtual-time.ts";

// Programs that create a producer or a client for each request, and close none.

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

describe("a producer for each request", () => {
  const topic = "/default/requests";

  test("is told of, once, with what to do about it", async () => {
    const { danube, warnings } = client();
    const kept = [];
    for (let i = 0; i < 300; i++) {
      kept.push(await danube.createProducer({ topic, name: "web" }));
    }
    expect(warnings).toEqual([
      expect.stringMatching(
        /^NOT_CLOSED 100 producers of \/default\/requests called web are open .*keep it; or close\(\) each/,
      ),
    ]);
  });

  test("is nothing to tell of when each is closed, or when they differ", async () => {
    const { danube, warnings } = client();
    const kept = [];
    for (let i = 0; i < 300; i++) {
      await using _closed = await danube.createProducer({ topic, name: "web" });
      kept.push(await danube.createProducer({ topic: `/default/topic-${i}` }));
      kept.push(await danube.createProducer({ topic, name: `worker ${i}` }));
    }
    expect(warnings).toEqual([]);
  });

  test("costs nothing when it has been idle for some minutes and the program has lost it", async () => {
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
    // The first ones are compiled on the way.
    await requests(0, 500);
    const before = await heldBytes();
    await requests(500, 2_500);
    await time.advance(180_000);
    // Code that is being compiled may hold the last of them a little longer.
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

  test("is flushed by the client's close() though the program has lost it, and an exclusive one keeps others out", async () => {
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

describe("a client for each request", () => {
  test("is nothing to tell of when it is closed, is not used, or differs", async () => {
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

  test("is told of, once in a process, with what to do about it", async () => {
    const told: string[][] = [];
    for (let i = 0; i < 600; i++) {
      const { danube, warnings } = client();
      await danube.ready();
      told.push(warnings);
    }
    expect(told.flat()).toEqual([
      expect.stringMatching(/^NOT_CLOSED \d+ clients of http:\/\/memory:1 are open .*keep it; or close\(\) each/),
    ]);
  });
});
