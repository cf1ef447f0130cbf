import { expect, onTestFinished, test } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";
import { createFixture, denied } from "../../support/fixture.ts";
import { startRelay } from "../../support/relay.ts";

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

const legacy = { generation: "0.15" } as const;
const create = ["subscriptions", "create", topic, "billing"];

type TestCluster = Awaited<ReturnType<typeof startCluster>>;
const variablesOf = ({ url, broker }: TestCluster) => ({ DANUBE_URL: url, DANUBE_ADMIN_URL: broker.adminUrl });

test.each([
  ["subscriptions create", create],
  ["consume", ["consume", topic, "--for", "1s"]],
  ["bench", ["bench", "--for", "1s"]],
])("%s refuses the variable of another cluster, and changes nothing", async (_, args) => {
  const [usual, other] = [await startCluster(0, legacy), await startCluster(0, legacy)];
  const { code, stderr } = await run([...args, "--broker", other.url], "", variablesOf(usual));
  expect([code, stderr]).toEqual([2, expect.stringContaining("--broker and DANUBE_ADMIN_URL belong to different")]);
  for (const { admin } of [usual, other]) {
    expect(await admin.topics.list({ namespace: "default" })).toMatchObject([{ topic }]);
    expect(await admin.subscriptions.list(topic)).toEqual([]);
  }
});

test("an import into another cluster is not held up by the backlog of the variable's cluster", async () => {
  const [usual, other] = [await startCluster(0, { ...legacy, metrics: true }), await startCluster(0, legacy)];
  await (await usual.danube.subscribe({ topic, subscription: "billing" })).close();
  const { send } = await usual.danube.createProducer({ topic, dispatch: "reliable" });
  await Promise.all(Array.from({ length: 256 }, () => send("sale")));

  const { code } = await run(["produce", topic, "--broker", other.url], "sale\n".repeat(3), variablesOf(usual));
  expect([code, other.broker.messages(topic).length]).toEqual([0, 3]);
});

test("a replay in another cluster does not take the variable's cluster as proof of a dead-letter topic", async () => {
  const [usual, other] = [await startCluster(0, legacy), await startCluster(0, legacy)];
  await usual.danube.createProducer({ topic, subscriptions: [{ name: "dead-letters" }] });
  await other.danube.createProducer({ topic, dispatch: "reliable" });
  await other.danube.createProducer({ topic: "/default/only-here" });

  const { code, stderr } = await run(["dead-letters", "replay", topic, "--broker", other.url], "", variablesOf(usual));
  expect([code, stderr]).toEqual([1, expect.stringContaining("--skip-topic-check")]);
});

test.each([
  ["an import", ["produce", topic]],
  ["a replay", ["dead-letters", "replay", topic]],
])("%s refuses an --admin of another cluster", async (_, args) => {
  const [usual, other] = [await startCluster(0, legacy), await startCluster(0, legacy)];
  const { code, stderr } = await run([...args, "--admin", other.broker.adminUrl], "sale", variablesOf(usual));
  expect([code, stderr]).toEqual([2, expect.stringContaining("DANUBE_URL and --admin belong to different")]);
});

test("an export refuses an --admin of another cluster", async () => {
  const [usual, other] = [await startCluster(5), await startCluster(2)];
  const args = ["consume", topic, "--from", "beginning", "--until-end", "--admin", other.broker.adminUrl];
  const { code, stdout, stderr } = await run(args, "", variablesOf(usual));
  expect([code, stdout, stderr]).toEqual([
    2,
    "",
    expect.stringContaining("DANUBE_URL and --admin belong to different"),
  ]);
});

test("a topic that only one side knows is enough for a token that cannot list the brokers", async () => {
  const [usual, other] = [await startCluster(0, legacy), await createFixture(legacy)];
  usual.broker.fault({ rpc: "ListBrokers", ...denied });
  const { code, stderr } = await run([...create, "--broker", other.broker.urls.join()], "", variablesOf(usual));
  expect([code, stderr]).toEqual([2, expect.stringContaining(`only the admin API knows ${topic}`)]);
});

test.each([
  ["standalone", ["billing"], /^$/],
  ["cluster", [], /only DANUBE_ADMIN_URL confirms that billing exists/],
] as const)("without a contradiction, the owner is asked for the subscription (%s)", async (mode, created, notice) => {
  const [usual, other] = [await startCluster(0, legacy), await startCluster(0, { ...legacy, mode })];
  await usual.danube.subscribe({ topic, subscription: "billing" });
  usual.broker.fault({ rpc: "ListBrokers", ...denied });
  const { stderr } = await run([...create, "--broker", other.url], "", variablesOf(usual));
  expect(stderr).toMatch(notice);
  expect(await other.admin.subscriptions.list(topic)).toEqual(created);
});

test.each<[string, BrokerOptions, (cluster: TestCluster) => Promise<string> | string]>([
  ["another host name", {}, ({ url }) => url.replace("127.0.0.1", "localhost")],
  ["another broker", { brokers: 3 }, ({ broker }) => broker.urls[2] as string],
  ["a proxy", { brokers: 2, proxy: true }, ({ url }) => url],
  [
    "a port forward",
    { mode: "standalone" },
    async ({ url }) => {
      const relay = await startRelay(url);
      onTestFinished(relay.close);
      return relay.url;
    },
  ],
])("the same cluster works through %s, without a warning", async (_, options, addressOf) => {
  const cluster = await startCluster(0, { ...legacy, ...options });
  const args = [...create, "--broker", await addressOf(cluster)];
  const environment = { DANUBE_URL: "", DANUBE_ADMIN_URL: cluster.broker.adminUrl };
  for (const status of ["created, shared", "already exists"]) {
    expect(await run(args, "", environment)).toEqual({
      code: 0,
      stdout: `billing of ${topic}: ${status}\n`,
      stderr: "",
    });
  }
});
