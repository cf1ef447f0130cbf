import { setTimeout as sleep } from "node:timers/promises";
import type { Interceptor } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { startRelay } from "../../soak/relay.ts";

// Subscribe detaches the existing stream of a consumer. If its response is lost, the topic soon blocks and the broker
// stops responding to Subscribe. Only a new stream for the consumer's old ID unblocks the topic.
test("uses the previous consumer ID to unblock the topic when a Subscribe response is lost", async () => {
  await using broker = await startBroker({ faults: ["unread-stream-blocks-topic"] });
  const relay = await startRelay(broker.urls[0] as string);
  const topic = "/default/lost-subscribe";
  await broker.createTopic(topic);
  await using danube = connect({ brokers: relay.url, attemptTimeoutMs: 500, onEvent() {} });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  broker.fault({ rpc: "Subscribe", drop: "response" });
  const holdUp = broker.fault({ rpc: "Subscribe", delayMs: 600_000, times: 1_000 });
  const streams = broker.calls("ReceiveMessages");
  const texts = Array.from({ length: 100 }, (_, i) => String(i));
  relay.cut();
  const published = (async () => {
    await expect.poll(() => broker.calls("Subscribe")).toBeGreaterThan(1);
    for (const text of texts) {
      await broker.publish(topic, text);
    }
  })();
  await expect.poll(() => broker.calls("ReceiveMessages")).toBeGreaterThan(streams);
  holdUp();
  const got: string[] = [];
  for await (const { text } of subscription) {
    got.push(text());
    if (got.length === texts.length) {
      break;
    }
  }
  await published;
  expect(got).toEqual(texts);
  await relay.close();
}, 30_000);

test("an abort during a Subscribe call does not block the topic", async () => {
  await using broker = await startBroker({ faults: ["unread-stream-blocks-topic"] });
  const topic = "/default/given-up";
  await broker.createTopic(topic);
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  broker.fault({ rpc: "Subscribe", delayMs: 300 });
  const giving = new AbortController();
  const options = { topic, subscription: "s", type: "exclusive", signal: giving.signal } as const;
  const given = danube.subscribe(options).catch((error) => error);
  await expect.poll(() => broker.calls("Subscribe")).toBe(1);
  giving.abort();
  expect(await given).toMatchObject({ code: "CANCELED" });
  // The client opens and closes the consumer's stream without another Subscribe, so the topic stays unblocked.
  await expect.poll(() => broker.calls("ReceiveMessages")).toBe(2);
  expect(broker.calls("Subscribe")).toBe(1);
  for (let i = 0; i < 100; i++) {
    await broker.publish(topic, String(i));
  }
});

describe("a Subscribe request that reaches the broker after its consumer has closed", () => {
  const topic = "/default/late-subscribe";

  /** The first Subscribe times out, the second succeeds, the consumer closes, and then the first reaches the broker. */
  async function subscribeLate(broker: EmbeddedBroker, type: "shared" | "key-shared" | "exclusive") {
    let arrive = async (): Promise<unknown> => undefined;
    const keep: Interceptor = (next) => (request) => {
      if (request.method.name === "Subscribe") {
        arrive = () => next({ ...request, signal: new AbortController().signal });
      }
      return next(request);
    };
    await broker.createTopic(topic);
    const danube = connect({ brokers: broker.urls, attemptTimeoutMs: 500, interceptors: [keep], onEvent() {} });
    broker.fault({ rpc: "Subscribe", delayMs: 600_000 });
    await (await danube.subscribe({ topic, subscription: "s", type })).close();
    await sleep(100);
    await arrive();
    return danube;
  }

  test.each(["shared", "key-shared"] as const)("does not divert messages from other %s consumers", async (type) => {
    await using broker = await startBroker({ faults: ["unread-stream-blocks-topic"] });
    await using danube = await subscribeLate(broker, type);
    const other = await danube.subscribe({ topic, subscription: "s", type });
    const running = other.run(() => {}, { limit: 30, forMs: 20_000 });
    for (let i = 0; i < 30; i++) {
      await broker.publish(topic, String(i), { key: `key-${i}` });
    }
    expect(await running).toMatchObject({ handled: 30 });
  });

  test.each([
    ["if the broker tracks consumers by stream", "0.17", "key-shared"],
    ["if another process may use the same name", "0.15", "exclusive"],
  ] as const)("does not open a stream to clean up a closed consumer %s", async (_, generation, type) => {
    await using broker = await startBroker({ generation });
    await using _danube = await subscribeLate(broker, type);
    const streams = broker.calls("ReceiveMessages");
    await sleep(1_500);
    expect(broker.calls("ReceiveMessages")).toBe(streams);
  });
});
