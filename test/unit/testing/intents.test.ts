import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { DispatchStrategy, TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { connection, failure, subscriber } from "./consumers/fixture.ts";

// test/simulation/broker/intents.test.ts covers the failure policies of the intents.

const _topic = "/default/jobs";

test("applies the topic intent passed to the admin API", async () => {
  await using broker = await startBroker();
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
  expect(await failure(admin.createTopic({ name: "/default/x", intent: "fast" }))).toBe(
    "InvalidArgument: invalid stream intent: unknown stream intent 'fast' (expected: realtime, event_stream, task_queue, audit_log)",
  );
  expect(await failure(admin.createPartitionedTopic({ baseName: "/default/jobs", partitions: 3 }))).toMatch(
    /^NotFound: Unable to create the topic \/default\/jobs-part-0 due to .*already exists/,
  );
});

test("createTopic() rejects an unknown intent, or one beside a dispatch", async () => {
  await using broker = await startBroker();
  const both = broker.createTopic("/default/a", { intent: "task_queue", dispatch: "reliable" });
  await expect(both).rejects.toThrow(/specify only one/);
  await expect(broker.createTopic("/default/a", { intent: "fast" as "realtime" })).rejects.toThrow(/must be one of/);
});
