import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { classifyRegistryError, type RegistryCall } from "../../../src/registry/errors.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";

// The codes of the registry's statuses are tested in test/contract/errors.

// biome-ignore format: one row per line
test.each<[RegistryCall, Code, message: string, advice: RegExp]>([
  ["RegisterSchema", Code.FailedPrecondition, "schema is not full compatible with subject 's': …", /^; to make this change deliberately, set the compatibility mode to "none"/],
  ["RegisterSchema", Code.FailedPrecondition, "subject 's' holds avro schemas; a string schema cannot be added", /^; use a new subject and topic$/],
  ["DeleteSubject", Code.PermissionDenied, 'no binding grants ManageSchema on SchemaSubject("s") for user:a', /on the subject; add a binding with scope "schema_subject"/],
  ["ConfigureTopicSchema", Code.PermissionDenied, 'no binding grants ManageSchema on Topic("/a/b") for user:a', /ManageSchema permission on the topic$/],
  ["GetSchema", Code.PermissionDenied, "no binding grants Produce, Consume, ReadSchema or ManageSchema to user:a", /^$/],
])('gives the right advice if %s fails with status %d and "%s"', (call, status, message, advice) => {
  const { error } = classifyRegistryError(call, new CallFailure("status", message, { status }), "s");
  expect(error.message.split(message)[1]).toMatch(advice);
});
