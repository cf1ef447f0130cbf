// Failure handling and routing of admin calls. cluster.test.ts covers the broker's responses.
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { AdminCalls } from "../../../src/admin/calls.ts";
import { selectPartitions } from "../../../src/admin/find-topics.ts";
import { createAdminTopics } from "../../../src/admin/topics.ts";
import { type AdminOptions, connectAdmin, type TopicSummary } from "../../../src/entries/admin.ts";
import { DanubeError } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

async function start(brokerOptions: BrokerOptions = {}, options: Partial<AdminOptions> = {}) {
  const broker = await startBroker(brokerOptions);
  const admin = connectAdmin({ url: broker.adminUrl, ...options });
  onTestFinished(async () => {
    await admin.close();
    await broker.close();
  });
  return { broker, admin };
}

const orders = "/default/orders";

describe("an admin call", () => {
  test("times out an admin call after timeoutMs", async () => {
    // The call after the timeout must succeed within the same limit, even on a busy machine.
    const { broker, admin } = await start({}, { timeoutMs: 1_000 });
    broker.fault({ rpc: "ListNamespaces", delayMs: 60_000 });
    await expect(admin.namespaces.list()).rejects.toMatchObject({ code: "TIMEOUT", retryable: true });
    await expect.poll(() => admin.namespaces.list().catch(() => undefined)).toEqual(["default", "system"]);
  });

  test("rejects a pending admin call with CLOSED when the client closes", async () => {
    const { broker, admin } = await start();
    broker.fault({ rpc: "ListNamespaces", delayMs: 60_000 });
    const call = admin.namespaces.list();
    await expect.poll(() => broker.calls("ListNamespaces")).toBe(1);
    const assertion = expect(call).rejects.toMatchObject({ code: "CLOSED" });
    await admin.close();
    await assertion;
    await admin.close();
    await expect(admin.namespaces.list()).rejects.toMatchObject({ code: "CLOSED" });
  });

  test("reconnects to a restarted broker", async () => {
    const { broker, admin } = await start();
    await admin.brokers.list();
    await broker.kill(0);
    await expect(admin.brokers.list()).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
    await broker.restart(0);
    expect(await admin.brokers.list()).toHaveLength(1);
  });

  test("refreshes a token that the broker rejects", async () => {
    const tokens = ["old", "good"];
    const { broker, admin } = await start({ tokens: ["good"] }, { token: () => tokens.shift() ?? "none" });
    expect(await admin.brokers.list()).toHaveLength(1);
    expect(tokens).toEqual([]);
    const unauthorized = connectAdmin(broker.adminUrl);
    await expect(unauthorized.brokers.list()).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await unauthorized.close();
  });

  test("rejects with a retryable UNAVAILABLE error while the cluster has no leader", async () => {
    const { broker, admin } = await start();
    broker.fault({ rpc: "CreateNamespace", code: 5, message: "Unable to create the namespace n due to no leader" });
    await expect(admin.namespaces.create("n")).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
  });

  test.each([
    ["Unknown error occurred: raft propose failed: leader unknown (election in progress?)", "set"],
    ["invalid poison_policy value", "UNSUPPORTED"],
  ])("setFailurePolicy() retries only an election: %s", async (message, outcome) => {
    const { broker, admin } = await start();
    await broker.createTopic("/default/t");
    broker.fault({ rpc: "SetSubscriptionFailurePolicy", code: 3, message, times: 1 });
    const result = admin.subscriptions.setFailurePolicy("/default/t", "billing", { ackTimeoutMs: 1_000 });
    expect(await result.then(() => "set").catch(({ code }) => code)).toBe(outcome);
  });

  test("setFailurePolicy() rejects with a retryable error if the election does not end", { tags: "slow" }, async () => {
    const { broker, admin } = await start();
    await broker.createTopic("/default/t");
    const message = "Unknown error occurred: no leader";
    broker.fault({ rpc: "SetSubscriptionFailurePolicy", code: 3, message, times: Number.POSITIVE_INFINITY });
    const result = admin.subscriptions.setFailurePolicy("/default/t", "billing", { ackTimeoutMs: 1_000 });
    await expect(result).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
  });
});

test("logs the broker's warning about a new topic by default", async () => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const { admin } = await start({ brokers: 2, storage: "local" });
  await admin.topics.create(orders, { dispatch: "reliable" });
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(/^danube: \/default\/orders: .* stored only on its broker/)],
  ]);
});

describe("permissions", () => {
  const denied = { code: 7, message: "no binding grants ManageTopic on Namespace" };

  test("manages subscriptions with only a topic-level permission", async () => {
    const { broker, admin } = await start();
    await broker.createTopic(orders);
    broker.fault({ rpc: "ListNamespaceTopics", times: 10, ...denied });
    await admin.subscriptions.setFailurePolicy(orders, "s", { ackTimeoutMs: 1_000 });
    await admin.subscriptions.seek(orders, "s", "next");
    expect(await admin.subscriptions.list(orders)).toEqual(["s"]);
    expect(await admin.subscriptions.failurePolicy(orders, "s")).toMatchObject({ ackTimeoutMs: 1_000 });
  });
});

test("sorts partitions numerically", () => {
  const all = ["s", "-part-10", "", "-part-2", "-part-x"].map((end) => ({ topic: orders + end }) as TopicSummary);
  expect(selectPartitions(orders, all)).toEqual([{ topic: orders }]);
  const parts = selectPartitions(orders, all.slice(0, 2).concat(all.slice(3)));
  expect(parts.map(({ topic }) => topic)).toEqual([`${orders}-part-2`, `${orders}-part-10`]);
});

test("retries a timed-out topic deletion as long as the partition count decreases", async () => {
  // The number of remaining partitions after each DeleteTopic call. The first two calls time out.
  const remaining = [30, 20, 10, 0];
  let callCount = 0;
  const call = async ({ name }: { name: string }) => {
    if (name === "ListNamespaceTopics") {
      const topics = Array.from({ length: remaining[callCount] ?? 0 }, (_, i) => ({
        name: `${orders}-part-${i}`,
        brokerId: "1",
      }));
      return { topics };
    }
    if (name === "DeleteTopic" && ++callCount < 3) {
      throw new DanubeError("TIMEOUT", "no response in time");
    }
    return {};
  };
  const topics = createAdminTopics({ call } as unknown as AdminCalls);
  expect(await topics.delete(orders)).toBe(true);
  expect(callCount).toBe(3);
  // Now the call times out without deleting any partition.
  remaining.fill(30);
  callCount = 0;
  await expect(topics.delete(orders)).rejects.toMatchObject({ code: "TIMEOUT" });
  expect(callCount).toBe(1);
});
