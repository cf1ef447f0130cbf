import { afterAll, beforeAll, expect, test } from "vitest";
import { connect, type DanubeEvent } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { rejection } from "../../support/outcomes.ts";

// Subscription tests for the embedded broker only. The cases in test/contract/consumers also run on real brokers.

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterAll(() => broker.close());

let topics = 0;
async function open(overrides: object = {}, events: DanubeEvent[] = []) {
  const topic = `/default/t${++topics}`;
  await broker.createTopic(topic);
  const danube = connect({ brokers: broker.urls, onEvent: (event) => events.push(event) });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", ...overrides });
  return { topic, danube, subscription };
}

test("retries acknowledgements that a busy broker rejects", async () => {
  const { topic, danube, subscription } = await open();
  broker.fault({ rpc: "Ack", code: 14, message: "busy", times: 10 });
  for (let i = 0; i < 30; i++) {
    await broker.publish(topic, String(i));
  }
  // Brokers redeliver only after 30 s, which is longer than forMs.
  const { handled } = await subscription.run(() => {}, { limit: 30, forMs: 20_000 });
  expect(handled).toBe(30);
  await danube.close();
  await broker.acknowledged(topic, "s");
}, 30_000);

test("accepts any object with a decode function as a schema", async () => {
  const { topic, danube, subscription } = await open({ schema: { decode: (bytes: Uint8Array) => bytes.length } });
  await broker.publish(topic, "four");
  for await (const { payload } of subscription.messages({ limit: 1 })) {
    expect(payload).toBe(4);
  }
  await danube.close();
  expect(await rejection(open({ schema: {} }))).toMatchObject({
    message: expect.stringContaining('"schema" must have a "decode" function'),
  });
});

test("rejects reads from a closed subscription with CLOSED", async () => {
  const { danube, subscription } = await open();
  await subscription.close();
  const reads = [
    () => subscription.run(() => {}),
    () => subscription.messages().next(),
    () => subscription.batches().next(),
  ];
  for (const read of reads) {
    expect(await rejection(read())).toMatchObject({ code: "CLOSED" });
  }
  await danube.close();
});
