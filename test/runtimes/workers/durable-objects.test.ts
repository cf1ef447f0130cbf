import { setTimeout as sleep } from "node:timers/promises";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import type { Call } from "./rooms-worker.ts";
import { createWire } from "./wire.ts";
import { startWorker } from "./workerd.ts";

const topic = "/default/chat";

async function start() {
  const broker = await startBroker();
  const wire = createWire();
  const bindings = { DANUBE_URL: await wire.relay(broker.urls[0] as string) };
  const worker = await startWorker("rooms-worker.ts", { bindings, durableObjects: { ROOMS: "Room" } });
  onTestFinished(async () => {
    await worker.close();
    wire.close();
    await broker.close();
  });
  const call = (method: Call["method"], rest: Partial<Call> = {}) => worker.request({ method, room: "lobby", ...rest });
  return { broker, wire, call };
}

test("results and status() can be returned over RPC, and passed to JSON.stringify", async () => {
  const { broker, call } = await start();
  // The retry puts an error among the events.
  broker.fault({ rpc: "SendMessage", code: 14 });
  const withSchemaId = (schemaId: string) => ({
    id: { topic, sequence: 1 },
    latest: { schemaId },
    status: { counters: { messagesAcknowledged: 1, retries: 1 } },
  });
  expect(await call("results")).toMatchObject({ results: withSchemaId("1n"), json: withSchemaId("1") });
  expect(broker.messages(topic)).toHaveLength(1);
});

test("close() closes the socket, even after a send has timed out", async () => {
  const { broker, wire, call } = await start();
  await call("sayAndClose");
  await expect.poll(wire.open, { timeout: 4_000 }).toBe(0);

  broker.fault({ rpc: "SendMessage", delayMs: 60_000 });
  expect(await call("sayAndClose", { timeoutMs: 200 })).toMatchObject({ code: "TIMEOUT", outcome: "unknown" });
  await expect.poll(wire.open, { timeout: 4_000 }).toBe(0);
  expect(wire.dials()).toBe(2);
});

test("40 objects that share a client keep one connection each", async () => {
  const { broker, wire, call } = await start();
  async function sayInEachRoom(): Promise<void> {
    for (let room = 0; room < 40; room++) {
      await call("say", { room: String(room) });
    }
  }
  await sayInEachRoom();
  await sayInEachRoom();
  // An evicted context is taken back 5 s after it has connected.
  await sleep(6_000);
  await expect.poll(wire.open).toBe(40);

  wire.reset();
  await sayInEachRoom();
  expect([wire.dials(), broker.messages(topic).length]).toEqual([0, 120]);
}, 60_000);
