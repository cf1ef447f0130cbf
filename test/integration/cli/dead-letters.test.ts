import { expect, test } from "vitest";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";
import { createFixture, denied, texts } from "../../support/fixture.ts";

const [topic, deadLetter] = ["/default/orders", "/default/dead-orders"];
const attributes = { "x-original-topic": topic, "x-original-subscription": "billing" };

const replayOn = ({ urls, adminUrl }: EmbeddedBroker, ...args: string[]) =>
  run(["dead-letters", "replay", ...args, "-b", urls.join(), "--admin", adminUrl]);

async function withDeadLetters(...subscriptions: string[]) {
  const { broker, danube } = await createFixture();
  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  for (const name of subscriptions) {
    await send(name, { attributes: { "x-original-topic": topic, "x-original-subscription": name } });
  }
  return async (...flags: string[]) => ({
    ...(await replayOn(broker, deadLetter, ...flags)),
    replayed: broker.messages(topic).map(({ text }) => text),
  });
}

test("names a missing subscription, and keeps its dead letter for --all-subscriptions", async () => {
  const replay = await withDeadLetters("gone", "billing");
  expect(await replay()).toEqual({
    code: 1,
    stdout: `billing of ${topic}: 1\n1 replayed\n`,
    stderr: expect.stringMatching(/^danube: 1 kept: subscription gone of \/default\/orders .*--all-subscriptions\n$/),
    replayed: ["billing"],
  });
  expect(await replay("--all-subscriptions")).toEqual({
    code: 0,
    stdout: `every subscription of ${topic}: 1\n1 replayed\n`,
    stderr: "",
    replayed: ["billing", "gone"],
  });
}, 60_000);

test("keeps the dead letters of a non-reliable topic without --consumers-running", async () => {
  const { broker, danube } = await createFixture();
  const billing = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "non-reliable" } });
  const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  await send("order", { attributes });
  expect(await replayOn(broker, deadLetter)).toEqual({
    code: 1,
    stdout: "0 replayed\n",
    stderr: expect.stringMatching(/^danube: DISPATCH_MISMATCH: .*pass --consumers-running; replayed 0 and kept 1 /),
  });
  expect(await replayOn(broker, deadLetter, "--consumers-running")).toMatchObject({ code: 0, stderr: "" });
  expect(await texts(billing, 1)).toEqual(["order"]);
}, 60_000);

test("exits with 1 for a wrong topic, and leaves no subscription on it", async () => {
  const { broker, danube, admin } = await createFixture();
  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  expect(await replayOn(broker, topic)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^danube: TOPIC_CONFLICT: .*--skip-topic-check\n$/),
  });
  expect((await admin.topics.describe(topic)).subscriptions).toEqual(["billing"]);
});

test.each([true, false])(
  "replays a dead-letter topic that has moved (with the admin API: %s)",
  async (hasAdmin) => {
    const { broker, danube, admin } = await createFixture({ brokers: 2 });
    await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
    await send("not a dead letter");
    await send("order", { attributes });
    await admin.topics.unload(deadLetter);
    if (!hasAdmin) {
      for (const rpc of ["ListSubscriptions", "GetSubscriptionFailurePolicy"] as const) {
        broker.fault({ rpc, ...denied, times: 100 });
      }
      expect((await replayOn(broker, deadLetter)).code).toBe(1);
    }
    expect(await replayOn(broker, deadLetter, ...(hasAdmin ? [] : ["--skip-topic-check"]))).toEqual({
      code: 0,
      stdout: `billing of ${topic}: 1\n1 replayed\n`,
      stderr: "danube: removed, because it is not a dead letter: not a dead letter\n",
    });
  },
  60_000,
);

test("rejects an invalid topic name before connecting", async () => {
  const { code, stderr } = await run(["dead-letters", "replay", "dead orders"]);
  expect([code, stderr]).toEqual([2, expect.stringContaining("dead orders")]);
});
