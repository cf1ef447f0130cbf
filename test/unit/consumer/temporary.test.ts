import { expect, test } from "vitest";
import { createFixture, denied, failure, texts } from "../../support/fixture.ts";

const topic = "/default/news";
const page = { topic, subscription: "page", temporary: true, create: { dispatch: "reliable", partitions: 3 } } as const;

test.each([false, true])("deletes a temporary subscription on close (admin option: %s)", async (byAdmin) => {
  const { danube, admin } = await createFixture({ brokers: 3 });
  await danube.subscribe({ ...page, admin: byAdmin ? admin : undefined });
  await danube.subscribe({ topic, subscription: "lasting" });
  await danube.close();
  expect([await admin.subscriptions.list(topic), danube.status().warnings]).toEqual([["lasting"], []]);
});

test("warns that deleting a temporary subscription requires ManageTopic", async () => {
  const { danube, broker } = await createFixture();
  broker.fault({ rpc: "Unsubscribe", ...denied });
  await (await danube.subscribe(page)).close();
  const message = expect.stringMatching(`ManageTopic.*unsubscribe ${topic} page`);
  expect(danube.status().warnings).toMatchObject([{ code: "SUBSCRIPTION_LEFT", message }]);
});

test.each([
  ["billing", false],
  ["shop/billing", false],
  ["billing", true],
] as const)("keeps a pre-existing subscription (%s, admin: %s)", async (subscription, hasAdmin) => {
  const { danube, broker, admin } = await createFixture();
  const durable = { topic: "/default/durable", subscription };
  await (await danube.subscribe({ ...durable, create: { dispatch: "reliable" } })).close();
  await broker.publish(durable.topic, "order");
  await (await danube.subscribe({ ...durable, temporary: true, admin: hasAdmin ? admin : undefined })).close();
  expect(danube.status().warnings).toMatchObject([failure("SUBSCRIPTION_LEFT", /already existed/)]);
  expect(await texts(await danube.subscribe(durable), 1)).toEqual(["order"]);
});
