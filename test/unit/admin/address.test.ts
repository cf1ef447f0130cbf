// How connectAdmin() locates the admin API. Another process may be using the default port 50051, so these tests never
// dial it and redirect connections with `ports` instead.
import { describe, expect, onTestFinished, test } from "vitest";
import { createAdminCalls } from "../../../src/admin/calls.ts";
import { resolveAdminOptions } from "../../../src/admin/options.ts";
import { createAdminTopics } from "../../../src/admin/topics.ts";
import { type AdminOptions, connectAdmin } from "../../../src/entries/admin.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { selectTransport } from "../../../src/transport/select-transport.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";
import { refusingPort } from "../../support/refusing-port.ts";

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
  const unreachableUrl = `http://127.0.0.1:${await refusingPort()}`;
  const dialed: string[] = [];
  const calls = createAdminCalls(resolved, (url, options) => {
    dialed.push(url);
    return create(ports[url] ?? (url.endsWith(":50051") ? unreachableUrl : url), options);
  });
  onTestFinished(() => calls.close());
  return { topics: createAdminTopics(calls), dialed };
}

const defaultUrl = "http://127.0.0.1:50051";

describe("separate admin port (Danube 0.16 and earlier)", () => {
  const startOld = () => start({ generation: "0.15" });

  test("finds the admin port from the client URL", async () => {
    const broker = await startOld();
    const { topics } = await connected(broker.urls[0] as string, { [defaultUrl]: broker.adminUrl });
    expect(await topics.create(orders, { dispatch: "reliable" })).toBe(true);
    expect(broker.topics()).toMatchObject([{ topic: orders }]);
  });

  test("does not modify a different cluster that listens on the default admin port", async () => {
    const [broker, other] = [await startOld(), await startOld()];
    await other.createTopic(orders);
    const { topics } = await connected(broker.urls[0] as string, { [defaultUrl]: other.adminUrl });
    await expect(topics.delete(orders)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/50051.*set "url" to the admin address/),
    });
    expect(other.topics()).toHaveLength(1);
    expect(other.calls("ListNamespaceTopics")).toBe(0);
  });

  test("rejects with UNSUPPORTED if ListBrokers is denied on the default admin port", async () => {
    const broker = await startOld();
    broker.fault({ rpc: "ListBrokers", ...denied });
    const { topics } = await connected(broker.urls[0] as string, { [defaultUrl]: broker.adminUrl });
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  });

  test("rejects with UNSUPPORTED if nothing listens on the default admin port", async () => {
    const broker = await startOld();
    const { topics } = await connected(broker.urls[0] as string);
    await expect(topics.delete(orders)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/50051.*set "url" to the admin address/),
    });
  });

  test("applies mapBrokerUrl before checking that the admin port belongs to the same cluster", async () => {
    const broker = await startOld();
    const [published, advertised] = ["http://127.0.0.1:16650", broker.urls[0] as string];
    const ports = { [published]: advertised, [defaultUrl]: broker.adminUrl };
    const unmapped = await connected(published, ports);
    await expect(unmapped.topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    const mapBrokerUrl = (url: string) => (url === advertised ? published : url);
    const { topics } = await connected({ url: published, mapBrokerUrl }, ports);
    expect(await topics.delete(orders)).toBe(false);
    // The mapping shows that the broker is published on another port, so this URL belongs to another cluster.
    const other = await connected({ url: advertised, mapBrokerUrl }, ports);
    await expect(other.topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  });

  test.each([
    ["https://danube.example", "https://danube.example:50051"],
    ["http://[::1]:6650", "http://[::1]:50051"],
  ])("probes the admin port using the scheme and host of %s", async (url, expectedUrl) => {
    const broker = await startOld();
    const { topics, dialed } = await connected(url, {
      [url]: broker.urls[0] as string,
      [expectedUrl]: broker.adminUrl,
    });
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    expect(dialed).toEqual([url, expectedUrl]);
  });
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

test("does not fail over between the admin and client ports of a bare host", async () => {
  const [broker, other] = [await start(), await start()];
  await other.createTopic(orders);
  const { topics } = await connected("127.0.0.1", {
    [defaultUrl]: broker.adminUrl,
    "http://127.0.0.1:6650": other.adminUrl,
  });
  expect(await topics.delete(orders)).toBe(false);
  await broker.kill(0);
  for (let i = 0; i < 2; i++) {
    await expect(topics.delete(orders)).rejects.toMatchObject({ code: "UNAVAILABLE" });
  }
  expect(other.topics()).toHaveLength(1);
});
