import { describe, expect } from "vitest";
import type { DanubeError } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { pairwise } from "../../support/tables.ts";
import { ownerOf, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const subscriptions = [{ name: "billing" }];
/** Shorter than the setup of a new topic, and than the wait for a subscription after a restart. */
const limitMs = 2_000;
const clusterOptions = { brokers: 3, loadMs: 1_200, failoverMs: 20_000 };

const events = ["a new topic", "a restart", "a move", "a hung broker", "a deletion"] as const;
const callers = ["waits", "times out", "aborts by signal", "ends its request"] as const;

const producers = [
  { api: "lazyProducer", partitions: undefined },
  { api: "lazyProducer", partitions: 3 },
  { api: "createProducer", partitions: undefined },
  { api: "createProducer", partitions: 3 },
] as const;
const cells = pairwise({ producer: producers, event: events, caller: callers });

describe.each(producers)("$api, partitions: $partitions", (producer) => {
  const { api, partitions } = producer;
  const options = { topic, partitions, subscriptions };
  const firstPartition = partitions ? `${topic}-part-0` : topic;

  scenario.each(
    cells.filter((cell) => cell.producer === producer).map(({ event, caller }) => [event, caller] as const),
  )("a Worker publishes after %s if each caller %s", async (sim, event, caller) => {
    const { cluster, danube, admin } = await setUp(sim, clusterOptions);
    const outcomes = new Map<string, string | undefined>();

    function startIsolate() {
      const worker = sim.startWorker({ rttMs: 20 });
      const client = worker.connect({ brokers: cluster.urls });
      const lazy = worker.modules.lazyProducer(client, options);
      return async (text: string, behavior = caller) => {
        async function handler() {
          const signal = behavior === "aborts by signal" ? worker.timeoutSignal(limitMs) : undefined;
          const timeoutMs = behavior === "times out" ? limitMs : undefined;
          const { send } =
            api === "lazyProducer"
              ? lazy
              : await client.createProducer({ ...options, signal, createTimeoutMs: timeoutMs });
          await send(text, { signal, timeoutMs });
          return "acknowledged";
        }
        const responding = worker.request(handler, behavior === "ends its request" ? limitMs : undefined);
        outcomes.set(text, await responding.catch((error: DanubeError) => error.outcome ?? "not-sent"));
      };
    }

    const publish = startIsolate();
    if (event !== "a new topic") {
      await publish("before", "waits");
      await sim.sleep(15_000);
      const owner = ownerOf(cluster, firstPartition);
      if (event === "a restart") {
        await cluster.restart(owner);
      } else if (event === "a move") {
        await cluster.moveTopic(firstPartition, (owner + 1) % 3);
      } else if (event === "a hung broker") {
        cluster.suspend(owner);
      } else {
        await admin.topics.delete(topic);
        outcomes.clear();
      }
    }

    // Another isolate cannot finish what the first request has left undone.
    await publish("first");
    await sim.sleep(6_000);
    await startIsolate()("other isolate");
    for (const text of numberedTexts(24)) {
      await publish(text);
      await sim.sleep(1_000);
    }
    expect([...outcomes.values()].slice(-6)).toEqual(Array(6).fill("acknowledged"));

    const received: string[] = [];
    void (await danube.subscribe({ topic, subscription: "billing" })).run(({ text }) => received.push(text()));
    await sim.sleep(5_000);
    const textsWith = (outcome: string) => [...outcomes.keys()].filter((text) => outcomes.get(text) === outcome);
    expect(textsWith("acknowledged").filter((text) => !received.includes(text))).toEqual([]);
    expect(textsWith("not-sent").filter((text) => received.includes(text))).toEqual([]);
  });
});

scenario("cold requests create a subscription once", async (sim) => {
  const { cluster, danube } = await setUp(sim, clusterOptions);
  const worker = sim.startWorker({ rttMs: 20 });
  const { send } = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), { topic, subscriptions });
  cluster.fault({ rpc: "Subscribe", delayMs: 2_000 });
  await Promise.all(numberedTexts(6).map((text) => worker.request(() => send(text))));
  expect(cluster.calls("Subscribe")).toBe(1);
  expect(worker.events.filter(({ type }) => type === "warning")).toEqual([]);
  expect((await texts(await danube.subscribe({ topic, subscription: "billing" }), 6)).sort()).toEqual(numberedTexts(6));
});

scenario("without waitUntil, a request that ends during its Subscribe delays the next by 10 s at most", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  const worker = sim.startWorker();
  worker.hasWaitUntil = false;
  const { send } = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), { topic, subscriptions });
  cluster.fault({ rpc: "Subscribe", delayMs: 60_000 });
  await worker.request(() => send("abandoned"), 1_000);
  await worker.request(() => send("next", { timeoutMs: 10_000 }));
  expect(await texts(await danube.subscribe({ topic, subscription: "billing" }), 1)).toEqual(["next"]);
});

scenario("a request that aborts its creation of a topic does not leave the topic without an owner", async (sim) => {
  const { cluster } = await setUp(sim, { brokers: 3, faults: ["canceled-creation-orphans-topic"] });
  const worker = sim.startWorker({ rttMs: 2 });
  const danube = worker.connect({ brokers: cluster.urls });
  for (let ms = 10; ms < 40; ms++) {
    const create = () => danube.createProducer({ topic: `${topic}-${ms}`, signal: worker.timeoutSignal(ms - 9) });
    await expect(worker.request(create)).rejects.toMatchObject({ code: "CANCELED" });
  }
  await sim.sleep(2_000);
  expect(cluster.topics().length).toBeGreaterThan(10);
  expect(cluster.topics().filter(({ owner }) => owner === undefined)).toEqual([]);
});

scenario("a producer with create: false adopts a recreated topic after one failed request", async (sim) => {
  const { cluster, admin } = await setUp(sim);
  await cluster.createTopic(topic, { partitions: 3 });
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls });
  const publish = () => worker.request(async () => (await danube.createProducer({ topic, create: false })).send("a"));
  await publish();
  await admin.topics.delete(topic);
  await cluster.createTopic(topic, { partitions: 2 });
  let failed = 0;
  for (let i = 0; i < 12; i++) {
    await publish().catch(() => failed++);
  }
  expect(failed).toBe(1);
});

scenario.each([0, 200, 400, 600, 800])(
  "every request waits for the subscriptions that another client is creating (%i ms after the topic is loaded)",
  async (sim, lateMs) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    const options = { topic, partitions: 3, subscriptions };
    const worker = sim.startWorker({ rttMs: 2 });
    const client = worker.connect({ brokers: cluster.urls });
    const creating = danube.createProducer(options);
    await sim.until(() => cluster.topics().filter(({ servedBy }) => servedBy.length > 0).length === 3);
    const publish = async (text: string, i: number) => {
      await sim.sleep(lateMs + 50 * i);
      await worker.request(async () => (await client.createProducer(options)).send(text));
    };
    await Promise.all([creating, ...numberedTexts(9).map(publish)]);

    const received: string[] = [];
    void (await danube.subscribe({ topic, subscription: "billing" })).run(({ text }) => received.push(text()));
    await sim.sleep(5_000);
    expect(received.sort()).toEqual(numberedTexts(9));
    expect(worker.events.filter(({ type }) => type === "warning")).toEqual([]);
  },
);

scenario("a request needs one call for a partition that an earlier request has checked", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  const options = { topic, partitions: 3, subscriptions };
  await danube.createProducer(options);
  const worker = sim.startWorker();
  const client = worker.connect({ brokers: cluster.urls });
  const producer = await worker.request(() => client.createProducer(options));
  const send = producer?.send ?? expect.unreachable();
  await worker.request(() => send("first", { key: "k" }));
  const queries = () => cluster.calls("TopicLookup") + cluster.calls("Nack");
  const before = queries();
  await worker.request(() => send("order", { key: "k" }));
  expect(queries()).toBe(before);
});
