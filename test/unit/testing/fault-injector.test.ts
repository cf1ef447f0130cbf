import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { createFaultInjector } from "../../../src/testing/server/fault-injector.ts";

test.each([
  [0, 0],
  [undefined, 1],
  [2, 2],
  [Number.POSITIVE_INFINITY, 3],
])("a fault with times: %s fails %i of 3 calls", async (times, failures) => {
  const faults = createFaultInjector();
  faults.add({ rpc: "SendMessage", code: Code.Unavailable, times });
  const call = () => faults.intercept("SendMessage", 0, { dropConnection() {} }, () => {});
  const results = await Promise.allSettled([call(), call(), call()]);
  expect(results.filter(({ status }) => status === "rejected")).toHaveLength(failures);
});
