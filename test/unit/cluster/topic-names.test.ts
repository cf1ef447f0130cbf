import { describe, expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/testing/start.ts";
import { hasFeature } from "../../../src/testing/versions/features.ts";
import { generations, versionOf } from "../../../src/testing/versions/generations.ts";
import { rejection } from "../../support/outcomes.ts";

// These names require Danube 0.17 or later. test/contract/names.ts covers those versions.

const before = generations.filter((generation) => !hasFeature(versionOf(generation), "topicPaths"));

describe.each(before)("Danube %s", (generation) => {
  test.each(["/default/orders.v1", "/default/iot/temp"])("rejects the unsupported topic name %s", async (topic) => {
    await using broker = await startBroker({ generation });
    const danube = connect({ brokers: broker.urls });
    const plainTopic = "/default/t";
    const expectedError = { code: "INVALID_TOPIC", message: expect.stringContaining("require Danube 0.17") };
    const calls: Promise<unknown>[] = [
      danube.createProducer({ topic }),
      danube.createProducer({ topic, partitions: 2 }),
      danube.subscribe({ topic, subscription: "s", create: { dispatch: "non-reliable" } }),
      // The dead-letter topic is validated on subscribe, not when the first message fails.
      danube.subscribe({
        topic: plainTopic,
        subscription: "s",
        deadLetter: topic,
        create: { dispatch: "non-reliable" },
      }),
    ];
    for (const error of await Promise.all(calls.map((call) => rejection(call)))) {
      expect(error).toMatchObject(expectedError);
    }
    expect(await rejection(danube.schemas.ofTopic(topic))).toMatchObject({ code: "INVALID_TOPIC" });
    await danube.close();
  });
});

test("the admin API reports the Danube version required for topic names with dots", async () => {
  await using broker = await startBroker({ generation: "0.15" });
  const { topics, close } = connectAdmin(broker.adminUrl);
  const rejected = await rejection(topics.create("/default/orders.v1", { dispatch: "reliable" }));
  expect(rejected).toMatchObject({ code: "INVALID_TOPIC", message: expect.stringContaining("require Danube 0.17") });
  await close();
});
