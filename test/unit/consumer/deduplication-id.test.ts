import { expect, test } from "vitest";
import type { Message } from "../../../src/entries/main.ts";
import { createFixture, texts } from "../../support/fixture.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const reliable = { topic, dispatch: "reliable" } as const;

test("deduplicates messages by ID across producers and partitions", async () => {
  const { danube, client } = await createFixture();
  const producers = await Promise.all(
    [0, 1].map((partition) =>
      client().createProducer({ ...reliable, partitions: 2, route: () => partition, deduplicate: true }),
    ),
  );
  const subscriptions = await Promise.all(
    ["billing", "audit"].map((subscription) => danube.subscribe({ topic, subscription })),
  );
  for (const { send } of producers) {
    await send("order", { deduplicationId: "row 1" });
  }
  await producers[1]?.send("next", { deduplicationId: "row 2" });
  for (const { run, status } of subscriptions) {
    const received: Message[] = [];
    await run((message) => received.push(message), { limit: 2, forMs: 10_000 });
    expect(received.map(({ id, attributes }) => [id, attributes]).sort()).toEqual([
      ["row 1", {}],
      ["row 2", {}],
    ]);
    await expect.poll(() => status().duplicates).toBe(1);
  }
});

test("does not treat the same deduplication ID in another cluster as a duplicate", async () => {
  for (const { danube } of [await createFixture(), await createFixture()]) {
    const { send } = await danube.createProducer(reliable);
    const orders = await danube.subscribe(billing);
    await send("order", { deduplicationId: "row 1" });
    expect(await texts(orders, 1)).toEqual(["order"]);
  }
});

test("does not treat a message with forwarded deduplication attributes as a duplicate", async () => {
  const { danube, broker } = await createFixture();
  await (await danube.createProducer({ topic: "/default/in" })).send("order", { deduplicationId: "row 1" });
  const attributes = broker.messages("/default/in")[0]?.attributes;
  const { send } = await danube.createProducer(reliable);
  const orders = await danube.subscribe(billing);
  await Promise.all(["a", "b"].map((text) => send(text, { attributes })));
  expect(await texts(orders, 2)).toEqual(["a", "b"]);
});

test("does not treat a replayed dead letter as a duplicate of the original message", async () => {
  const { danube, admin } = await createFixture();
  const { send } = await danube.createProducer(reliable);
  const orders = await danube.subscribe({ ...billing, deadLetter: "/default/failed" });
  await send("order", { deduplicationId: "row 1" });
  await orders.run(() => Promise.reject(new Error("no")), { retries: 0, limit: 1 });
  await admin.subscriptions.replayDeadLetters(topic, "billing", { deadLetterTopic: "/default/failed" });
  expect(await texts(orders, 1)).toEqual(["order"]);
});

test.each(["temporary", "unsubscribe", "seek"])(
  "forgets the deduplication IDs of handled messages when the subscription is reset (%s)",
  async (mode) => {
    const { danube, admin } = await createFixture();
    const { send } = await danube.createProducer({ ...reliable, deduplicate: true });
    await send("counted");
    await send("named", { deduplicationId: "row 1" });
    for (let round = 0; round < 2; round++) {
      const orders = await danube.subscribe({ ...billing, from: "beginning", temporary: mode === "temporary" });
      expect(await texts(orders, 2)).toEqual(["counted", "named"]);
      await orders.close();
      await expect.poll(async () => (await admin.subscriptions.explain(topic, "billing"))[0]?.consumers).toBe(0);
      if (mode === "seek") {
        await admin.subscriptions.seek(topic, "billing", 0);
      } else if (mode === "unsubscribe") {
        await admin.subscriptions.unsubscribe(topic, "billing");
      }
    }
  },
);

test.each(["", "x".repeat(257), 7])("rejects an invalid deduplicationId (case %#)", async (deduplicationId) => {
  const { danube } = await createFixture();
  const { send } = await danube.createProducer({ topic });
  await expect(send("order", { deduplicationId } as never)).rejects.toThrow(/^"deduplicationId" must/);
});
