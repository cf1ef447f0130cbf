// How connectAdmin() selects one of its URLs.
import { expect, onTestFinished, test } from "vitest";
import { createAdminCalls } from "../../../src/admin/calls.ts";
import { resolveAdminOptions } from "../../../src/admin/options.ts";
import { createAdminTopics } from "../../../src/admin/topics.ts";
import { type AdminOptions, connectAdmin } from "../../../src/entries/admin.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { selectTransport } from "../../../src/transport/select-transport.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";

const orders = "/default/orders";
const denied = { code: 7, message: "no binding grants ManageBroker on Cluster" };

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

/** Connects to the admin API with `options`, redirecting each URL in `ports` to its value. */
async function connected(options: AdminOptions | string, ports: Record<string, string> = {}) {
  const resolved = resolveAdminOptions(options);
  const create = selectTransport({ ...resolved, transport: "auto" }, nodeTransports);
  const dialed: string[] = [];
  const calls = createAdminCalls(resolved, (url, options) => {
    dialed.push(url);
    return create(ports[url] ?? url, options);
  });
  onTestFinished(() => calls.close());
  return { topics: createAdminTopics(calls), dialed };
}

test("a host without a port means the client port", async () => {
  const broker = await start();
  const { topics, dialed } = await connected("danube.example", { "http://danube.example:6650": broker.adminUrl });
  expect(await topics.delete(orders)).toBe(false);
  expect(dialed).toEqual(["http://danube.example:6650"]);
});

test("tries no other port if the URL does not serve the admin API", async () => {
  const broker = await start();
  broker.fault({ rpc: "ListBrokers", code: 12 });
  const { topics, dialed } = await connected(broker.adminUrl);
  await expect(topics.delete(orders)).rejects.toMatchObject({
    code: "UNSUPPORTED",
    message: expect.stringMatching(/does not serve the admin API; .*set "url".*upgrade the broker/),
  });
  expect(dialed).toEqual([broker.adminUrl]);
});

test("uses an explicit admin URL even without permission to list brokers", async () => {
  const broker = await start();
  broker.fault({ rpc: "ListBrokers", ...denied });
  const { topics, dialed } = await connected(broker.adminUrl);
  expect(await topics.delete(orders)).toBe(false);
  expect(dialed).toEqual([broker.adminUrl]);
});

test("does not retry a failed write on another broker", async () => {
  const cluster = await start({ brokers: 2 });
  await using admin = connectAdmin(cluster.adminUrl);
  const url = (await admin.brokers.list()).map(({ adminUrl }) => adminUrl).join();
  await cluster.createTopic(orders);
  const { topics } = await connected({ url });
  expect(await topics.list({ namespace: "default" })).toHaveLength(1);
  await cluster.kill(0);
  await expect(topics.create("/default/new", { dispatch: "reliable" })).rejects.toMatchObject({ code: "UNAVAILABLE" });
  expect(cluster.calls("ListNamespaceTopics", 1) + cluster.calls("CreateTopic", 1)).toBe(0);
  expect(await topics.create("/default/new", { dispatch: "reliable" })).toBe(true);
});
