import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const letters = `${topic}-dlq`;
const workers = { topic, subscription: "workers" };
const fail = () => Promise.reject(new Error("cannot do this job"));

async function start(sim: Simulation, settings: NewTopicOptions = { intent: "task_queue" }, broker?: BrokerOptions) {
  const fixture = await setUp(sim, broker);
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic, settings);
  const exists = (name: string) => cluster.topics().some((info) => info.topic === name);
  return {
    ...fixture,
    exists,
    textsIn: (name: string) => (exists(name) ? cluster.messages(name).map(({ text }) => text) : []),
    hidePolicy: () => cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied }),
    /** Lets one job fail, and returns the subscription's status with the code that `run` has rejected with. */
    async failOne(options: Partial<SubscribeOptions> = {}) {
      await using jobs = await danube.subscribe({ ...workers, ...options });
      await cluster.publish(topic, "bad");
      const code = await jobs.run(fail, { limit: 1, retries: 0 }).then(
        () => undefined,
        ({ code }) => code,
      );
      return { ...jobs.status(), code };
    },
  };
}

describe.each([1, 3])("on %i broker(s)", (brokers) => {
  scenario.each(["shared", "exclusive", "key-shared"] as const)(
    "failed jobs of a %s subscription go to the dead-letter topic of their partition",
    async (sim, type) => {
      const settings = { intent: "event_stream", partitions: 2 } as const;
      const { danube, cluster, app } = await start(sim, settings, { brokers, faults: "0.23" });
      const jobs = await danube.subscribe({ ...workers, type });
      const { send } = await danube.createProducer({ topic, route: ({ key }) => Number(key) % 2 });
      for (const [i, text] of numberedTexts(24).entries()) {
        await send(text, { key: `${i}` });
      }
      expect(await jobs.run(fail, { limit: 24 })).toMatchObject({ failed: 24 });
      for (const partition of [0, 1]) {
        const keys = cluster.messages(`${topic}-part-${partition}-dlq`).map(({ key }) => Number(key) % 2);
        expect(keys).toEqual(Array(12).fill(partition));
      }
      expect(jobs.status()).toMatchObject({ deadLettered: 24, setAside: 0 });
      expect(app.warnings().filter(({ code }) => code !== "DEAD_LETTERED")).toEqual([]);
    },
  );
});

scenario.each([true, false])("a definition reveals the topic without ManageTopic (create: %s)", async (sim, create) => {
  const { app, hidePolicy, failOne, textsIn } = await start(sim);
  hidePolicy();
  const subscriptions = [{ name: "workers" as const }];
  const { consumers } = app.modules.defineTopic({ topic, intent: "task_queue", subscriptions, create });
  expect(await failOne(consumers.workers)).toMatchObject({ deadLettered: 1 });
  expect(textsIn(letters)).toEqual(["bad"]);
});

scenario("without ManageTopic and an intent, a failed job ends run()", async (sim) => {
  const { hidePolicy, failOne, exists } = await start(sim);
  hidePolicy();
  expect([(await failOne()).code, exists(letters)]).toEqual(["HANDLER_FAILED", false]);
});

scenario.each([
  [{ poisonPolicy: "block" }],
  [{ poisonPolicy: "drop" }],
  [{ poisonPolicy: "dead-letter", deadLetterTopic: topic }],
  [{ poisonPolicy: "dead-letter", deadLetterTopic: "/default/other-part-3" }],
] as const)("an operator's policy %j overrides the intent, and the job ends run()", async (sim, policy) => {
  const { admin, cluster, failOne } = await start(sim);
  await admin.subscriptions.setFailurePolicy(topic, "workers", policy);
  expect(await failOne({ intent: "task_queue" })).toMatchObject({ deadLettered: 0, code: "HANDLER_FAILED" });
  expect([cluster.topics().length, cluster.messages(topic).length]).toEqual([1, 1]);
});

scenario("deadLetter overrides the policy", async (sim) => {
  const { failOne, textsIn } = await start(sim);
  await failOne({ deadLetter: "/default/failed" });
  expect([textsIn("/default/failed"), textsIn(letters)]).toEqual([["bad"], []]);
});

scenario("a temporary subscription writes no dead letter", async (sim) => {
  const { failOne, exists } = await start(sim);
  expect([(await failOne({ temporary: true })).code, exists(letters)]).toEqual(["HANDLER_FAILED", false]);
});

scenario("the next run() follows a policy that gains a dead-letter topic", async (sim) => {
  const { admin, cluster, danube, textsIn } = await start(sim, { dispatch: "reliable" });
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "bad");
  await expect(jobs.run(fail, { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  await sim.sleep(25_000);
  const policy = { poisonPolicy: "dead-letter", deadLetterTopic: "/default/failed" } as const;
  await admin.subscriptions.setFailurePolicy(topic, "workers", policy);
  await jobs.run(fail, { retries: 0, limit: 1 });
  expect(textsIn("/default/failed")).toEqual(["bad"]);
});

scenario("a job blocks the next one while the consumer may not publish, and moves once it may", async (sim) => {
  const { app, cluster, danube, textsIn } = await start(sim);
  const jobs = await danube.subscribe(workers);
  const allow = cluster.fault({ rpc: "CreateProducer", ...denied });
  await cluster.publish(topic, "bad");
  await cluster.publish(topic, "good");
  const running = jobs.run(({ text }) => (text() === "bad" ? fail() : undefined), { forMs: 100_000 });
  await sim.sleep(5_000);
  expect([jobs.status().handled, app.warnings().map(({ code }) => code)]).toEqual([0, ["DEAD_LETTER_FAILED"]]);
  allow();
  expect(await running).toMatchObject({ handled: 1, failed: 1 });
  expect(textsIn(letters)).toEqual(["bad"]);
});

scenario("a failed request is discarded if the consumer may not publish its dead letter", async (sim) => {
  const { cluster, danube } = await start(sim);
  const jobs = await danube.subscribe(workers);
  cluster.fault({ rpc: "CreateProducer", ...denied });
  const attributes = { "x-danube-reply-to": "/default/replies", "x-danube-correlation-id": "1" };
  await cluster.publish(topic, "bad", { attributes });
  await jobs.run(fail, { limit: 1, retries: 0 });
  await cluster.acknowledged(topic, "workers", 1_000);
});

scenario("a consumer without Consume on the dead-letter topic publishes there, and a replay finds it", async (sim) => {
  const { app, cluster, danube } = await start(sim);
  const jobs = await danube.subscribe(workers);
  const allow = [cluster.fault({ rpc: "Nack", ...denied }), cluster.fault({ rpc: "Subscribe", ...denied })];
  await cluster.publish(topic, "bad");
  await jobs.run(fail, { limit: 1, retries: 0 });
  allow.forEach((stop) => void stop());
  expect(await app.modules.replayDeadLetters(danube, letters)).toMatchObject({ replayed: 1 });
});

scenario("a loop dead-letters after four nacks, but never a job that it postpones", async (sim) => {
  const { cluster, danube, textsIn } = await start(sim);
  const jobs = await danube.subscribe(workers);
  await cluster.publish(topic, "bad");
  await cluster.publish(topic, "later");
  const attempts: Record<string, number> = {};
  for await (const { text, attempt, nack } of jobs.messages({ forMs: 20_000 })) {
    attempts[text()] = attempt;
    if (text() === "bad" || attempt === 9) {
      nack();
    } else if (attempt < 9) {
      nack({ delayMs: 100 });
    }
  }
  await sim.sleep(1_000);
  expect([attempts["bad"], textsIn(letters)]).toEqual([4, ["bad"]]);
  expect(attempts["later"]).toBeGreaterThanOrEqual(9);
});
