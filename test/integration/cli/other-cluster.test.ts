import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture, denied } from "../../support/fixture.ts";

const topic = "/default/sales";

async function startCluster(messages: number) {
  const fixture = await createFixture();
  await fixture.broker.createTopic(topic);
  for (let i = 0; i < messages; i++) {
    await fixture.broker.publish(topic, "sale");
  }
  return { ...fixture, url: fixture.broker.urls.join() };
}

type TestCluster = Awaited<ReturnType<typeof startCluster>>;

test.each<[string, (usual: TestCluster, other: TestCluster) => [flags: string[], url: string]]>([
  ["--broker", (usual, other) => [["--broker", other.url], usual.url]],
  ["--broker alone", (_, other) => [["--broker", other.url], ""]],
  ["DANUBE_URL", (_, other) => [[], other.url]],
])("a command that connects as a client ignores the DANUBE_ADMIN_URL of another cluster than %s", async (_, select) => {
  const [usual, other] = [await startCluster(2), await startCluster(5)];
  await usual.danube.subscribe({ topic, subscription: "billing" });
  const [flags, url] = select(usual, other);
  const environment = { DANUBE_URL: url, DANUBE_ADMIN_URL: usual.broker.adminUrl };
  const danube = (...args: string[]) => run([...args, ...flags], "", environment);

  const { stdout } = await danube("consume", topic, "--from", "beginning", "--until-end");
  expect(stdout).toBe("sale\n".repeat(5));
  await danube("subscriptions", "create", topic, "billing");
  expect(await other.admin.subscriptions.list(topic)).toEqual(["billing"]);
});

test.each([
  ["has no admin API", { code: 12, message: "" }, 2],
  ["is a proxy that denies it", { code: 7, message: "RBAC: access denied" }, 2],
  ["only denies the list of brokers", denied, 5],
])("DANUBE_ADMIN_URL is needed only if DANUBE_URL lacks the admin API: it %s", async (_, response, count) => {
  // The number of messages shows which admin API has reported the end.
  const [ofVariable, ofClient] = [await startCluster(2), await startCluster(5)];
  ofClient.broker.fault({ rpc: "ListBrokers", ...response, times: Number.POSITIVE_INFINITY });
  const environment = { DANUBE_URL: ofClient.url, DANUBE_ADMIN_URL: ofVariable.broker.adminUrl };
  const { stdout } = await run(["consume", topic, "-s", "copy", "--from", "beginning", "--until-end"], "", environment);
  expect(stdout).toBe("sale\n".repeat(count));
});

test("names --admin if the broker does not serve the admin API", async () => {
  const { broker, url } = await startCluster(0);
  broker.fault({ rpc: "ListBrokers", code: 12 });
  expect(await run(["topics", "list", "--broker", url])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^danube: UNSUPPORTED: .* does not serve the admin API; .*set --admin to/),
  });
});
