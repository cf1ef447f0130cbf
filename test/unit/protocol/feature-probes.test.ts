import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { queryDispatch } from "../../../src/protocol/feature-probes.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { type Handler, scriptedCluster } from "../../support/scripted-cluster.ts";

const failing = (status: Code, message: string) => () => {
  throw new CallFailure("status", message, { status });
};

// biome-ignore format: one row per line
test.each<[string, string, Handler]>([
  ["a topic without a subject accepts the producer", "reliable", () => ({ producerId: 1n })],
  ["the topic has another subject", "reliable", failing(Code.FailedPrecondition, "topic '/a/b' uses schema subject 's', not 'danube-js: no schema'")],
  ["the topic has too many producers", "reliable", failing(Code.ResourceExhausted, "Producer limit reached for topic /a/b. Current: 1, Limit: 1")],
  ["the dispatch is rejected", "non-reliable", failing(Code.FailedPrecondition, "Producer requested reliable dispatch, but topic '/a/b' is non-reliable.")],
  ["the client may not produce", "unknown", failing(Code.PermissionDenied, "no binding grants Produce")],
])("if %s, the topic's dispatch is %s", async (_, expected, createProducer) => {
  const { brokers } = scriptedCluster({ createProducer }).cluster;
  const target = { url: "http://a:1", behindProxy: undefined };
  expect(await queryDispatch(brokers, target, "/a/b", { timeoutMs: 1_000 }, true)).toBe(expected);
});
