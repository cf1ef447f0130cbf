import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { DispatchStrategy, TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { connection, subscriber } from "./consumers/fixture.ts";
import { failure } from "./generations.ts";

// test/simulation/broker/intents.test.ts covers the failure policies of the intents.

const topic = "/default/jobs";

test("applies the topic intent passed to the admin API", async () => {
  await using broker = await startBroker({ generation: "0.17" });
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  await admin.createTopic({ name: "/default/live", intent: "realtime" });
  await admin.createTopic({ name: "/default/kept", intent: "Firehose", dispatchStrategy: DispatchStrategy.Reliable });
  await admin.createPartitionedTopic({ baseName: "/default/jobs", partitions: 2, intent: "work-queue" });
  await admin.createTopic({ name: "/default/plain", intent: " " });
  expect(broker.topics().map(({ topic, dispatch }) => [topic, dispatch])).toEqual([
    ["/default/live", "non-reliable"],
    ["/default/kept", "reliable"],
    ["/default/jobs-part-0", "reliable"],
    ["/default/jobs-part-1", "reliable"],
    ["/default/plain", "non-reliable"],
  ]);
  await subscriber({ topic: "/default/jobs-part-1", over: connection(broker.urls[0]) });
  await using policies = connectAdmin(broker.adminUrl);
  expect(await policies.subscriptions.failurePolicy("/default/jobs-part-1", "s")).toEqual({
    maxRedeliveryCount: 5,
    ackTimeoutMs: 30_000,
    baseRedeliveryDelayMs: 1_000,
    maxRedeliveryDelayMs: 60_000,
    backoffStrategy: "exponential",
    poisonPolicy: "dead-letter",
    deadLetterTopic: "/default/jobs-part-1-dlq",
  });
  expect(await failure(admin.createTopic({ name: "/default/x", intent: "fast" }))).toEqual([
    Code.InvalidArgument,
    "invalid stream intent: unknown stream intent 'fast' (expected: realtime, event_stream, task_queue, audit_log)",
  ]);
  expect(await failure(admin.createPartitionedTopic({ baseName: "/default/jobs", partitions: 3 }))).toEqual([
    Code.NotFound,
    expect.stringMatching(/^Unable to create the topic \/default\/jobs-part-0 due to .*already exists/),
  ]);
});

test("does not support topic intents before Danube 0.17", async () => {
  await using broker = await startBroker({ generation: "0.15" });
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  await admin.createTopic({ name: topic, intent: "task_queue" });
  expect(broker.topics()).toMatchObject([{ topic, dispatch: "non-reliable" }]);
  await expect(broker.createTopic("/default/a", { intent: "task_queue" })).rejects.toThrow(
    /"intent" requires Danube 0\.17 or later/,
  );
  await using newer = await startBroker({ generation: "0.17" });
  const both = newer.createTopic("/default/a", { intent: "task_queue", dispatch: "reliable" });
  await expect(both).rejects.toThrow(/specify only one/);
  await expect(newer.createTopic("/default/a", { intent: "fast" as "realtime" })).rejects.toThrow(/must be one of/);
});
