import { expect, test } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/sales";

async function startCluster(messages: number, options?: BrokerOptions) {
  const fixture = await createFixture(options);
  await fixture.broker.createTopic(topic);
  for (let i = 0; i < messages; i++) {
    await fixture.broker.publish(topic, "sale");
  }
  return { ...fixture, url: fixture.broker.urls.join() };
}

test.each([true, false])(
  "a --broker with the admin API overrides the variable (DANUBE_URL set: %s)",
  async (hasUrl) => {
    const [usual, other] = [await startCluster(2), await startCluster(5)];
    await usual.danube.subscribe({ topic, subscription: "billing" });
    const environment = { DANUBE_URL: hasUrl ? usual.url : "", DANUBE_ADMIN_URL: usual.broker.adminUrl };
    const danube = (...args: string[]) => run([...args, "--broker", other.url], "", environment);

    const { stdout, stderr } = await danube("consume", topic, "--from", "beginning", "--until-end");
    expect(stdout).toBe("sale\n".repeat(5));
    expect(stderr).not.toContain("DANUBE_ADMIN_URL");
    await danube("subscriptions", "create", topic, "billing");
    expect(await other.admin.subscriptions.list(topic)).toEqual(["billing"]);
  },
);

test("a --broker without the admin API keeps the variable, with a notice", async () => {
  const { broker, admin, url } = await startCluster(0, { generation: "0.15" });
  const environment = { DANUBE_URL: url.replace("127.0.0.1", "localhost"), DANUBE_ADMIN_URL: broker.adminUrl };
  const { code, stderr } = await run(["subscriptions", "create", topic, "billing", "--broker", url], "", environment);
  expect([code, stderr]).toEqual([0, expect.stringContaining("using DANUBE_ADMIN_URL")]);
  expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
});
