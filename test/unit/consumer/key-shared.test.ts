import { describe, expect, onTestFinished, test } from "vitest";
import { connect, type DanubeEvent, type SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// Behavior specific to key-shared subscriptions. For message distribution, see test/contract/consumers/key-shared.ts.

const topic = "/default/t";

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  await broker.createTopic(topic);
  return broker;
}

function client({ urls }: EmbeddedBroker) {
  const events: DanubeEvent[] = [];
  const danube = connect({ brokers: urls, onEvent: (event) => events.push(event) });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const subscribe = (overrides: Partial<SubscribeOptions> = {}) =>
    danube.subscribe({ topic, subscription: "s", type: "key-shared", ...overrides });
  const warnings = () => events.flatMap((event) => (event.type === "warning" ? [event.code] : []));
  return { danube, events, subscribe, warnings };
}

test("keeps consuming when a topic moves between brokers repeatedly", async () => {
  const broker = await start({ brokers: 2 });
  const { subscribe } = client(broker);
  const subscription = await subscribe();
  const handled: string[] = [];
  const run = subscription.run(({ text }) => void handled.push(text()));
  for (let i = 0; i < 3; i++) {
    await broker.publish(topic, String(i), { key: String(i) });
    await expect.poll(() => handled.length).toBe(i + 1);
    await broker.moveTopic(topic, 1 - (broker.topics()[0]?.owner as number));
  }
  subscription.stop();
  await run;
  expect(handled).toEqual(["0", "1", "2"]);
});

test('validates the "keys" option', async () => {
  const { subscribe } = client(await start());
  await expect(subscribe({ type: "shared", keys: ["a"] })).rejects.toThrow(/"keys" requires "type" to be key-shared/);
  for (const keys of ["a", [], [""], [1]]) {
    await expect(subscribe({ keys: keys as string[] })).rejects.toThrow(TypeError);
  }
});

describe("a key-shared consumer that stops", () => {
  const texts = Array.from({ length: 60 }, (_, i) => String(i));

  test("loses no messages when one of two key-shared consumers stops", async () => {
    const broker = await start();
    const [departing, staying] = [client(broker), client(broker)];
    const { send } = await staying.danube.createProducer({ topic });
    const [first, second] = [await departing.subscribe(), await staying.subscribe()];
    const handled: string[] = [];
    let resume = () => {};
    const allSent = new Promise<void>((resolve) => (resume = resolve));
    const run = first.run(async ({ text }) => {
      first.stop();
      await allSent;
      handled.push(text());
    });
    const others = second.run(({ text }) => void handled.push(text()));
    for (const [i, text] of texts.entries()) {
      await send(text, { key: `k${i % 20}` });
    }
    await expect.poll(() => first.status().received).toBeGreaterThan(3);
    resume();
    expect(await run).toEqual({ reason: "stopped", handled: 1, failed: 0 });
    await departing.danube.close();
    await expect.poll(() => new Set(handled).size).toBe(texts.length);
    second.stop();
    await others;
    expect([handled.length, departing.warnings()]).toEqual([texts.length, []]);
  });

  test("leaves its unhandled messages to its successor", async () => {
    const broker = await start();
    const { subscribe, warnings } = client(broker);
    const subscription = await subscribe();
    for (const text of texts.slice(0, 5)) {
      await broker.publish(topic, text, { key: text });
    }
    await expect.poll(() => subscription.status().received).toBe(5);
    await subscription.run(() => {}, { limit: 2 });
    await subscription.close();
    const received: string[] = [];
    await (await subscribe()).run(({ text }) => received.push(text()), { limit: 3 });
    expect([received, warnings()]).toEqual([["2", "3", "4"], []]);
  });
});
