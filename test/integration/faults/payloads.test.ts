import type { Order } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, test } from "vitest";
import { type Random, seeded } from "../../support/random.ts";
import { startRelay } from "../../support/relay.ts";
import { connect } from "./connect.ts";

// The client reuses message buffers. Reusing one too early would send another message's bytes, which brokers would
// accept.

const count = 1_500;

/** Returns the number followed by random-length filler, so that both shared and dedicated buffers are used. */
function payloadOf(number: number, random: Random): Uint8Array {
  const payload = new Uint8Array(4 + random.below(random.pick([10, 1_000, 5_000]))).fill(number * 31);
  new DataView(payload.buffer).setUint32(0, number);
  return payload;
}

test.each<Order>(["none", "key", "partition"])(
  'delivers payloads intact over a slow, interrupted connection with order "%s"',
  async (order) => {
    const broker = await startBroker();
    const relay = await startRelay(broker.urls[0] as string);
    const danube = connect({
      brokers: relay.url,
      mapBrokerUrl: () => relay.url,
      attemptTimeoutMs: 1_000,
      onEvent() {},
    });
    try {
      const topic = "/default/payloads";
      const random = seeded(3);
      const { ready, send } = await danube.createProducer({ topic, order, maxQueuedMessages: 300, name: "payloads" });
      const sent = Array.from({ length: count }, (_, i) => payloadOf(i, random));
      const sends: Promise<unknown>[] = [];
      for (const [i, payload] of sent.entries()) {
        if (i % 600 === 300) {
          relay.cutWithin(i % 1_200 === 300 ? "request" : "response", 20_000);
        }
        relay.slow(i % 500 < 100 ? 5_000_000 : undefined);
        await ready();
        const copy = payload.slice();
        sends.push(send(copy, { key: `key-${i % 7}` }));
        // Changing the buffer after send() must not affect the message.
        copy.fill(255);
      }
      relay.slow(undefined);
      await Promise.all(sends);
      const arrived = new Set<number>();
      const mismatches: number[] = [];
      for (const { payload } of broker.messages(topic)) {
        const number = new DataView(payload.buffer, payload.byteOffset, payload.length).getUint32(0);
        arrived.add(number);
        const expected = sent[number];
        if (expected?.length !== payload.length || payload.some((byte, i) => byte !== expected[i])) {
          mismatches.push(number);
        }
      }
      expect({ wrong: mismatches, arrived: arrived.size }).toEqual({ wrong: [], arrived: count });
    } finally {
      await danube.close({ timeoutMs: 0 });
      await relay.close();
      await broker.close();
    }
  },
);

test("delivers 60 concurrent messages of 1 MB each", async () => {
  const broker = await startBroker();
  const danube = connect({ brokers: broker.urls, onEvent() {} });
  const topic = "/default/large";
  const { send } = await danube.createProducer({ topic, order: "none" });
  await Promise.all(Array.from({ length: 60 }, () => send(new Uint8Array(1_000_000))));
  expect(broker.messages(topic)).toHaveLength(60);
  await danube.close();
  await broker.close();
});
