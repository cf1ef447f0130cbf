import { type CallName, type Judge, judgeWith, type Row } from "../cluster/error-table.ts";
import { DanubeError } from "../errors.ts";
import { FailedPrecondition, Internal, InvalidArgument, NotFound, Unimplemented } from "../wire/code.ts";

// What failures of the registry's calls mean: their rows of the error table.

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

/** Those that only the owner of a topic answers. */
export type TopicSchemaCall = (typeof topicSchema)[number];

/** The calls of the schema registry. */
export type RegistryCall = (typeof subjects)[number] | TopicSchemaCall;

const registry: readonly RegistryCall[] = [...subjects, ...topicSchema];

// Whatever goes wrong while the registry works is INTERNAL "Failed to …: …".
// biome-ignore format: a table, with a row a line
const registryRows: readonly Row<RegistryCall>[] = [
  // The embedded broker, without an optional package.
  { calls: registry, status: Unimplemented, text: /npm install/, code: "UNSUPPORTED" },
  { calls: registry, status: Unimplemented, code: "UNSUPPORTED", hint: "brokers before 0.6 have no schema registry, and not all of later ones have all of its calls" },
  { calls: topicSchema, status: NotFound, text: /not found on this broker/i, code: "UNAVAILABLE", action: "locate" },
  { calls: topicSchema, status: FailedPrecondition, text: /no schema subject/i, code: "SCHEMA_NOT_FOUND" },
  // As with CreateProducer: one that is there takes a moment to get about.
  { calls: topicSchema, status: NotFound, text: /schema subject/i, code: "SCHEMA_NOT_FOUND", action: "again" },
  { calls: registry, status: NotFound, code: "SCHEMA_NOT_FOUND" },
  { calls: registry, status: Internal, text: /not compatible/i, code: "SCHEMA_INCOMPATIBLE" },
  { calls: registry, status: Internal, text: /metadata not found|no existing versions|no versions found/i, code: "SCHEMA_NOT_FOUND" },
  { calls: registry, status: Internal, text: /unknown schema type|invalid (avro|json|utf-8)|failed to parse/i, code: "SCHEMA_REJECTED" },
  { calls: topicSchema, status: Internal, text: /failed to set schema subject/i, code: "SCHEMA_NOT_FOUND", action: "again" },
  // The version is written, and the broker has not seen it come back from the others, or sees another one in its place.
  { calls: registry, status: Internal, text: /version not found after/i, code: "UNAVAILABLE", action: "again" },
  { calls: registry, status: Internal, text: /timed out waiting/i, code: "UNAVAILABLE", action: "again" },
  { calls: registry, status: Internal, text: /unknown error occurred|leader unknown|to leader/i, code: "UNAVAILABLE", action: "locate" },
  { calls: registry, status: Internal, text: /failed to/i, code: "UNAVAILABLE", action: "again" },
  // What it takes is checked before it is asked: this broker knows fewer words.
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

/** What brokers want for a call, which they tell in words of their own. */
function rightFor(call: CallName | RegistryCall): string {
  if (call === "GetSchema" || call === "ListSubjects") {
    return `${call} wants the permission ManageSchema on the whole cluster`;
  }
  return (topicSchema as readonly string[]).includes(call)
    ? `${call} wants the permission ManageSchema on the topic`
    : `producers with a schema, and whoever works on one, want the permission ManageSchema on its subject: a binding of scope "topic" with the subject for its resource`;
}
