// Where connectAdmin() finds the administration. The usual port, 50051, may be somebody else's on this machine, so nothing here dials it: `ports` says what is there.
import { describe, expect, onTestFinished, test } from "vitest";
import { createAdminCalls } from "../../../src/admin/calls.ts";
import { resolveAdminOptions } from "../../../src/admin/options.ts";
import { createAdminTopics } from "../../../src/admin/topics.ts";
import { type AdminOptions, connectAdmin } from "../../../src/entries/admin.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { selectTransport } from "../../../src/transport/select-transport.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";
import { refusingPort } from "../../refusing-port.ts";

const orders = "/default/orders";
const denied = { code: 7, message: "no binding grants ManageBroker on Cluster" };

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

/** The topics of an administration that is found as `options` say, where `ports` leads from URLs to others. */
async function connected(options: AdminOptions | string, ports: Record<string, string> = {}) {
  const resolved = resolveAdminOptions(options);
  const create = selectTransport({ ...resolved, transport: "auto" }, nodeTransports);
  const nobody = `http://127.0.0.1:${await refusingPort()}`;
  const dialled: string[] = [];
  const calls = createAdminCalls(resolved, (url, more) => {
    dialled.push(url);
    return create(ports[url] ?? (url.endsWith(":50051") ? nobody : url), more);
  });
  onTestFinished(() => calls.close());
  return { topics: createAdminTopics(calls), dialled };
}

const usual = "http://127.0.0.1:50051";

describe("before Danube 0.17, the administration has a port of its own", () => {
  test("which the port for clients leads to", async () => {
    const broker = await start();
    const { topics } = await connected(broker.urls[0] as string, { [usual]: broker.adminUrl });
    expect(await topics.create(orders, { dispatch: "reliable" })).toBe(true);
    expect(broker.topics()).toMatchObject([{ topic: orders }]);
  });

  test("and nothing is changed in another cluster that has the usual one", async () => {
    const [broker, other] = [await start(), await start()];
    await other.createTopic(orders);
    const { topics } = await connected(broker.urls[0] as string, { [usual]: other.adminUrl });
    await expect(topics.delete(orders)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/50051.*"url" must name/),
    });
    expect(other.topics()).toHaveLength(1);
    expect(other.calls("ListNamespaceTopics")).toBe(0);
  });

  test("and nobody guesses where that does not say whose it is", async () => {
    const broker = await start();
    broker.fault({ rpc: "ListBrokers", ...denied });
    const { topics } = await connected(broker.urls[0] as string, { [usual]: broker.adminUrl });
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  });

  test("or none that is found", async () => {
    const broker = await start();
    const { topics } = await connected(broker.urls[0] as string);
    await expect(topics.delete(orders)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/50051.*"url" must name/),
    });
  });

  test("and ports of containers are compared as mapBrokerUrl has them", async () => {
    const broker = await start();
    const [published, named] = ["http://127.0.0.1:16650", broker.urls[0] as string];
    const ports = { [published]: named, [usual]: broker.adminUrl };
    const unmapped = await connected(published, ports);
    await expect(unmapped.topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    const mapBrokerUrl = (url: string) => (url === named ? published : url);
    const { topics } = await connected({ url: published, mapBrokerUrl }, ports);
    expect(await topics.delete(orders)).toBe(false);
    // The port is that of the other cluster, of which the mapping knows better.
    const other = await connected({ url: named, mapBrokerUrl }, ports);
    await expect(other.topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  });

  test.each([
    ["https://danube.example", "https://danube.example:50051"],
    ["http://[::1]:6650", "http://[::1]:50051"],
  ])("%s: it is asked for by the same scheme, at the same host", async (url, own) => {
    const broker = await start();
    const { topics, dialled } = await connected(url, { [url]: broker.urls[0] as string, [own]: broker.adminUrl });
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    expect(dialled).toEqual([url, own]);
  });
});

test("a port for administration is taken as it is, also if the token may not list brokers", async () => {
  const broker = await start();
  broker.fault({ rpc: "ListBrokers", ...denied });
  const { topics, dialled } = await connected(broker.adminUrl);
  expect(await topics.delete(orders)).toBe(false);
  expect(dialled).toEqual([broker.adminUrl]);
});

test("of several brokers the first one that answers is asked, and a change that failed is made nowhere else", async () => {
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

test("of the clusters that a host alone can mean, none takes the place of the other", async () => {
  const [broker, other] = [await start(), await start()];
  await other.createTopic(orders);
  const { topics } = await connected("127.0.0.1", {
    [usual]: broker.adminUrl,
    "http://127.0.0.1:6650": other.adminUrl,
  });
  expect(await topics.delete(orders)).toBe(false);
  await broker.kill(0);
  for (let i = 0; i < 2; i++) {
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNAVAILABLE" });
  }
  expect(other.topics()).toHaveLength(1);
});
