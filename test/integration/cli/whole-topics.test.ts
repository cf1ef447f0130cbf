import { expect, test, vi } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

vi.setConfig({ testTimeout: 60_000 });
const topic = "/default/orders";

test.each([
  ["--last 1 --until-end", 0, "c d"],
  ["--from 1h --until-end -p 1 -s work", 0, /^(a c|b d)$/],
  ["--from 2999-01-01 --until-end", 0, ""],
  ["--from beginning --idle 1s --count 9", 0, "a b c d"],
  ["--from beginning --idle 1s -l 9 --require-count", 1, "a b c d"],
  [
    "--from beginning -l 1 -o jsonl",
    0,
    /"offset":0,"publish_time":\d+,"producer_name":"test","routing_key":null,"delivery_count":1,/,
  ],
  ["--until-end", 2, ""],
  ["--from yesterday", 2, ""],
])("consume %s exits %i and prints the expected messages", async (flags, code, written) => {
  const { broker } = await createFixture();
  await broker.createTopic(topic, { partitions: 2 });
  await Promise.all([..."abcd"].map((text) => broker.publish(topic, text)));
  const ended = await run(["consume", topic, "-b", broker.adminUrl, ...flags.split(" ")]);
  const lines = ended.stdout.trim().split("\n").sort().join(" ");
  expect([ended.code, lines], ended.stderr).toEqual([
    code,
    typeof written === "string" ? written : expect.stringMatching(written),
  ]);
});

test("subscriptions create creates a key-shared subscription that has only a failure policy", async () => {
  const { broker, admin } = await createFixture();
  await broker.createTopic(topic);
  await broker.publish(topic, "a");
  await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 60_000 });
  const { code, stderr } = await run([
    "subscriptions",
    "create",
    topic,
    "billing",
    "--type",
    "key-shared",
    "-b",
    broker.adminUrl,
  ]);
  expect([code, stderr]).toEqual([0, ""]);
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
});

test.each([
  [[], 0, "subscribed to"],
  [["-s", "work"], 1, "specify non-reliable dispatch in --create"],
])("consume --create reliable %j on a non-reliable topic exits %i", async (flags, code, text) => {
  const { broker } = await createFixture();
  await broker.createTopic(topic, { dispatch: "non-reliable" });
  const ended = await run(["consume", topic, "-b", broker.adminUrl, "--create", "reliable", "--for", "1s", ...flags]);
  expect([ended.code, ended.stderr]).toEqual([code, expect.stringContaining(text)]);
});
