import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, type TestContext, test, vi } from "vitest";
import type { Danube, Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numbered } from "../../contract/consumers/gather.ts";
import { texts, warningsOf, world } from "../support/world.ts";

// These tests run concurrently in real time: each stall takes 15 to 25 s to be reported.
vi.setConfig({ maxConcurrency: 40, testTimeout: 120_000 });

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const never = () => new Promise<never>(() => {});
const until = (check: () => unknown, timeout = 60_000) => vi.waitFor(check, { timeout, interval: 100 });

async function start({ onTestFinished }: TestContext, options: BrokerOptions = {}) {
  const all = await world(options, onTestFinished);
  await all.broker.createTopic(topic);
  const publish = async (count: number, keyOf: (i: number) => string | undefined = () => undefined) => {
    for (const [i, text] of numbered(count).entries()) {
      await all.broker.publish(topic, text, { key: keyOf(i) });
    }
  };
  return { ...all, publish };
}

/** Waits for a stall, and expects the same report in the warnings, `status()`, `health()` and `explain()`. */
async function expectStall(danube: Danube, code: string, words: RegExp, subscription?: Subscription) {
  await until(() => expect(warningsOf(danube)).toContain(code));
  const message = expect.stringMatching(words);
  expect(danube.status().stalls).toMatchObject([{ code, topic, message }]);
  expect(danube.status().warnings).toContainEqual({ type: "warning", code, message });
  expect(danube.health().reasons).toContainEqual(message);
  if (subscription) {
    expect((await subscription.explain()).reasons).toContainEqual(message);
  }
}

/** Expects a client to stay ready, without warnings, for longer than it takes to detect any stall. */
async function expectHealthy(danube: Danube, ms = 26_000) {
  for (const end = Date.now() + ms; Date.now() < end; await sleep(50)) {
    expect([danube.health().ready, danube.status().stalls]).toEqual([true, undefined]);
  }
  expect(warningsOf(danube)).toEqual([]);
}

describe.concurrent("stalls", () => {
  test("reports a stall while sends are timing out", async (context) => {
    const { danube, broker } = await start(context);
    const { send } = await danube.createProducer({ topic, sendTimeoutMs: 2_000 });
    const endFault = broker.fault({ rpc: "SendMessage", delayMs: 120_000, times: 1_000 });
    const sending = setInterval(() => send("order").catch(() => {}), 3_000);
    context.onTestFinished(() => clearInterval(sending));
    await expectStall(danube, "SEND_STALLED", /no message to \/default\/orders was acknowledged.*"admin"/);
    expect(danube.health()).toMatchObject({ ready: false, live: true });
    endFault();
    await send("order", { timeoutMs: 30_000 });
    expect(danube.status().stalls).toBeUndefined();
  });

  test("reports a growing send queue without marking the client as not ready", async (context) => {
    const { danube, broker } = await start(context);
    const { send } = await danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", delayMs: 200, times: 1_000 });
    const sending = setInterval(() => send("order", { key: crypto.randomUUID() }).catch(() => {}), 100);
    context.onTestFinished(() => clearInterval(sending));
    await expectStall(danube, "SEND_QUEUE_GROWING", /keeps growing.*"order" to "key"/);
    expect(danube.health().ready).toBe(true);
  });

  test("reports a stall after run() rejects", async (context) => {
    const { danube, publish } = await start(context);
    const orders = await danube.subscribe(billing);
    await publish(12);
    await expect(orders.run(() => Promise.reject(new Error("no database")), { retries: 0 })).rejects.toThrow();
    expect(danube.health()).toMatchObject({ ready: false, live: true });
    await expectStall(danube, "RUN_FAILED", /no database.*call run\(\) again/, orders);
    expect(danube.health().live).toBe(false);
    void orders.run(() => {});
    expect(danube.health()).toEqual({ ready: true, live: true, reasons: [] });
  });

  test.for([
    ["hangs", never, /"customer-0".*handlerTimeoutMs/],
    ["keeps failing", () => Promise.reject(new Error("locked")), /waiting for a retry.*deadLetter/],
  ] as const)("reports which key is blocked when a handler %s", async ([, trouble, words], context) => {
    const { danube, publish } = await start(context);
    const orders = await danube.subscribe(billing);
    void orders.run(({ key }) => key === "customer-0" && trouble(), { concurrency: 8, retries: () => 5_000 });
    await publish(200, (i) => `customer-${i % 10}`);
    await expectStall(danube, "WINDOW_BLOCKED", words, orders);
    expect(danube.health()).toMatchObject({ ready: false, live: true });
  });

  test("reports a stall when delayed nacks fill the delivery window", async (context) => {
    const { danube, publish } = await start(context);
    const orders = await danube.subscribe(billing);
    await publish(20);
    void (async () => {
      for await (const message of orders) {
        message.nack({ delayMs: 600_000 });
      }
    })();
    await expectStall(danube, "WINDOW_BLOCKED", /with 10 waiting for a retry/, orders);
  });

  describe.concurrent("after a failover", () => {
    /** Keeps messages flowing until the broker has persisted a cursor, then kills the owner of `owned`. */
    async function failOver(
      { broker }: Awaited<ReturnType<typeof start>>,
      owned: string,
      pass: () => Promise<unknown>,
    ) {
      for (const end = Date.now() + 11_000; Date.now() < end; await sleep(50)) {
        await pass();
      }
      const ownerOf = () => broker.topics().find((one) => one.topic === owned);
      const killed = ownerOf()?.owner as number;
      await broker.kill(killed);
      await until(() => expect(ownerOf()?.servedBy).toHaveLength(1));
    }

    test.for([
      ["0.15", "0.15.1"],
      ["0.17", "0.17"],
    ] as const)("reports a possibly stalled subscription on Danube %s", async ([generation, faults], context) => {
      const all = await start(context, { generation, faults, brokers: 3 });
      const orders = await all.danube.subscribe(billing);
      void orders.run(() => {});
      await failOver(all, topic, () => all.publish(1));
      await expectStall(all.danube, "SUBSCRIPTION_SUSPECT", /may be stalled.*failover.*"admin"/, orders);
      expect(all.danube.health().ready).toBe(true);
    });

    test("reports that messages may have been skipped after the broker starts a new log", async (context) => {
      const all = await start(context, { generation: "0.17", faults: "0.17", brokers: 3 });
      const orders = await all.danube.subscribe(billing);
      void orders.run(() => {});
      await failOver(all, topic, () => all.publish(1));
      const before = all.broker.messages(topic).length;
      await until(() => expect(orders.status().ready).toBe(true));
      await all.publish(before + 1);
      await expectStall(all.danube, "BACKLOG_SUSPECT", /may have lost its backlog and \d+ newer messages/, orders);
    });

    test("reports no stall on Danube 0.19, which keeps the topic's log", async (context) => {
      const all = await start(context, { faults: "0.19", brokers: 3 });
      const orders = await all.danube.subscribe(billing);
      void orders.run(() => {});
      await failOver(all, topic, () => all.publish(1));
      await sleep(22_000);
      expect([orders.status().ready, all.danube.status().stalls]).toEqual([true, undefined]);
      expect(warningsOf(all.danube)).not.toContain("SUBSCRIPTION_SUSPECT");
    });

    test.for([
      ["0.15", "0.15.1", 2],
      ["0.17", "0.17", 2],
      ["0.19", "0.19", 1],
    ] as const)("a requester keeps receiving replies on Danube %s", async ([generation, faults, names], context) => {
      const all = await start(context, { generation, faults, brokers: 3 });
      const service = await all.client().subscribe(billing);
      void service.run(({ reply, text }) => reply(text()));
      const { request } = await all.danube.createRequester({ topic });
      const seen = new Set<string | undefined>();
      const ask = async (timeoutMs = 30_000) => {
        expect((await request("price", { timeoutMs })).text()).toBe("price");
        // Use the newest subscription: its predecessor may still be closing.
        seen.add(all.danube.status().subscriptions.at(-1)?.subscription);
      };
      await failOver(all, "/default/_replies", () => ask());
      // Replies to a stalled subscription are lost, so these attempts use a short timeout.
      await until(() => ask(2_000));
      for (let i = 0; i < 50; i++) {
        await ask();
      }
      expect(seen.size).toBe(names);
    });
  });

  test.for(["exclusive", "shared"] as const)(
    "reports that the backlog may have been lost (%s subscription)",
    async (type, context) => {
      const { danube, publish } = await start(context, { generation: "0.15", faults: "0.15.1" });
      let orders = await danube.subscribe({ ...billing, type });
      if (type === "exclusive") {
        await orders.close();
        // Until the broker notices, it would still dispatch the first messages to the closed consumer.
        await sleep(3_000);
        await publish(1_000);
        orders = await danube.subscribe({ ...billing, type });
      } else {
        await publish(1_000);
      }
      void orders.run(() => {});
      await expectStall(danube, "BACKLOG_SUSPECT", /may have lost messages.*256/, orders);
    },
  );

  test("reports a stall when Danube 0.17 stops delivering to a lagging subscription", async (context) => {
    const { danube, publish } = await start(context, { generation: "0.17", faults: "0.17" });
    const orders = await danube.subscribe(billing);
    await publish(1_000);
    void orders.run(() => {});
    await expectStall(danube, "SUBSCRIPTION_SUSPECT", /may be stalled.*newer message.*unload/, orders);
  });
});

describe.concurrent.for(["0.15", "0.17", "0.19"] as const)("a healthy application on Danube %s", (generation) => {
  test("reports no stall during normal operation", async (context) => {
    const { danube, client, publish } = await start(context, { generation });
    const subscribe = (subscription: string) => danube.subscribe({ topic, subscription, type: "exclusive" });
    const [drained, serial, parallel, standby] = await Promise.all(["a", "b", "c", "d"].map(subscribe));
    await client().subscribe({ topic, subscription: "d", type: "exclusive" });
    await until(() => expect(standby?.status().partitions[0]?.state).toBe("standby"));
    await publish(1_000, (i) => `customer-${i}`);
    expect(await texts(drained as Subscription, 1_000, 60_000)).toHaveLength(1_000);
    void drained?.run(() => {});
    void serial?.run(never);
    void parallel?.run(never, { concurrency: 16 });
    await expectHealthy(danube);
  });
});

test.concurrent.for(["ready()", "one burst", "a fixed concurrency"])(
  "reports no stall during a bulk load that uses %s",
  async (how, context) => {
    const { danube, broker } = await start(context);
    const { send, ready } = await danube.createProducer({ topic, sendTimeoutMs: 120_000 });
    broker.fault({ rpc: "SendMessage", delayMs: 100, times: 10_000 });
    const load = async (pace: (sending: Promise<unknown>) => unknown) => {
      while (danube.status().state === "open") {
        await pace(send("row").catch(() => {}));
      }
    };
    if (how === "ready()") {
      void load(ready);
    } else {
      for (let i = 0; i < 300; i++) {
        void (how === "one burst" ? send("row").catch(() => {}) : load((sending) => sending));
      }
    }
    await expectHealthy(danube);
  },
);

// Runs after the other tests, which can block the event loop for longer than the 2 s timeout of a deletion.
describe("a healthy application with replicas", () => {
  test.concurrent.for(["0.15", "0.17", "0.19"] as const)(
    "reports no stall while replicas and temporary subscriptions open and close on Danube %s",
    async (generation, context) => {
      const { danube, client, admin, publish } = await start(context, { generation });
      void (await danube.subscribe(billing)).run(() => {});
      const healthy = expectHealthy(danube, 10_000);
      for (let i = 0; i < 5; i++) {
        const replica = client();
        const page = await danube.subscribe({ topic, subscription: `page-${i}`, temporary: true, admin });
        void (await replica.subscribe(billing)).run(() => {});
        await publish(400);
        await Promise.all([replica.close(), page.close()]);
        expect(warningsOf(replica)).toEqual([]);
      }
      await healthy;
    },
  );
});
