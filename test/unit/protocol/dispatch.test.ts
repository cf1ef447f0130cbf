import { describe, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../src/testing/types.ts";
import { hasFeature } from "../../../src/testing/versions/features.ts";
import { generations, versionOf } from "../../../src/testing/versions/generations.ts";
import { rejection } from "../../support/outcomes.ts";

// Brokers reveal a topic's dispatch strategy only by rejecting a mismatch. Covers all versions that check it.

const reportingVersions = generations.filter((generation) => hasFeature(versionOf(generation), "dispatchCompared"));
const dispatches = ["reliable", "non-reliable"] as const;
const topic = "/default/t";

async function setUp(options: BrokerOptions) {
  const broker = await startBroker(options);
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

describe.each(reportingVersions)("dispatch strategy on Danube %s", (generation) => {
  test("defaults to the dispatch strategy of an existing topic", async () => {
    await using fixture = await setUp({ generation });
    const { broker, danube } = fixture;
    for (const dispatch of dispatches) {
      await broker.createTopic(`/default/${dispatch}`, { dispatch });
      expect(await danube.createProducer({ topic: `/default/${dispatch}` })).toMatchObject({ dispatch });
    }
    expect(await danube.createProducer({ topic })).toMatchObject({ dispatch: "non-reliable" });
    expect(broker.topics().find((info) => info.topic === topic)).toMatchObject({ dispatch: "non-reliable" });
  });

  test("rejects with DISPATCH_MISMATCH if the topic uses a different strategy", async () => {
    await using fixture = await setUp({ generation });
    for (const [dispatch, other] of [dispatches, dispatches.toReversed()] as const) {
      const name = `/default/${dispatch}`;
      await fixture.broker.createTopic(name, { dispatch });
      expect(await rejection(fixture.danube.createProducer({ topic: name, dispatch: other }))).toMatchObject({
        code: "DISPATCH_MISMATCH",
        message: expect.stringContaining(`dispatch mismatch for ${name}: requested ${other}, found ${dispatch}`),
      });
    }
  });
});

test.each([
  ["0.15", "non-reliable", 1],
  ["0.15", "reliable", 2],
  // Only a rejected request reveals that the topic is non-reliable.
  ["0.17", "non-reliable", 2],
  ["0.17", "reliable", 2],
] as const)(
  "on Danube %s, a producer for a %s topic needs one lookup and %i CreateProducer call(s)",
  async (generation, dispatch, times) => {
    await using fixture = await setUp({ generation });
    const { broker, danube } = fixture;
    for (const i of [0, 1, 2]) {
      await broker.createTopic(`/default/t${i}`, { dispatch });
    }
    for (const i of [0, 1, 2]) {
      await danube.createProducer({ topic: `/default/t${i}` });
      expect([broker.calls("TopicLookup"), broker.calls("CreateProducer")]).toEqual([i + 1, times * (i + 1)]);
    }
    // The version probe runs once per broker.
    expect(broker.calls("ExtendVisibility")).toBe(1);
  },
);
