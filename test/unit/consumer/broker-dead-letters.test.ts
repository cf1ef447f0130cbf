import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";

// Danube writes the dead letters of each partition to a separate topic.

test.concurrent.each([3, 1])(
  "reads, describes and deletes per-partition dead-letter topics (brokers: %i)",
  { tags: "sampled", timeout: 60_000 },
  async (brokers) => {
    await using broker = await startBroker({ brokers, redeliveryMs: 50 });
    await using danube = connect({ brokers: broker.urls });
    await using admin = connectAdmin(broker.adminUrl);
    await broker.createTopic("/default/jobs", { intent: "event_stream", partitions: 2 });
    const topic = "/default/jobs-part-1-dlq";

    const letters = await danube.subscribe({ topic, subscription: "letters", create: { dispatch: "reliable" } });
    const jobs = await danube.subscribe({ topic: "/default/jobs", subscription: "workers", ack: "manual" });
    const environment = { DANUBE_URL: broker.urls[0] as string, DANUBE_ADMIN_URL: broker.adminUrl };
    const command = run(["consume", topic, "-s", "other", "--count", "1"], "", environment);
    await expect.poll(() => admin.subscriptions.list(topic)).toContain("other");
    await broker.publish("/default/jobs-part-1", "job 1");
    for await (const message of letters) {
      expect([message.text(), message.deadLetter]).toMatchObject([
        "job 1",
        { topic: "/default/jobs", partition: 1, subscription: "workers" },
      ]);
      break;
    }
    expect(await command).toMatchObject({ code: 0, stdout: "job 1\n" });
    expect(await admin.topics.describe(topic)).toMatchObject({ topic, subscriptions: ["letters", "other"] });
    expect((await admin.topics.describe("/default/jobs")).partitions).toHaveLength(2);
    await Promise.all([letters.close(), jobs.close({ timeoutMs: 0 })]);

    // Without --yes, the CLI lists what it would delete and deletes nothing.
    const deletion = ["topics", "delete", "/default/jobs"];
    expect((await run(deletion, "", environment)).stderr).toContain(`and the dead letters in ${topic}`);
    expect(broker.topics()).toHaveLength(3);
    expect(await run([...deletion, "--yes"], "", environment)).toMatchObject({ code: 0 });
    expect(broker.topics()).toEqual([]);
  },
);
