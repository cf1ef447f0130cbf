import { expect, test } from "vitest";
import { createFixture, denied, failure, texts } from "../../support/fixture.ts";

const topic = "/default/news";
const page = { topic, subscription: "page", temporary: true, create: { dispatch: "reliable", partitions: 3 } } as const;

test.each([
  ["0.23", false],
  ["0.15", true],
] as const)("deletes a temporary subscription on close (Danube %s, admin API: %s)", async (generation, byAdmin) => {
  const { danube, admin } = await createFixture({ generation, brokers: 3 });
  await danube.subscribe({ ...page, admin: byAdmin ? admin : undefined });
  await danube.subscribe({ topic, subscription: "lasting" });
  await danube.close();
  expect([await admin.subscriptions.list(topic), danube.status().warnings]).toEqual([["lasting"], []]);
});

test.each([
  ["0.23", "ManageTopic"],
  ["0.15", "Danube 0.17"],
] as const)("on Danube %s, warns that deleting a temporary subscription requires %s", async (generation, reason) => {
  const { danube, broker } = await createFixture({ generation });
  broker.fault({ rpc: "Unsubscribe", ...denied });
  await (await danube.subscribe(page)).close();
  const message = expect.stringMatching(`${reason}.*unsubscribe ${topic} page`);
  expect(danube.status().warnings).toMatchObject([{ code: "SUBSCRIPTION_LEFT", message }]);
});

test.each([
  ["0.23", "billing", false],
  ["0.23", "shop/billing", false],
  ["0.15", "billing", true],
] as const)("keeps a pre-existing subscription (%s, %s, admin: %s)", async (generation, subscription, hasAdmin) => {
  const { danube, broker, admin } = await createFixture({ generation });
  const durable = { topic: "/default/durable", subscription };
  await (await danube.subscribe({ ...durable, create: { dispatch: "reliable" } })).close();
  await broker.publish(durable.topic, "order");
  await (await danube.subscribe({ ...durable, temporary: true, admin: hasAdmin ? admin : undefined })).close();
  expect(danube.status().warnings).toMatchObject([failure("SUBSCRIPTION_LEFT", /already existed/)]);
  expect(await texts(await danube.subscribe(durable), 1)).toEqual(["order"]);
});
