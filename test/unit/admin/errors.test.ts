import { expect, test } from "vitest";
import { classifyAdminError } from "../../../src/admin/errors.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";

const topic = "/default/orders";
const election = "Unknown error occurred: leader unknown";

// The statuses that the contract cannot cause on a healthy cluster.
// biome-ignore format: one status per line
test.each([
  ["CreateTopic", Code.NotFound, `Unable to create the topic ${topic} due to code: 'Internal error', message: "${election}"`, "UNAVAILABLE", true],
  ["CreateTopic", Code.NotFound, `topic ${topic} is still being deleted, retry in a moment`, "UNAVAILABLE", true],
  ["DeleteTopic", Code.NotFound, `Unable to delete the topic ${topic} due to ${election}`, "UNAVAILABLE", true],
  ["UnloadTopic", Code.NotFound, `Unable to unload the topic ${topic} due to Unable to find topic`, "UNAVAILABLE", true],
  ["UnloadTopic", Code.FailedPrecondition, "Cannot unload topic: single broker cluster detected.", "UNAVAILABLE", false],
  ["PeekMessages", Code.NotFound, `topic ${topic} does not exist`, "TOPIC_NOT_FOUND", false],
  ["PeekMessages", Code.NotFound, "topic storage unavailable: timed out", "UNAVAILABLE", true],
  ["PeekMessages", Code.FailedPrecondition, `topic ${topic} is served by broker 7, which has no registered admin endpoint`, "UNAVAILABLE", true],
  ["SeekSubscription", Code.Internal, `failed to persist subscription seek: ${election}`, "UNAVAILABLE", true],
  ["GetClusterBalance", Code.Unavailable, "cluster balance needs the cluster leader, and none is confirmed right now.", "UNAVAILABLE", true],
  ["ActivateBroker", Code.FailedPrecondition, "broker 7 runs with --role lakehouse and never serves topics", "UNSUPPORTED", false],
  ["DeleteNamespace", Code.NotFound, `Unable to delete the namespace shop due to ${election}`, "UNAVAILABLE", true],
  ["DeleteRole", Code.FailedPrecondition, "cannot delete system role 'admin'", "PERMISSION_DENIED", false],
  ["DeleteBinding", Code.FailedPrecondition, "cannot delete binding 'b': would remove the last cluster admin", "PERMISSION_DENIED", false],
  ["CreateBinding", Code.Internal, `failed to store binding: ${election}`, "UNAVAILABLE", true],
])("%s with the status %i: %s", (call, status, message, code, retryable) => {
  const { error } = classifyAdminError(call, new CallFailure("status", message, { status }), topic);
  expect(error).toMatchObject({ code, retryable });
});
