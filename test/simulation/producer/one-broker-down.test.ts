import { lastValueFrom } from "rxjs";
import { describe, expect } from "vitest";
import type { Danube, DanubeError, ProducerOptions } from "../../../src/entries/main.ts";
import { denied, failoverMs, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// A failed partition delays only its own messages, and resumes by itself.

const topic = "/default/orders";
const partitionName = (index: number) => `${topic}-part-${index}`;
/** A key is the index of its partition. */
const options: ProducerOptions = { topic, create: false, route: ({ key }) => Number(key), sendTimeoutMs: 3_000 };
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => "ok",
    (error: DanubeError) => error.code,
  );

/** Puts partition `i` on broker `i % 3`. */
async function start(sim: Simulation, partitions = 3) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs });
  await fixture.cluster.createTopic(topic, { partitions });
  for (let i = 0; i < partitions; i++) {
    await fixture.cluster.moveTopic(partitionName(i), i % 3);
  }
  await sim.sleep(2_000);
  return fixture;
}

/** Returns a function that sends to each partition, from one request of a Worker each. */
function startIsolate(sim: Simulation, urls: string[], api: string, partitions?: number, rttMs = 20) {
  const worker = sim.startWorker({ rttMs });
  const client = worker.connect({ brokers: urls });
  const lazy = worker.modules.lazyProducer(client, { ...options, partitions });
  const send = async (key: string, timeoutMs?: number) =>
    (api === "lazyProducer" ? lazy : await client.createProducer({ ...options, partitions })).send("order", {
      key,
      timeoutMs,
    });
  return (timeoutMs?: number, keys = ["0", "1", "2"]) =>
    Promise.all(keys.map((key) => outcomeOf(worker.request(() => send(key, timeoutMs)))));
}

/** Sends a message to each partition. */
const sendToAll = (send: (payload: string, options: { key: string }) => Promise<unknown>) =>
  Promise.all(["0", "1", "2"].map((key) => outcomeOf(send("order", { key }))));

describe("while one broker is down", () => {
  scenario.each([
    ["lazyProducer", 3, "warm"],
    ["lazyProducer", 3, "new"],
    ["lazyProducer", undefined, "warm"],
    ["createProducer", undefined, "new"],
  ])("a Worker's %s with %s partitions publishes to the others from a %s isolate", async (sim, api, count, age) => {
    const { cluster } = await start(sim);
    const publish = startIsolate(sim, cluster.urls, api, count);
    if (age === "warm") {
      expect(await publish()).toEqual(["ok", "ok", "ok"]);
      // Without `partitions`, the cached producer expires during the outage.
      await sim.sleep(55_000);
    }
    await cluster.kill(1);
    for (let i = 0; i < 4; i++) {
      expect(await publish()).toEqual(["ok", "TIMEOUT", "ok"]);
    }
    await sim.sleep(failoverMs);
    expect(await publish()).toEqual(["ok", "ok", "ok"]);
  });

  scenario.each([
    [0, 3],
    [1, undefined],
    [2, 3],
    [0, undefined],
  ])("a function starts while broker %i is down, with %s partitions", async (sim, broker, partitions) => {
    const { cluster, app, danube } = await start(sim);
    await cluster.kill(broker);
    const { send } = app.modules.lazyProducer(danube, { ...options, partitions });
    const waiting = send("waiting", { key: String(broker), timeoutMs: 60_000 });
    expect(await sendToAll(send)).toEqual([0, 1, 2].map((i) => (i === broker ? "TIMEOUT" : "ok")));
    await waiting;
    expect(await sendToAll(send)).toEqual(["ok", "ok", "ok"]);
    expect(cluster.messages(partitionName(broker)).map(({ text }) => text)).toEqual(["waiting", "order"]);
    expect(cluster.messages(partitionName((broker + 1) % 3))).toHaveLength(2);
  });
});

scenario.slow("a function starts while a broker hangs", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  cluster.suspend(1);
  const { send, ready } = app.modules.lazyProducer(danube, { ...options, sendTimeoutMs: 12_000 });
  await ready();
  expect(await sendToAll(send)).toEqual(["ok", "TIMEOUT", "ok"]);
  await sim.sleep(failoverMs);
  expect(await sendToAll(send)).toEqual(["ok", "ok", "ok"]);
});

scenario.slow.each([1, 2])("a function starts while broker %i is down, beside similar names", async (sim, broker) => {
  const { cluster, app, danube } = await start(sim, 12);
  await cluster.moveTopic(partitionName(10), 0);
  await cluster.kill(broker);
  const { send, ready } = app.modules.lazyProducer(danube, { ...options, sendTimeoutMs: 8_000 });
  await ready();
  expect(await sendToAll(send)).toEqual([0, 1, 2].map((i) => (i === broker ? "TIMEOUT" : "ok")));
});

scenario.slow("a Worker's producer reports the dispatch although its first partition is down", async (sim) => {
  const { cluster } = await start(sim);
  await cluster.kill(0);
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls });
  expect(await worker.request(() => danube.createProducer(options))).toMatchObject({ dispatch: "reliable" });
});

scenario.slow("a function that may create its topic needs every partition, and the right count", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  const sendWith = (partitions: number) =>
    outcomeOf(app.modules.lazyProducer(danube, { ...options, create: undefined, partitions }).send("a", { key: "0" }));
  expect(await sendWith(2)).toBe("TOPIC_CONFLICT");
  await cluster.kill(1);
  expect(await sendWith(3)).toBe("TIMEOUT");
});

scenario.slow("a function whose owners are all down starts when the first one returns", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { brokers: 5, failoverMs });
  await cluster.createTopic(topic, { partitions: 2 });
  for (const i of [0, 1]) {
    await cluster.moveTopic(partitionName(i), 3 + i);
  }
  await sim.sleep(2_000);
  await Promise.all([cluster.kill(3), cluster.kill(4)]);
  const sent = outcomeOf(app.modules.lazyProducer(danube, options).send("order", { key: "0", timeoutMs: 20_000 }));
  await sim.sleep(2_000);
  await cluster.restart(3);
  expect(await sent).toBe("ok");
});

scenario.slow("a Worker keeps its producer through an outage, although the topic was once missing", async (sim) => {
  const { cluster, admin } = await start(sim);
  const worker = sim.startWorker();
  const { send } = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), {
    ...options,
    partitions: 3,
  });
  await worker.request(async () => {
    await sendToAll(send);
    await admin.topics.delete(topic);
    expect(await sendToAll(send)).toEqual(Array(3).fill("TOPIC_NOT_FOUND"));
    await cluster.createTopic(topic, { partitions: 3 });
    expect(await sendToAll(send)).toEqual(["ok", "ok", "ok"]);
  });
  const lost = ownerOf(cluster, partitionName(1));
  await cluster.kill(lost);
  expect(await worker.request(() => outcomeOf(send("order", { key: "1" })))).toBe("TIMEOUT");
  const registrations = cluster.calls("CreateProducer");
  expect(await worker.request(() => outcomeOf(send("order", { key: "0" })))).toBe("ok");
  expect(cluster.calls("CreateProducer")).toBe(registrations);
});

scenario("a function that starts during a move is ready once it has ended", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic, { dispatch: "non-reliable", partitions: 3 });
  const moved = cluster.unloadTopic(partitionName(1));
  const { send, ready } = app.modules.lazyProducer(danube, options);
  await Promise.all([ready(), moved]);
  expect(await outcomeOf(send("order", { key: "1", timeoutMs: 800 }))).toBe("ok");
});

scenario.slow("a function waits if the broker of its only partition is down", async (sim) => {
  const { cluster, app, danube } = await start(sim, 1);
  await cluster.kill(0);
  await app.modules.lazyProducer(danube, options).send("order", { key: "0", timeoutMs: 60_000 });
  expect(cluster.messages(partitionName(0))).toHaveLength(1);
});

scenario.slow("a postponed partition holds its first message until the consumers are back", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  // With the list, the producer would not have to wait for consumers.
  cluster.fault({ rpc: "ListSubscriptions", ...denied });
  await cluster.kill(1);
  await app.modules.lazyProducer(danube, options).send("order", { key: "1", timeoutMs: 60_000 });
  const found = app.events.findLast((event) => event.type === "owner-found" && event.topic === partitionName(1));
  expect(sim.now() - (found?.at as number)).toBeCloseTo(3_000, -2);
});

scenario.slow("a postponed partition is not recovering while no message needs it", async (sim) => {
  const { cluster, app, danube } = await start(sim);
  await cluster.kill(1);
  await app.modules.lazyProducer(danube, options).send("order", { key: "0" });
  expect(danube.status().producers).toMatchObject([{ recovering: [] }]);
});

scenario.slow("a Durable Object's send does not wait for the backoff of an earlier one", async (sim) => {
  const { cluster } = await start(sim);
  const worker = sim.startWorker();
  const { send } = worker.modules.lazyProducer(
    worker.connect({ brokers: cluster.urls, backoff: () => 2_500 }),
    options,
  );
  await worker.request(async () => {
    await send("before", { key: "1" });
    const endFaults = (["SendMessage", "TopicLookup"] as const).map((rpc) =>
      cluster.fault({ rpc, code: 14, message: "unavailable", times: 100 }),
    );
    expect(await outcomeOf(send("during", { key: "1" }))).toBe("TIMEOUT");
    endFaults.forEach((end) => void end());
    await new Promise((resolve) => worker.timeoutSignal(50).addEventListener("abort", resolve));
    expect(await outcomeOf(send("after", { key: "1", timeoutMs: 500 }))).toBe("ok");
  });
});

scenario.slow("a partial start is not stored in an external cache", async (sim) => {
  const { cluster, app } = await start(sim);
  const store = new Map<string, string>();
  const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
  await cluster.kill(0);
  await app.modules.lazyProducer(app.connect({ cache }), options).send("order", { key: "1" });
  expect(store.size).toBe(0);
});

scenario.slow.each<[string, (danube: Danube) => Promise<unknown>]>([
  ["createProducer", (danube) => danube.createProducer(options)],
  ["createRequester", (danube) => danube.createRequester({ topic })],
])("%s needs every partition", async (sim, _, create) => {
  const { cluster, app } = await start(sim);
  await cluster.kill(1);
  expect(await outcomeOf(create(app.connect({ createTimeoutMs: 5_000 })))).toBe("TIMEOUT");
});

scenario.slow("a lazy producer needs a partition whose unreachable owner is not listed", async (sim) => {
  const { cluster, app } = await start(sim);
  await cluster.kill(1);
  const { send } = app.modules.lazyProducer(app.connect({ brokers: cluster.urls.slice(0, 1) }), options);
  expect(await outcomeOf(send("order", { key: "0" }))).toBe("TIMEOUT");
});

scenario.slow("a Worker follows a move although its timeout is too short for a registration", async (sim) => {
  const { cluster } = await start(sim);
  const publish = startIsolate(sim, cluster.urls, "lazyProducer", 3, 400);
  await publish(20_000);
  await cluster.moveTopic(partitionName(1), 2);
  for (let i = 0; i < 3; i++) {
    await publish(1_500);
    await sim.sleep(3_000);
  }
  expect(await publish(1_500)).toEqual(["ok", "ok", "ok"]);
});

describe("a Worker whose timeout is too short for a registration", () => {
  async function startDistant(sim: Simulation, api = "createProducer") {
    const { cluster } = await start(sim, 6);
    const publish = startIsolate(sim, cluster.urls, api, 6, 150);
    await publish(20_000);
    async function publishEach(keys: string[]): Promise<string[]> {
      const outcomes = [];
      for (const key of keys) {
        outcomes.push(...(await publish(600, [key])));
        await sim.sleep(2_000);
      }
      return outcomes;
    }
    return { cluster, publishEach };
  }

  scenario.slow.each([
    ["createProducer", "ok"],
    ["lazyProducer", "TIMEOUT"],
  ])("follows the moves of all partitions with one setup of its %s", async (sim, api, duringSetup) => {
    const { cluster, publishEach } = await startDistant(sim, api);
    for (let i = 0; i < 6; i++) {
      await cluster.moveTopic(partitionName(i), (i + 1) % 3);
    }
    expect(await publishEach([..."012345"])).toEqual(["TIMEOUT", duringSetup, "ok", "ok", "ok", "ok"]);
  });

  scenario.slow("follows the partitions of a broker that has since stopped with one setup", async (sim) => {
    const { cluster, publishEach } = await startDistant(sim);
    await cluster.moveTopic(partitionName(1), 0);
    await cluster.moveTopic(partitionName(4), 2);
    await cluster.kill(1);
    expect(await publishEach([..."141"])).toEqual(["TIMEOUT", "ok", "ok"]);
  });

  scenario.slow("repeats no setup for a move while another partition is unavailable", async (sim) => {
    const { cluster, publishEach } = await startDistant(sim, "lazyProducer");
    await cluster.moveTopic(partitionName(0), 2);
    await cluster.kill(1);
    expect(await publishEach([..."1020"])).toEqual(["TIMEOUT", "TIMEOUT", "ok", "ok"]);
  });

  scenario.slow("repeats no setup for a move that does not finish", async (sim) => {
    const { cluster, publishEach } = await startDistant(sim, "lazyProducer");
    await cluster.moveTopic(partitionName(0), 2);
    cluster.fault({ rpc: "CreateProducer", code: 14, message: "served by another broker", times: 1_000 });
    expect(await publishEach([..."0102"])).toEqual(["TIMEOUT", "ok", "TIMEOUT", "ok"]);
  });
});

scenario.slow("a Worker notices that its topic was recreated with fewer partitions", async (sim) => {
  const { cluster, admin } = await start(sim);
  const worker = sim.startWorker();
  const lazy = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), { topic, create: false });
  const publish = () => outcomeOf(worker.request(() => lazy.send("order")));
  await publish();
  await admin.topics.delete(topic);
  await cluster.createTopic(topic, { partitions: 2 });
  await sim.sleep(2_000);
  const outcomes = [];
  for (let i = 0; i < 12; i++) {
    outcomes.push(await publish());
  }
  expect(outcomes.filter((outcome) => outcome !== "ok")).toEqual(["TOPIC_NOT_FOUND"]);
});

scenario.slow("a running requester reaches the other partitions", async (sim) => {
  const { cluster, danube } = await start(sim);
  await cluster.createTopic("/default/_replies");
  await cluster.moveTopic("/default/_replies", 0);
  const service = await sim.spawn().connect().subscribe({ topic, subscription: "service" });
  void service.run(({ reply }) => reply("done"));
  const { request } = await danube.createRequester({ topic });
  const requestAll = () => Promise.all([0, 1, 2].map(() => outcomeOf(request("order", { timeoutMs: 3_000 }))));
  await cluster.kill(1);
  expect((await requestAll()).sort()).toEqual(["TIMEOUT", "ok", "ok"]);
  await sim.sleep(failoverMs + 5_000);
  expect(await requestAll()).toEqual(["ok", "ok", "ok"]);
});

scenario.slow("a running NestJS client emits to the other partitions", async (sim) => {
  const { cluster, app } = await start(sim);
  const { DanubeClient } = await app.modules.importNest();
  const client = new DanubeClient({ brokers: cluster.urls, onEvent() {}, sendTimeoutMs: 3_000 });
  const emitAll = () => Promise.all([0, 1, 2].map(() => outcomeOf(lastValueFrom(client.emit(topic, "order")))));
  await emitAll();
  await cluster.kill(1);
  expect((await emitAll()).sort()).toEqual(["TIMEOUT", "ok", "ok"]);
  await sim.sleep(failoverMs);
  expect(await emitAll()).toEqual(["ok", "ok", "ok"]);
});

scenario.slow("a running consumer dead-letters to the other partitions", async (sim) => {
  const { cluster, danube } = await start(sim);
  const source = "/default/jobs";
  await cluster.createTopic(source);
  await cluster.moveTopic(source, 0);
  const jobs = await danube.subscribe({ topic: source, subscription: "worker", deadLetter: topic });
  void jobs.run(() => Promise.reject(new Error("bad job")), { retries: 0, concurrency: 3, order: "none" });
  const letters = () => [0, 1, 2].map((i) => cluster.messages(partitionName(i)).length);
  const failThreeJobs = async () => {
    for (let i = 0; i < 3; i++) {
      await cluster.publish(source, "job");
    }
    await sim.sleep(2_000);
  };
  await failThreeJobs();
  await sim.eventually(() => expect(letters()).toEqual([1, 1, 1]));
  await cluster.kill(ownerOf(cluster, partitionName(1)));
  await failThreeJobs();
  expect(letters()).toEqual([2, 1, 2]);
  await sim.sleep(failoverMs + 5_000);
  expect(letters()).toEqual([2, 2, 2]);
});
