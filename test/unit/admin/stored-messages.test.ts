import { describe, expect, test } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { createFixture, denied, failure, texts } from "../../support/fixture.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers" };
const create = { intent: "task_queue" } as const;

describe.each([1, 3])("%i brokers", { timeout: 30_000 }, (brokers) => {
  test("sends peek, timeRange and seek calls to the broker that owns the topic", async () => {
    const { admin, broker } = await createFixture({ brokers });
    await broker.createTopic(topic);
    await broker.createTopic(`${topic}-dlq`);
    if (brokers > 1) {
      await broker.moveTopic(topic, 2);
      await broker.moveTopic(`${topic}-dlq`, 1);
    }
    expect(await admin.topics.timeRange(topic)).toEqual([{ topic }]);
    for (const text of numberedTexts(250)) {
      await broker.publish(topic, text, { key: "k", attributes: { a: "b" } });
    }
    const peeked = await admin.topics.peek(topic, { from: 20, limit: 500 });
    expect(peeked.map(({ text }) => text())).toEqual(numberedTexts(230, 20));
    expect(peeked[0]).toMatchObject({ offset: 20, key: "k", attributes: { a: "b" }, producer: "test" });
    const last = { offset: 249, publishedAt: new Date(Number(broker.messages(topic)[249]?.publishTime)) };
    expect(await admin.topics.timeRange(topic)).toMatchObject([{ first: { offset: 0 }, last }]);
    expect(await admin.subscriptions.seek(topic, "workers", "next")).toEqual([{ topic, offset: 250 }]);
  });

  test("seek() moves the cursor of a subscription", async () => {
    const { admin, danube, broker } = await createFixture({ brokers });
    const first = await danube.subscribe({ ...workers, create: { ...create, partitions: 2 } });
    await Promise.all(["a", "b"].map((text) => broker.publish(topic, text)));
    await texts(first, 2);
    await first.close();
    expect(await admin.subscriptions.seek(topic, "workers", "beginning")).toHaveLength(2);
    expect((await texts(await danube.subscribe(workers), 2)).sort()).toEqual(["a", "b"]);
  });

  test.each(["producer", "subscription", "admin"] as const)(
    "applies the topic intent to every partition when two %s calls race to create the topic",
    async (creator) => {
      const { admin, danube, client } = await createFixture({ brokers });
      const creators = {
        producer: () => client().createProducer({ topic, partitions: 3, create }),
        subscription: () => client().subscribe({ ...workers, create: { ...create, partitions: 3 } }),
        admin: () => admin.topics.create(topic, { ...create, partitions: 3 }),
      }[creator];
      await Promise.all([creators(), creators()]);
      await danube.subscribe(workers);
      for (const name of [0, 1, 2].map((i) => `${topic}-part-${i}`)) {
        expect(await admin.subscriptions.failurePolicy(name, "workers")).toMatchObject({
          deadLetterTopic: `${name}-dlq`,
        });
      }
    },
  );
});

test("does not discard a replayed dead letter as a duplicate of the original message", async () => {
  const { admin, danube } = await createFixture();
  const deadLetterTopic = "/default/failed";
  const jobs = await danube.subscribe({ ...workers, create, deadLetter: deadLetterTopic });
  await (await danube.createProducer({ topic, deduplicate: true })).send("job");
  await jobs.run(() => Promise.reject(new Error("no")), { limit: 1, retries: 0 });
  await admin.subscriptions.replayDeadLetters(topic, "workers", { deadLetterTopic });
  expect(await texts(jobs, 1)).toEqual(["job"]);
});

test("requires the ManageTopic permission for a topic intent only if the topic does not exist", async () => {
  const { danube, broker } = await createFixture();
  broker.fault({ rpc: "CreateTopic", ...denied });
  const rejection = failure("PERMISSION_DENIED", /ManageTopic.*dispatch: "reliable"/);
  await expect(danube.createProducer({ topic, create })).rejects.toMatchObject(rejection);
  await expect(danube.subscribe({ ...workers, create })).rejects.toMatchObject(rejection);
  await expect(danube.createProducer({ topic, create, dispatch: "non-reliable" })).rejects.toThrow(TypeError);
  await broker.createTopic(topic, create);
  expect(await danube.createProducer({ topic, create })).toMatchObject({ dispatch: "reliable" });
});
