import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/testing/start.ts";
import { rejection } from "../../support/outcomes.ts";

// Brokers reveal a topic's dispatch strategy only by rejecting a mismatch.

const dispatches = ["reliable", "non-reliable"] as const;
const topic = "/default/t";

async function setUp() {
  const broker = await startBroker();
  const danube = connect({ brokers: broker.urls });
  return {
    broker,
    danube,
    async [Symbol.asyncDispose]() {
      await danube.close();
      await broker.close();
    },
  };
}

test("defaults to the dispatch strategy of an existing topic", async () => {
  await using fixture = await setUp();
  const { broker, danube } = fixture;
  for (const dispatch of dispatches) {
    await broker.createTopic(`/default/${dispatch}`, { dispatch });
    expect(await danube.createProducer({ topic: `/default/${dispatch}` })).toMatchObject({ dispatch });
  }
  expect(await danube.createProducer({ topic })).toMatchObject({ dispatch: "non-reliable" });
  expect(broker.topics().find((info) => info.topic === topic)).toMatchObject({ dispatch: "non-reliable" });
});

test("rejects with DISPATCH_MISMATCH if the topic uses a different strategy", async () => {
  await using fixture = await setUp();
  for (const [dispatch, other] of [dispatches, dispatches.toReversed()] as const) {
    const name = `/default/${dispatch}`;
    await fixture.broker.createTopic(name, { dispatch });
    expect(await rejection(fixture.danube.createProducer({ topic: name, dispatch: other }))).toMatchObject({
      code: "DISPATCH_MISMATCH",
      message: expect.stringContaining(`dispatch mismatch for ${name}: requested ${other}, found ${dispatch}`),
    });
  }
});

test.each(dispatches)("a producer for a %s topic needs one lookup and two CreateProducer calls", async (dispatch) => {
  await using fixture = await setUp();
  const { broker, danube } = fixture;
  for (const i of [0, 1, 2]) {
    await broker.createTopic(`/default/t${i}`, { dispatch });
  }
  for (const i of [0, 1, 2]) {
    await danube.createProducer({ topic: `/default/t${i}` });
    expect([broker.calls("TopicLookup"), broker.calls("CreateProducer")]).toEqual([i + 1, 2 * (i + 1)]);
  }
});
