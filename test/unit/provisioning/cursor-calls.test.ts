import { expect, test } from "vitest";
import type { Cluster } from "../../../src/cluster/cluster.ts";
import { createCursorCalls } from "../../../src/provisioning/cursors/cursor-calls.ts";
import type { RpcInvoker } from "../../../src/wire/rpc.ts";

// The embedded broker has no write buffer, which reports every offset as 0.
test.each([
  [0n, undefined],
  [29n, 30],
])("if the newest message has the offset %s and the oldest is unreadable, the end is %s", async (maxOffset, end) => {
  const response = { hasMessages: true, minOffset: 0n, maxOffset, earliestPublishTime: 0n, latestPublishTime: 1n };
  const invoke = (async () => response) as RpcInvoker;
  const calls = createCursorCalls({} as Cluster, "/default/orders", () => invoke, new AbortController().signal);
  expect((await calls.confirmedRange())?.end).toBe(end);
});
