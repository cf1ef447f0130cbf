import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { queryDispatch } from "../../../src/cluster/operations/query-dispatch.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { type Handler, scriptedCluster } from "../../support/scripted-cluster.ts";

const failing = (status: Code, message: string) => () => {
  throw new CallFailure("status", message, { status });
};

// biome-ignore format: one row per line
test.each<[string, string, Handler]>([
  ["the type is rejected", "reliable", failing(Code.PermissionDenied, "Not able to subscribe to the topic /a/b due to Should not get here")],
  ["the topic has too many subscriptions", "reliable", failing(Code.PermissionDenied, "Not allowed to create the subscription for the topic: /a/b")],
  ["the topic has too many consumers", "reliable", failing(Code.ResourceExhausted, "Consumer limit per topic reached for /a/b. Current: 1, Limit: 1")],
  ["the position is rejected", "non-reliable", failing(Code.FailedPrecondition, "topic /a/b is non-reliable and keeps no history: initial position Earliest needs a reliable topic")],
  ["the topic is leaving", "unknown", failing(Code.PermissionDenied, "Not able to subscribe to the topic /a/b due to topic /a/b is not served by this broker any more")],
  ["the client may not consume", "unknown", failing(Code.PermissionDenied, "no binding grants Consume")],
])("if %s, the topic's dispatch is %s", async (_, expected, subscribe) => {
  const { brokers } = scriptedCluster({ subscribe }).cluster;
  const target = { url: "http://a:1", behindProxy: undefined };
  expect(await queryDispatch(brokers, target, "/a/b", { timeoutMs: 1_000 })).toBe(expected);
});
