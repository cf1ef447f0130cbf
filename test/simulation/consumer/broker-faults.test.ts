import { expect } from "vitest";
import type { SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import { failoverMs, ownerOf, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Consumers of brokers that have all known bugs.

const topic = "/default/orders";

async function start(sim: Simulation) {
  const cluster = await sim.startCluster({ brokers: 2, failoverMs, faults: "0.23" });
  await cluster.createTopic(topic);
  return {
    cluster,
    /** Subscribes in a new process. */
    async subscribe(options?: Partial<SubscribeOptions>) {
      const danube = sim.spawn().connect();
      const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", ...options });
      return { danube, subscription };
    },
    async publish(...texts: string[]) {
      for (const text of texts) {
        await cluster.publish(topic, text);
      }
    },
  };
}

/** Receives and acknowledges the next `count` messages. */
async function take(subscription: Subscription, count: number): Promise<string[]> {
  const texts: string[] = [];
  await subscription.run(({ text }) => texts.push(text()), { limit: count, forMs: 30_000 });
  return texts;
}

const numberedTexts = (count: number) => Array.from({ length: count }, (_, i) => String(i));

scenario("unread-stream-blocks-subscription: the client reads its stream before the application does", async (sim) => {
  const { publish, subscribe } = await start(sim);
  const { subscription } = await subscribe();
  // More data than an unread stream can buffer.
  const texts = numberedTexts(60).map((text, i) => (i < 10 ? text.padStart(500_000) : text));
  await publish(...texts);
  expect(await take(subscription, 60)).toEqual(texts);
  expect(sim.now()).toBeLessThan(shortWaitMs);
});

scenario("sixth-delivery-stops-subscription: a message can be nacked more than five times", async (sim) => {
  const { publish, subscribe } = await start(sim);
  const { subscription } = await subscribe();
  await publish("nacked", "next");
  const attempts: number[] = [];
  for await (const message of subscription.messages({ limit: 10 })) {
    attempts.push(message.attempt);
    if (message.text() === "nacked" && message.attempt < 9) {
      message.nack({ delayMs: 0 });
    }
  }
  expect(attempts).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 1]);
});

scenario("sixth-delivery-stops-subscription: a handler may exceed 30 s on a sixth delivery", async (sim) => {
  const { publish, subscribe } = await start(sim);
  for (let delivery = 1; delivery <= 5; delivery++) {
    const { danube, subscription } = await subscribe();
    if (delivery === 1) {
      await publish("slow");
    }
    for await (const { text } of subscription) {
      expect(text()).toBe("slow");
      break;
    }
    await danube.close();
  }
  const { subscription } = await subscribe();
  const texts: string[] = [];
  await publish("next");
  await subscription.run(
    async ({ text }) => {
      await sim.sleep(text() === "slow" ? 34_000 : 0);
      texts.push(text());
    },
    { limit: 2, forMs: 60_000 },
  );
  await publish("last");
  expect([...texts, ...(await take(subscription, 1))]).toEqual(["slow", "next", "last"]);
});

scenario("redelivers unacknowledged messages on an idle topic", async (sim) => {
  const { publish, subscribe } = await start(sim);
  const first = await subscribe();
  await publish("older", "newest");
  const handled: string[] = [];
  void first.subscription.run(
    async ({ text }) => {
      handled.push(text());
      await (text() === "older" ? new Promise(() => {}) : undefined);
    },
    { concurrency: 2, order: "none" },
  );
  await sim.eventually(() => expect(first.subscription.status().handled).toEqual(1), shortWaitMs);
  expect(handled).toEqual(["older", "newest"]);
  await first.danube.close({ timeoutMs: 0 });
  const second = await subscribe();
  expect((await take(second.subscription, 1))[0]).toBe("older");
});

scenario("catches up after a topic moves", async (sim) => {
  const { cluster, publish, subscribe } = await start(sim);
  const { subscription } = await subscribe();
  const move = async () => {
    const next = 1 - ownerOf(cluster, topic);
    await cluster.moveTopic(topic, next);
    await sim.eventually(
      () => expect(subscription.status().partitions[0]?.url).toEqual(cluster.urls[next]),
      shortWaitMs,
    );
  };
  await publish("0");
  const texts = await take(subscription, 1);
  await move();
  await publish("1");
  texts.push(...(await take(subscription, 1)));
  await Promise.all(["2", "3", "4"].map((text) => cluster.publish(topic, text)));
  await move();
  texts.push(...(await take(subscription, 3)));
  expect(texts).toEqual(numberedTexts(5));
});

scenario.slow("killed-broker-loses-log: does not treat new messages with reused offsets as duplicates", async (sim) => {
  const { cluster, publish, subscribe } = await start(sim);
  const { subscription } = await subscribe();
  await publish("0", "1", "2");
  const before = await take(subscription, 3);
  const killed = ownerOf(cluster, topic);
  await cluster.kill(killed);
  await sim.eventually(
    () => expect(subscription.status().partitions[0]?.url).toEqual(cluster.urls[1 - killed]),
    failoverMs + shortWaitMs,
  );
  await publish("3", "4", "5");
  expect([...before, ...(await take(subscription, 3))]).toEqual(numberedTexts(6));
});

scenario("a standby takes over when the active consumer disconnects", async (sim) => {
  const { publish, subscribe } = await start(sim);
  const standby = await subscribe();
  const active = await subscribe();
  await sim.eventually(
    () => expect(standby.subscription.status().partitions[0]?.state).toEqual("standby"),
    shortWaitMs,
  );
  await publish("0");
  expect(await take(active.subscription, 1)).toEqual(["0"]);
  await active.danube.close({ timeoutMs: 0 });
  await publish("1");
  expect(await take(standby.subscription, 1)).toEqual(["1"]);
});
