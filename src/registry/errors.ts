import { type CallName, type Judge, judgeWith, type Row } from "../cluster/errors/error-table.ts";
import { DanubeError } from "../errors.ts";
import { FailedPrecondition, Internal, InvalidArgument, NotFound, Unimplemented } from "../wire/code.ts";

// Error classification rules for schema registry calls.

const topicSchema = ["ConfigureTopicSchema", "UpdateTopicValidationPolicy", "GetTopicSchemaConfig"] as const;
const subjects = [
  "RegisterSchema",
  "GetSchema",
  "GetLatestSchema",
  "ListVersions",
  "CheckCompatibility",
  "DeleteSchemaVersion",
  "SetCompatibilityMode",
  "ListSubjects",
] as const;

/** The calls that must be sent to the topic's owner. */
export type TopicSchemaCall = (typeof topicSchema)[number];

/** The calls of the schema registry. */
export type RegistryCall = (typeof subjects)[number] | TopicSchemaCall;

const registry: readonly RegistryCall[] = [...subjects, ...topicSchema];

// Brokers report every failure inside the registry as INTERNAL "Failed to …: …".
// biome-ignore format: one table row per line
const registryRows: readonly Row<RegistryCall>[] = [
  // The embedded broker is missing an optional package.
  { calls: registry, status: Unimplemented, text: /npm install/, code: "UNSUPPORTED" },
  { calls: registry, status: Unimplemented, code: "UNSUPPORTED", hint: "the schema registry requires Danube 0.6 or later, and some of its calls require a newer version" },
  { calls: topicSchema, status: NotFound, text: /not found on this broker/i, code: "UNAVAILABLE", action: "locate" },
  { calls: topicSchema, status: FailedPrecondition, text: /no schema subject/i, code: "SCHEMA_NOT_FOUND" },
  // A new subject takes a moment to propagate through the cluster.
  { calls: topicSchema, status: NotFound, text: /schema subject/i, code: "SCHEMA_NOT_FOUND", action: "again" },
  { calls: registry, status: NotFound, code: "SCHEMA_NOT_FOUND" },
  { calls: registry, status: Internal, text: /not compatible/i, code: "SCHEMA_INCOMPATIBLE" },
  { calls: registry, status: Internal, text: /metadata not found|no existing versions|no versions found/i, code: "SCHEMA_NOT_FOUND" },
  { calls: registry, status: Internal, text: /unknown schema type|invalid (avro|json|utf-8)|failed to parse/i, code: "SCHEMA_REJECTED" },
  { calls: topicSchema, status: Internal, text: /failed to set schema subject/i, code: "SCHEMA_NOT_FOUND", action: "again" },
  // The version was written, but has not replicated to this broker yet or was overwritten by a concurrent write.
  { calls: registry, status: Internal, text: /version not found after/i, code: "UNAVAILABLE", action: "again" },
  { calls: registry, status: Internal, text: /timed out waiting/i, code: "UNAVAILABLE", action: "again" },
  { calls: registry, status: Internal, text: /unknown error occurred|leader unknown|to leader/i, code: "UNAVAILABLE", action: "locate" },
  { calls: registry, status: Internal, text: /failed to/i, code: "UNAVAILABLE", action: "again" },
  // The client validates arguments before sending them, so INVALID_ARGUMENT means that the broker does not support a
  // value.
  { calls: registry, status: InvalidArgument, code: "UNSUPPORTED" },
];

const judgeByRows = judgeWith(registryRows);

export const judgeRegistry: Judge<CallName | RegistryCall> = (call, reason, topic) => {
  const verdict = judgeByRows(call, reason, topic);
  const { code, message } = verdict.error;
  if (code !== "PERMISSION_DENIED" || !/no binding grants ManageSchema/i.test(message)) {
    return verdict;
  }
  const error = new DanubeError(code, `${message}; ${rightFor(call)}`, { cause: verdict.error.cause });
  return { ...verdict, error };
};

/** Explains the permission that a call requires, since the broker's message does not make the scope clear. */
function rightFor(call: CallName | RegistryCall): string {
  if (call === "GetSchema" || call === "ListSubjects") {
    return `${call} requires the ManageSchema permission on the whole cluster`;
  }
  return (topicSchema as readonly string[]).includes(call)
    ? `${call} requires the ManageSchema permission on the topic`
    : `producing with or managing a schema requires the ManageSchema permission on its subject; add a binding with scope "topic" and the subject as its resource`;
}
