import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

const [topic, deadLetter] = ["/default/orders", "/default/dead-orders"];

async function withLetters(...subscriptions: string[]) {
  const { broker, danube } = await createFixture({ generation: "0.15" });
  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  for (const name of subscriptions) {
    await send(name, { attributes: { "x-original-topic": topic, "x-original-subscription": name } });
  }
  return async (...flags: string[]) => ({
    ...(await run(["dead-letters", "replay", deadLetter, "-b", broker.urls.join(), ...flags])),
    replayed: broker.messages(topic).map(({ text }) => text),
  });
}

test("names a missing subscription, and keeps its letter for --all-subscriptions", async () => {
  const replay = await withLetters("gone", "billing");
  expect(await replay()).toEqual({
    code: 1,
    stdout: "1 replayed\n",
    stderr: expect.stringMatching(/^danube: 1 kept, .*: gone of \/default\/orders; .*--all-subscriptions\n$/),
    replayed: ["billing"],
  });
  expect(await replay("--all-subscriptions")).toEqual({
    code: 0,
    stdout: "1 replayed\n",
    stderr: "",
    replayed: ["billing", "gone"],
  });
}, 60_000);

test.each([
  ["only other messages", [], true],
  ["a letter too", [{ "x-original-topic": topic, "x-original-subscription": "billing" }], false],
])(
  "suspects the wrong topic only if it finds no letter: %s",
  async (_, letters, isSuspected) => {
    const { broker, danube } = await createFixture({ generation: "0.15" });
    await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    const { send } = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
    for (const attributes of [{}, ...letters]) {
      await send("order", { attributes });
    }
    const { code, stderr } = await run(["dead-letters", "replay", deadLetter, "-b", broker.urls.join()]);
    expect([code, stderr]).toEqual([0, expect.stringContaining("removed, because it is not a dead letter: order")]);
    expect(stderr.includes(`danube subscriptions unsubscribe ${deadLetter} dead-letters`)).toBe(isSuspected);
  },
  60_000,
);

test("rejects an invalid topic name before connecting", async () => {
  const { code, stderr } = await run(["dead-letters", "replay", "dead-orders"]);
  expect([code, stderr]).toEqual([2, expect.stringContaining("/default/dead-orders")]);
});
