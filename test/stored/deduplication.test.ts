import { expect, test } from "vitest";
import { createFixture } from "../support/fixture.ts";
import { restore, restoreWithRequestIds, type StoredMessage, stored, take } from "../support/stored.ts";

const create = { dispatch: "reliable" } as const;
const recorded = stored<Record<"messages" | "partitioned", StoredMessage[]>>("deduplication/custom-ids.json");

test("discards a stored retry that was sent with deduplicate, and reports the same message IDs", async () => {
  const { ids, messages } = stored<{ ids: string[]; messages: StoredMessage[] }>("deduplication/generated-ids.json");
  const { broker, danube } = await createFixture();
  const payments = await danube.subscribe({ topic: "/default/payments", subscription: "billing", create });
  await restoreWithRequestIds(broker, messages);
  expect((await take(payments, 2)).map(({ id, text }) => [id, text()])).toEqual([
    [ids[0], "retried"],
    [ids[1], "sent once"],
  ]);
  expect(payments.status().duplicates).toBe(1);
});

test("reads a stored deduplicationId, and discards stored and new duplicates", async () => {
  const topic = "/default/outbox";
  const { broker, danube } = await createFixture();
  const outbox = await danube.subscribe({ topic, subscription: "billing", create });
  await restore(broker, ...recorded.messages);
  const { send } = await danube.createProducer({ topic });
  await send("second again", { deduplicationId: "row 2 ✓" });
  await send("third", { deduplicationId: "row-4" });
  expect((await take(outbox, 3)).map(({ id, text }) => [id, text()])).toEqual([
    ["row-1", "first"],
    ["row 2 ✓", "second"],
    ["row-4", "third"],
  ]);
  expect(outbox.status().duplicates).toBe(2);
});

test("discards a stored duplicate that was sent to another partition", async () => {
  const { broker, danube } = await createFixture();
  const rows = await danube.subscribe({
    topic: "/default/rows",
    subscription: "s",
    create: { ...create, partitions: 2 },
  });
  await restore(broker, ...recorded.partitioned);
  const ids: string[] = [];
  const running = rows.run(({ id }) => ids.push(id));
  await expect.poll(() => rows.status().duplicates).toBe(1);
  rows.stop();
  await running;
  expect(ids).toEqual(["row-3"]);
});
