import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect, type Danube } from "../../../src/entries/main.ts";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// The client reopens a stream 25 s after the oldest unacknowledged message arrived. If the broker does not redeliver
// that message, its age is not reset, and the stream could be reopened several times per second. Each reopening counts
// as a delivery of all other messages.

const never = () => new Promise<void>(() => {});
const topic = "/default/t";

async function subscribed(broker: EmbeddedBroker, type: "shared" | "exclusive" = "shared") {
  const danube = connect({ brokers: broker.urls });
  return { danube, subscription: await danube.subscribe({ topic, subscription: "s", type }) };
}

const cases: [string, BrokerOptions, (broker: EmbeddedBroker) => Promise<Danube[]>][] = [
  [
    "the only message of a non-reliable topic",
    {},
    async (broker) => {
      await broker.createTopic(topic, { dispatch: "non-reliable" });
      const { danube, subscription } = await subscribed(broker);
      void subscription.run(never);
      await broker.publish(topic, "x");
      return [danube];
    },
  ],
  [
    "a shared message that another consumer also received",
    {},
    async (broker) => {
      await broker.createTopic(topic);
      const both = [await subscribed(broker), await subscribed(broker)];
      for (const { subscription } of both) {
        void subscription.run(never);
      }
      for (let i = 0; i < 6; i++) {
        await broker.publish(topic, String(i));
      }
      return both.map(({ danube }) => danube);
    },
  ],
  [
    "a parked message that was lost with its broker",
    { brokers: 2, faults: ["killed-broker-loses-log"] },
    async (broker) => {
      await broker.createTopic(topic);
      const { danube, subscription } = await subscribed(broker, "exclusive");
      void subscription.run(
        ({ text }) => {
          if (text() === "bad") {
            throw new Error("bad");
          }
        },
        { retries: 0 },
      );
      await broker.publish(topic, "bad");
      await sleep(200);
      await broker.kill(broker.topics()[0]?.owner as number);
      return [danube];
    },
  ],
];

test.concurrent.each(cases)(
  "does not repeatedly reopen the stream for %s",
  async (_, options, begin) => {
    const broker = await startBroker(options);
    const clients = await begin(broker);
    await sleep(35_000);
    // Two or three streams per consumer are expected.
    const opened = broker.calls("ReceiveMessages");
    await Promise.all(clients.map((client) => client.close({ timeoutMs: 0 })));
    await broker.close();
    expect(opened).toBeLessThan(12);
  },
  60_000,
);

test.concurrent("preserves message order when a consumer takes over during a stream renewal", async ({ expect }) => {
  const broker = await startBroker();
  await broker.createTopic(topic);
  const { danube, subscription: before } = await subscribed(broker, "exclusive");
  void before.run(never).catch(() => {});
  await broker.publish(topic, "0");
  const [streams, subscribes] = [broker.calls("ReceiveMessages"), broker.calls("Subscribe")];
  broker.fault({ rpc: "ReceiveMessages", delayMs: 1_000 });
  await expect.poll(() => broker.calls("ReceiveMessages"), { timeout: 30_000 }).toBe(streams + 1);
  // Both streams are requested, and the new consumer's stream opens last.
  broker.fault({ rpc: "Subscribe", delayMs: 300 });
  const subscribing = danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  await expect.poll(() => broker.calls("Subscribe"), { timeout: 5_000 }).toBe(subscribes + 1);
  broker.fault({ rpc: "ReceiveMessages", delayMs: 1_500 });
  const after = await subscribing;
  await broker.publish(topic, "1");
  const got: string[] = [];
  for await (const { text } of after.messages({ limit: 2, forMs: 5_000 })) {
    got.push(text());
  }
  expect(got).toEqual(["0", "1"]);
  await danube.close({ timeoutMs: 0 });
  await broker.close();
}, 60_000);
