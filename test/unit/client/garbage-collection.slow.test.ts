import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { heldBytes } from "../../support/held-bytes.ts";
import { memoryBrokers } from "../../support/memory-brokers.ts";
import { virtualTime } from "../../support/virtual-time.ts";

// Applications that create a producer per request and never close it.

const topic = "/default/requests";

afterEach(() => void vi.useRealTimers());

function client() {
  const broker = memoryBrokers();
  const danube = connect({ brokers: "http://memory:1", transport: broker.transport, onEvent() {} });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return { danube, broker };
}

test("garbage-collects unreferenced producers after a few idle minutes", async () => {
  const time = virtualTime();
  const { danube, broker } = client();
  const request = async (i: number) => {
    const { send } = await danube.createProducer({ topic: `/default/request-${i}` });
    await send("x");
  };
  const retained = await danube.createProducer({ topic });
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
  expect(danube.status().producers.map((producer) => producer.topic)).toEqual([topic]);
  expect(danube.status().counters.messagesAcknowledged).toBe(2_500);
  await time.advance(120_000);
  expect(danube.status().owners).toHaveLength(1);
  expect((await heldBytes()) - before).toBeLessThan(2_000 * 1_000);
  await retained.send("still there");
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
  expect(danube.status().counters.messagesFailed).toBe(0);
});

test.each(["shared", "exclusive"] as const)("garbage-collects closed %s producers", async (access) => {
  const { danube } = client();
  const useProducer = async () => {
    await using producer = await danube.createProducer({ topic, access });
    return new WeakRef(producer.send);
  };
  const references = [];
  for (let i = 0; i < 100; i++) {
    references.push(await useProducer());
  }
  await heldBytes();
  // The JIT compiler may briefly retain the last producers.
  expect(references.filter((reference) => reference.deref()).length).toBeLessThan(50);
});
