import { describe, expect } from "vitest";
import type { Danube, DanubeError, ProducerOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { rejection } from "../../support/outcomes.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function start(sim: Simulation, brokerOptions: BrokerOptions = {}) {
  const fixture = await setUp(sim, brokerOptions);
  const { cluster, app, danube } = fixture;
  app.link.shape({ rttMs: 100 });
  await cluster.createTopic(topic);
  return {
    ...fixture,
    lazy: (options: Partial<ProducerOptions<unknown>> = {}, client: Danube = danube) =>
      app.modules.lazyProducer<unknown>(client, { topic, ...options } as never),
    stored: (name = topic) => cluster.messages(name).map(({ text }) => text),
  };
}

describe("the first use", () => {
  scenario.slow("takes as many round trips as createProducer", async (sim) => {
    const { app, lazy } = await start(sim);
    async function timeOf(publish: (client: Danube) => Promise<unknown>): Promise<number> {
      const startedAt = sim.now();
      await publish(app.connect());
      return sim.now() - startedAt;
    }
    const eagerMs = await timeOf(async (client) => (await client.createProducer({ topic })).send("eager"));
    expect(await timeOf((client) => lazy({}, client).send("lazy"))).toBeCloseTo(eagerMs, -1);
    expect(app.warnings()).toEqual([]);
  });

  scenario("keeps the order of sends made before, during and after the creation", async (sim) => {
    const { cluster, danube, lazy, stored } = await start(sim);
    const texts = numberedTexts(40);
    const remaining = [...texts];
    const sendNext = () => void orders.send(remaining.shift());
    // Sends in each of the microtasks in which the new producer receives the buffered messages.
    async function sendInMicrotasks(): Promise<void> {
      while (remaining.length > 0) {
        await sendNext();
      }
    }
    function instrumentProducer(producer: unknown) {
      void sendInMicrotasks();
      return producer;
    }
    const orders = lazy({ dispatch: "reliable" }, { ...danube, instrumentProducer } as Danube);
    texts.slice(0, 10).forEach(sendNext);
    await sim.until(() => remaining.length === 0);
    await orders.flush();
    expect(stored()).toEqual(texts);
    expect(cluster.calls("CreateProducer")).toBe(1);
  });

  scenario.slow("starts keyless messages at a random partition, and then rotates", async (sim) => {
    const { cluster, app, lazy } = await start(sim);
    await cluster.createTopic("/default/clicks", { partitions: 3 });
    const firstPartitions = new Set<number | undefined>();
    for (let i = 0; i < 20; i++) {
      const { send } = lazy({ topic: "/default/clicks" }, app.connect());
      const ids = await Promise.all([send("a"), send("b"), send("c")]);
      expect(new Set(ids.map(({ partition }) => partition)).size).toBe(3);
      firstPartitions.add(ids[0].partition);
    }
    expect(firstPartitions.size).toBe(3);
  });

  scenario("can be ready(), whose sends are all admitted", async (sim) => {
    const { lazy, stored } = await start(sim);
    const { ready, send } = lazy({ maxQueuedMessages: 2 });
    await Promise.all(numberedTexts(10).map((text) => ready().then(() => send(text))));
    expect(stored()).toEqual(numberedTexts(10));
  });

  scenario("works with a client from another copy of the package", async (sim) => {
    const { danube, stored } = await start(sim);
    const payload = new TextEncoder().encode("order");
    const sending = sim.spawn().modules.lazyProducer(danube, { topic }).send(payload);
    payload.fill(0);
    await danube.close();
    await sending;
    expect(stored()).toEqual(["order"]);
  });
});

describe("a send that waits for the creation", () => {
  class Order {
    #status = "new";
    ship = () => (this.#status = "shipped");
    toJSON = () => ({ status: this.#status });
  }

  scenario.each([undefined, { type: "object" }])("keeps a JSON payload as it was (schema: %j)", async (sim, schema) => {
    const { app, cluster, lazy } = await start(sim);
    const [order, attributes] = [new Order(), { step: "1" }];
    const sending = lazy({ schema: app.modules.json("orders", { schema }) }).send(order, { attributes });
    order.ship();
    attributes.step = "2";
    await sending;
    expect(cluster.messages(topic)).toMatchObject([{ text: '{"status":"new"}', attributes: { step: "1" } }]);
  });

  scenario("keeps an Avro payload as it was", async (sim) => {
    const { app, lazy, stored } = await start(sim);
    const definition = { type: "record", name: "Order", fields: [{ name: "id", type: "int" }] };
    const order = { id: 1 };
    const sending = lazy({ schema: app.modules.avro("orders", { schema: definition }) }).send(order);
    order.id = 2;
    await sending;
    expect(stored()).toEqual(["\x02"]);
  });

  scenario("is not encoded before a custom schema is prepared", async (sim) => {
    const { lazy, stored } = await start(sim);
    let prefix = "unprepared";
    const schema = {
      subject: undefined,
      async prepare() {
        prefix = "prepared";
      },
      encode: (value: unknown) => new TextEncoder().encode(`${prefix} ${JSON.stringify(value)}`),
    };
    const order = { items: [{ at: new Date(0), data: Buffer.from([1]) }] };
    const expected = `prepared ${JSON.stringify(order)}`;
    const sending = lazy({ schema }).send(order);
    order.items[0]?.at.setTime(1);
    order.items[0]?.data.fill(2);
    order.items.length = 0;
    await sending;
    expect(stored()).toEqual([expected]);
  });

  scenario("is encoded with its schema", async (sim) => {
    const { app, lazy, stored } = await start(sim);
    await lazy({ topic: "/default/counts", schema: app.modules.int64("counts") as never }).send(42n);
    expect(stored("/default/counts")).toEqual(["42"]);
  });

  scenario("counts its timeout and its time to live from the call", async (sim) => {
    const { cluster, lazy } = await start(sim);
    cluster.fault({ rpc: "CreateProducer", delayMs: 3_000 });
    const { send } = lazy();
    const startedAt = sim.now();
    const [first, second] = [send("first", { ttlMs: 10_000 }), send("second", { timeoutMs: 5_000 })];
    cluster.fault({ rpc: "SendMessage", delayMs: 4_000 });
    expect(await rejection(second)).toMatchObject({ code: "TIMEOUT" });
    expect(sim.now() - startedAt).toBeCloseTo(5_000, -2);
    await first;
    const deadline = Number(cluster.messages(topic)[0]?.attributes["x-danube-deadline-ms"]);
    expect(deadline).toBeCloseTo(epochMs + startedAt + 10_000, -1);
  });

  scenario("stays expired if its time to live ends during the wait", async (sim) => {
    const { cluster, lazy } = await start(sim);
    cluster.fault({ rpc: "CreateProducer", delayMs: 3_000 });
    const startedAt = sim.now();
    const attributes = { step: "1", "x-danube-reply-to": "/default/replies" };
    await lazy().send("order", { ttlMs: 1_000, attributes, controlAttributes: "drop", task: "job" });
    const { "x-danube-deadline-ms": deadline, ...others } = cluster.messages(topic)[0]?.attributes ?? {};
    expect(Number(deadline)).toBeCloseTo(epochMs + startedAt + 1_000, -1);
    expect(others).toEqual({ step: "1", "x-danube-root-msg-id": "job", "x-deduplication-id": expect.any(String) });
  });

  scenario("obeys the queue limits and its signal", async (sim) => {
    const { app, danube, lazy, stored } = await start(sim);
    const { send } = lazy({ maxQueuedBytes: 1_000 });
    const aborted = rejection(send("aborted", { signal: app.timeoutSignal(10) }));
    const pendingSend = send("k".repeat(600));
    expect(await rejection(send("x".repeat(600)))).toMatchObject({ code: "QUEUE_FULL", outcome: "not-sent" });
    expect(danube.status().producers).toMatchObject([{ topic, queuedMessages: 2 }]);
    expect(await aborted).toMatchObject({ code: "CANCELED", outcome: "not-sent" });
    await pendingSend;
    expect(stored()).toEqual(["k".repeat(600)]);
    expect(danube.status().producers).toMatchObject([{ topic, queuedMessages: 0, acknowledged: 1 }]);
  });

  scenario("fails before any I/O if its arguments are invalid", async (sim) => {
    const { danube, lazy } = await start(sim);
    const { send } = lazy();
    expect(await rejection(send({ not: "bytes" }))).toMatchObject({ name: "TypeError" });
    expect(await rejection(send("order", { ttlMs: 0 }))).toMatchObject({ name: "TypeError" });
    expect(await rejection(send(new Uint8Array(5 << 20)))).toMatchObject({ code: "MESSAGE_TOO_LARGE" });
    expect(danube.status().connections).toEqual([]);
  });
});

scenario("a message that times out after the creation quotes its whole timeout", async (sim) => {
  const { cluster, lazy } = await start(sim);
  cluster.fault({ rpc: "SendMessage", delayMs: 5_000 });
  expect(await rejection(lazy().send("late", { timeoutMs: 2_000 }))).toMatchObject({
    code: "TIMEOUT",
    outcome: "unknown",
    retryable: true,
    message: `message to ${topic} was not acknowledged within 2000 ms: no response from the broker`,
  });
});

scenario("a first message rejects if its route throws a value that is not an error", async (sim) => {
  const { cluster, lazy } = await start(sim);
  await cluster.createTopic("/default/clicks", { partitions: 2 });
  const route = () => {
    throw "no route";
  };
  expect(await rejection(lazy({ topic: "/default/clicks", route }).send("first"))).toBe("no route");
});

describe("without a broker", () => {
  scenario("a send names the cause, and leaves nothing that keeps the process alive", async (sim) => {
    const { cluster, app, danube, lazy, stored } = await start(sim);
    await cluster.kill(0);
    const { send } = lazy({ sendTimeoutMs: 5_000 });
    const failing = rejection(send("lost"));
    await sim.sleep(3_000);
    expect(danube.status().producers).toMatchObject([{ recovering: [{ topic, error: { code: "UNAVAILABLE" } }] }]);
    const error = (await failing) as DanubeError;
    expect(error).toMatchObject({ code: "TIMEOUT", outcome: "not-sent", cause: { code: "UNAVAILABLE" } });
    expect(error.message).toContain(cluster.urls[0]);
    await sim.sleep(100);
    expect(app.handles().referenced).toBe(0);

    await cluster.restart(0);
    await send("kept");
    expect(stored()).toEqual(["kept"]);
    await sim.sleep(100);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("ready() leaves no timer after close()", async (sim) => {
    const { cluster, app, lazy } = await start(sim);
    await cluster.kill(0);
    const { ready, close } = lazy();
    const readying = ready();
    await sim.sleep(1_000);
    await Promise.all([close(), readying]);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("an exclusive producer does not conflict with its own canceled creation", async (sim) => {
    const { lazy, stored } = await start(sim);
    const { send } = lazy({ access: "exclusive" });
    await send("late", { timeoutMs: 150 }).catch(() => send("retried"));
    expect(stored()).toEqual(["retried"]);
  });

  scenario("ready() resolves within the send timeout", async (sim) => {
    const { cluster, lazy } = await start(sim);
    await cluster.kill(0);
    const startedAt = sim.now();
    await lazy({ sendTimeoutMs: 2_000 }).ready();
    expect(sim.now() - startedAt).toBeCloseTo(2_000, -2);
  });

  scenario("a failing token function is reported as UNAUTHENTICATED", async (sim) => {
    const { app, lazy } = await start(sim);
    const client = app.connect({ token: () => Promise.reject(new Error("token service is down")) });
    const error = await rejection(lazy({ sendTimeoutMs: 2_000 }, client).send("order"));
    expect(error).toMatchObject({ code: "UNAUTHENTICATED", outcome: "not-sent" });
  });
});

describe.each([0, 2])("a creation in a busy client (%i partitions)", (partitions) => {
  const clicks = "/default/clicks";

  /** Starts a send whose creation fails once, and pushes that failure out of the event log during the backoff. */
  async function startBusy(sim: Simulation, message: string) {
    const { cluster, app, lazy } = await start(sim);
    const others = Array.from({ length: 110 }, (_, i) => `/default/other-${i}-end`);
    await Promise.all(others.map((name) => cluster.createTopic(name)));
    await cluster.createTopic(clicks, partitions ? { partitions } : {});
    const danube = app.connect({ backoff: () => 20_000 });
    const createProducer = (options: ProducerOptions) => danube.createProducer({ ...options });
    const wrapper = { ...danube, createProducer } as Danube;
    cluster.fault({ rpc: "CreateProducer", code: 14, message });
    const { send } = lazy({ topic: clicks, partitions: partitions || undefined, dispatch: "reliable" }, wrapper);
    const failing = rejection(send("click", { timeoutMs: 10_000 }));
    await sim.until(() => danube.status().counters.retries > 0);
    await Promise.all(others.map((name) => danube.createProducer({ topic: name })));
    expect(danube.status().events.map(({ type }) => type)).not.toContain("retrying");
    return { cluster, app, danube, failing };
  }

  scenario.slow("reports its failure in status() and as the cause of a TIMEOUT", async (sim) => {
    const { danube, failing } = await startBusy(sim, "no healthy upstream");
    const cause = { code: "UNAVAILABLE", message: expect.stringContaining("no healthy upstream") };
    const recovering = danube.status().producers.flatMap((producer) => producer.recovering);
    expect(await failing).toMatchObject({ code: "TIMEOUT", outcome: "not-sent", cause });
    expect(recovering).toMatchObject([{ topic: clicks, error: cause }]);
  });

  scenario.slow("is canceled after the last send times out, if its broker is lost", async (sim) => {
    const { app, failing } = await startBusy(sim, "no healthy upstream");
    await failing;
    await sim.sleep(100);
    expect(app.handles().referenced).toBe(0);
  });

  scenario.slow("continues after the last send times out, if its broker responds", async (sim) => {
    const { cluster, failing } = await startBusy(sim, "the topic is served by another broker");
    await failing;
    const calls = cluster.calls("CreateProducer");
    await sim.sleep(20_000);
    expect(cluster.calls("CreateProducer")).toBe(calls + 1);
  });
});

scenario("a rejected creation fails the waiting sends, and the next send tries again", async (sim) => {
  const { cluster, danube, lazy, stored } = await start(sim);
  const heal = cluster.fault({ rpc: "CreateProducer", code: 7, message: "denied", times: 100 });
  const { send } = lazy();
  const errors = await Promise.all([send("first"), send("second")].map(rejection));
  expect(errors).toMatchObject(Array(2).fill({ code: "PERMISSION_DENIED", outcome: "not-sent" }));
  heal();
  await send("third");
  expect(stored()).toEqual(["third"]);
  expect(danube.status().counters).toMatchObject({ messagesFailed: 2, messagesAcknowledged: 1 });
});

scenario.slow.each([undefined, 2])(
  "a send that times out at any step leaves no half-created topic (partitions: %s)",
  async (sim, partitions) => {
    const { app, admin, lazy } = await start(sim);
    for (let timeoutMs = 150; timeoutMs < 1_400; timeoutMs += 100) {
      const topic = `/default/new-${timeoutMs}-end`;
      const { send } = lazy({ topic, partitions, subscriptions: [{ name: "billing" }] }, app.connect());
      await send("first", { timeoutMs }).catch(() => {});
      await sim.sleep(5_000);
      const { partition } = await send("second");
      const name = partitions ? `${topic}-part-${partition}` : topic;
      expect(await admin.subscriptions.list(name), `after ${timeoutMs} ms`).toEqual(["billing"]);
    }
    expect(app.warnings()).toEqual([]);
  },
);

scenario("messages survive a failover during the creation", async (sim) => {
  const { cluster, lazy, stored } = await start(sim, { brokers: 3 });
  const { send } = lazy();
  const sending = Promise.all(numberedTexts(5).map((text) => send(text)));
  await sim.sleep(250);
  await cluster.kill(ownerOf(cluster, topic));
  await sending;
  expect(stored()).toEqual(numberedTexts(5));
});

describe.each(["producer", "client"])("close() of the %s", (owner) => {
  scenario("waits for the sends that wait for the creation", async (sim) => {
    const { danube, lazy, stored } = await start(sim);
    const orders = lazy();
    const sending = Promise.all(numberedTexts(3).map((text) => orders.send(text)));
    await (owner === "client" ? danube : orders).close();
    expect(stored()).toEqual(numberedTexts(3));
    await sending;
    expect(await rejection(orders.send("late"))).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
  });

  scenario("gives up at its timeout", async (sim) => {
    const { cluster, app, danube, lazy } = await start(sim);
    await cluster.kill(0);
    const orders = lazy();
    const [failing, ready] = [rejection(orders.send("order")), orders.ready()];
    const startedAt = sim.now();
    await (owner === "client" ? danube : orders).close({ timeoutMs: 1_000 });
    await ready;
    expect(sim.now() - startedAt).toBeCloseTo(1_000, -2);
    expect(await failing).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
    await sim.sleep(200);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("makes no call if the producer was never used", async (sim) => {
    const { cluster, danube, lazy } = await start(sim);
    const orders = lazy();
    await (owner === "client" ? danube : orders).close();
    expect(await rejection(orders.send("late"))).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
    expect(cluster.calls("TopicLookup")).toBe(0);
  });
});

scenario("a send that a telemetry hook aborts is not sent", async (sim) => {
  const { app, lazy, stored } = await start(sim);
  const controller = new AbortController();
  const danube = app.connect({ telemetry: { instrument: (client) => client, sending: () => controller.abort() } });
  const { send } = lazy({}, danube);
  const error = await rejection(send("aborted", { signal: controller.signal }));
  await send("kept");
  expect(error).toMatchObject({ code: "CANCELED", outcome: "not-sent" });
  expect(stored()).toEqual(["kept"]);
  expect(danube.status().producers).toMatchObject([{ queuedMessages: 0 }]);
});

scenario("rejects a fake client", async (sim) => {
  const { app, danube } = await setUp(sim);
  expect(() => app.modules.lazyProducer({ createProducer: danube.createProducer } as never, { topic })).toThrow(
    '"danube" must be a client from connect()',
  );
});

scenario("close() waits for the first send, even if telemetry lists the client's methods", async (sim) => {
  const { app, lazy, stored } = await start(sim);
  const instrument = (client: Danube) => Object.fromEntries(Object.entries(client)) as Danube;
  const danube = app.connect({ telemetry: { instrument } });
  await Promise.all([lazy({}, danube).send("first"), danube.close()]);
  expect(stored()).toEqual(["first"]);
});

scenario("applies inherited options, as createProducer does", async (sim) => {
  const { app, cluster, danube } = await setUp(sim);
  const options = Object.assign(Object.create({ dispatch: "reliable", partitions: 2, defaultTtlMs: 1 }), { topic });
  await app.modules.lazyProducer(danube, options).send("a");
  expect(cluster.topics().map(({ dispatch }) => dispatch)).toEqual(["reliable", "reliable"]);
});

scenario("calls an inherited route as a method", async (sim) => {
  const { app, danube } = await setUp(sim);
  class Options {
    topic = topic;
    partitions = 3;
    route() {
      return this.partitions - 1;
    }
  }
  expect(await app.modules.lazyProducer(danube, new Options()).send("a")).toMatchObject({ partition: 2 });
});
