import { expect, test } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

test("subscriptions explain prints the backlog and the broker's diagnosis", async () => {
  const topic = "/default/orders";
  const { danube, broker } = await createFixture({ brokers: 3 });
  const orders = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
  await Promise.all(numberedTexts(25).map((text) => broker.publish(topic, text)));
  await expect.poll(() => orders.status().received).toBe(10);
  const { stdout } = await run(["subscriptions", "explain", topic, "billing"], "", { DANUBE_URL: broker.adminUrl });
  expect(stdout).toMatch(/backlog of 25.*\n {2}broker: /s);
});
