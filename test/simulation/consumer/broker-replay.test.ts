import { createClient } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { Message, SendOptions } from "../../../src/entries/main.ts";
import { take } from "../../support/collect.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers" };

async function start(sim: Simulation, letters = `${topic}-dlq`, names = ["workers"]) {
  const fixture = await setUp(sim, { faults: ["replay-drops-key-and-schema"] });
  const { admin, app, cluster, danube } = fixture;
  await cluster.createTopic(topic, { intent: "task_queue" });
  const policy = {
    ackTimeoutMs: 1_000,
    maxRedeliveryCount: 0,
    poisonPolicy: "dead-letter",
    deadLetterTopic: letters,
  } as const;
  for (const name of names) {
    await admin.subscriptions.setFailurePolicy(topic, name, policy);
  }
  const { send } = await danube.createProducer({ topic, subscriptions: names.map((name) => ({ name })) });
  const over = connectGrpc(sim, cluster.urls[0]);
  const official = createClient(TopicAdmin, sim.spawn().modules.createTransport(cluster.urls[0] as string));
  return {
    ...fixture,
    send,
    letters,
    /** Lets the pending jobs of a subscription time out. */
    async timeOut(subscription = "workers") {
      const consumer = await subscriber({ topic, over, subscription, type: Type.Shared });
      consumer.receive();
      await sim.sleep(5_000);
      await consumer.close();
    },
    async read(subscription = "workers") {
      await using jobs = await danube.subscribe({ topic, subscription });
      const messages: Message[] = [];
      await jobs.run((message) => void messages.push(message), { forMs: 2_000 });
      return messages;
    },
    replays: {
      official: (startOffset = 0n) => official.replayDlq({ ...workers, startOffset }),
      client: () => app.modules.replayDeadLetters(danube, letters),
      admin: () => admin.subscriptions.replayDeadLetters(topic, "workers"),
    },
  };
}

describe.each<[string, SendOptions]>([
  ["a generated ID", {}],
  ["a deduplicationId", { deduplicationId: "job 17" }],
])("a message with %s", (_, options) => {
  scenario.each(["official", "client", "admin"] as const)(
    "keeps it in the %s replay of a broker's dead letter",
    async (sim, replay) => {
      const { send, timeOut, read, replays } = await start(sim);
      const { id } = await send("job", { ...options, key: "k" });
      await timeOut();
      await replays[replay]();
      expect(await read()).toMatchObject([{ id, key: replay === "official" ? undefined : "k" }]);
    },
  );

  scenario("keeps it through the client's and the broker's dead letters in turn", async (sim) => {
    const { danube, send, timeOut, read, replays } = await start(sim);
    const { id } = await send("job", options);
    const jobs = await danube.subscribe(workers);
    await jobs.run(() => Promise.reject(new Error("failed")), { limit: 1, retries: 0 });
    await replays.official();
    const ids: string[] = [];
    await jobs.run((message) => Promise.reject(ids.push(message.id)), { limit: 1, retries: 0 });
    await jobs.close();
    await replays.official(1n);
    await timeOut();
    await replays.official(2n);
    // A repeated replay is no duplicate.
    await replays.official(2n);
    expect([...ids, ...(await read()).map((message) => message.id)]).toEqual([id, id, id]);
  });
});

scenario(
  "a message that forwards the attributes of a replay has its own ID, also after its own replay",
  async (sim) => {
    const { danube, send, timeOut, read, replays } = await start(sim);
    await send("job");
    await using jobs = await danube.subscribe(workers);
    await jobs.run(() => Promise.reject(new Error("failed")), { limit: 1, retries: 0 });
    await jobs.close();
    await replays.official();
    const { attributes } = (await read())[0] as Message;
    const first = await send("next", { attributes });
    expect(await read()).toMatchObject([{ id: first.id }]);
    const second = await send("next", { attributes });
    await timeOut();
    await replays.official(1n);
    expect(await read()).toMatchObject([{ id: second.id }]);
  },
);

scenario.each(["client", "admin"] as const)(
  "the %s replay keeps apart messages to which another client has copied one ID",
  async (sim, replay) => {
    const { cluster, timeOut, read, replays } = await start(sim);
    for (const text of ["a", "b"]) {
      await cluster.publish(topic, text, { attributes: { "x-deduplication-id": "0123456789abcdef-7-1000" } });
    }
    await timeOut();
    await replays[replay]();
    expect((await read()).map(({ text }) => text())).toEqual(["a", "b"]);
  },
);

scenario("a reader of a broker's dead letter sees the original ID", async (sim) => {
  const { danube, send, timeOut, letters } = await start(sim);
  const { id } = await send("job");
  await timeOut();
  const [letter] = await take(await danube.subscribe({ topic: letters, subscription: "log", from: "beginning" }), 1);
  expect([letter?.deadLetter?.id, letter?.id === id]).toEqual([id, false]);
});

scenario("the client's first dead letter leaves the broker's earlier ones to the replay", async (sim) => {
  const { danube, send, timeOut, replays } = await start(sim, "/default/failed");
  await send("timed out");
  await timeOut();
  await send("failed");
  await (await danube.subscribe(workers)).run(() => Promise.reject(new Error("failed")), { limit: 1, retries: 0 });
  expect(await replays.client()).toMatchObject({ replayed: 2 });
});

scenario("a shared dead-letter topic returns each job to the subscription that failed", async (sim) => {
  const { send, timeOut, read, replays } = await start(sim, "/default/failed", ["workers", "audit"]);
  await send("a");
  await timeOut();
  await read("audit");
  await send("b");
  await timeOut("audit");
  await read();
  expect(await replays.client()).toMatchObject({ replayed: 2 });
  expect([await read(), await read("audit")].map((all) => all.map(({ text }) => text()))).toEqual([["a"], ["b"]]);
});

scenario("a replay to all subscriptions sends a job without an ID once", async (sim) => {
  const { app, cluster, danube, letters, timeOut } = await start(sim, undefined, ["workers", "audit"]);
  await cluster.publish(topic, "job");
  await timeOut();
  await timeOut("audit");
  const result = await app.modules.replayDeadLetters(danube, letters, { allSubscriptions: true });
  expect(result).toMatchObject({ replayed: 1 });
});

scenario("without the admin API, the replay knows an intent's topic by its name, and omits the key", async (sim) => {
  const { cluster, send, timeOut, read, replays } = await start(sim);
  const { id } = await send("job", { key: "k" });
  await timeOut();
  for (const rpc of ["PeekMessages", "GetTopicTimeRange", "ListSubscriptions"] as const) {
    cluster.fault({ rpc, ...denied });
  }
  await replays.client();
  expect(await read()).toMatchObject([{ id, key: undefined }]);
});
