import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { AdminCalls } from "../../../src/admin/calls.ts";
import { createAdminNamespaces } from "../../../src/admin/namespaces.ts";
import { createAdminTopics } from "../../../src/admin/topics.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A Raft follower, which lists a creation `lagMs` after it has confirmed it. */
function follower(lagMs: number): AdminCalls {
  const names: string[] = [];
  async function call(method: { name: string }, request: { name: string }) {
    if (method.name.startsWith("Create")) {
      setTimeout(() => names.push(request.name), lagMs);
    }
    return { warnings: [], namespaces: names, topics: names.map((name) => ({ name, delivery: "Reliable" })) };
  }
  return { call } as unknown as AdminCalls;
}

describe.each<[string, (calls: AdminCalls) => Promise<boolean>]>([
  ["namespace", (calls) => createAdminNamespaces(calls).create("shop")],
  ["topic", (calls) => createAdminTopics(calls).create("/shop/orders", { dispatch: "reliable", partitions: 2 })],
])("creating a %s", (_, create) => {
  test.each([
    [300, 300],
    [60_000, 2_000],
  ])("that is listed after %d ms takes %d ms", async (lagMs, expectedMs) => {
    const startedAt = Date.now();
    const result = create(follower(lagMs)).then((isNew) => [isNew, Date.now() - startedAt]);
    await vi.runAllTimersAsync();
    expect(await result).toEqual([true, expectedMs]);
  });
});
