import { expect } from "vitest";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers" };
const create = { intent: "task_queue" } as const;

scenario.each([1, 3])("reads and replays broker-generated dead letters on %i broker(s)", async (sim, brokers) => {
  const { admin, danube, cluster } = await setUp(sim, { brokers, redeliveryMs: 50 });
  const unread = await danube.subscribe({ ...workers, create });
  const replay = (from?: number) => admin.subscriptions.replayDeadLetters(topic, "workers", { from });
  expect(await replay()).toEqual([{ topic, replayed: 0, missed: 0, next: 0 }]);
  await cluster.publish(topic, "job");
  await sim.eventually(async () => expect(await admin.topics.peek(`${topic}-dlq`)).toHaveLength(1));
  await unread.close();
  const letters = await danube.subscribe({ topic: `${topic}-dlq`, subscription: "look", from: "beginning" });
  expect((await letters.messages().next()).value.deadLetter).toMatchObject({ ...workers, offset: 0 });
  expect(await replay()).toEqual([{ topic, replayed: 1, missed: 0, next: 1 }]);
  expect(await replay(1)).toEqual([{ topic, replayed: 0, missed: 0, next: 1 }]);
  expect(await texts(await danube.subscribe(workers), 1)).toEqual(["job"]);
});
