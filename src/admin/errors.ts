import { type Classifier, createClassifier, type ErrorRule, layoutHint } from "../cluster/errors/error-table.ts";
import { nameHint } from "../cluster/names/topic-name.ts";
import { type DanubeError, type DanubeErrorCode, isDanubeError } from "../errors.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { FailedPrecondition, Internal, InvalidArgument, NotFound, Unimplemented } from "../wire/code.ts";

// Error classification rules for the admin API. Brokers report most failures with the status NOT_FOUND, and describe
// the actual failure only in the error message.

/** Brokers pass on the failure of their metadata store, as during a leader election. */
export const metadataStoreFailure: RegExp = /^unknown error occurred/i;

// biome-ignore format: one table row per line
const rules: readonly ErrorRule<string>[] = [
  { status: Unimplemented, text: /not available in/i, code: "UNSUPPORTED" },
  { calls: ["ExplainConsumerStall", "GetTopicTimeRange", "PeekMessages", "SeekSubscription"], status: Unimplemented, code: "UNSUPPORTED", hint: "this operation requires Danube 0.17 or later" },
  { calls: ["CreateTopic"], status: NotFound, text: /invalid format/i, code: "INVALID_TOPIC", hint: nameHint },
  { calls: ["CreateTopic"], status: NotFound, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { calls: ["CreateTopic"], status: NotFound, text: /already exist/i, code: "TOPIC_CONFLICT", hint: layoutHint },
  // The topic exists but has no owner yet.
  { calls: ["DeleteTopic", "UnloadTopic"], status: NotFound, text: /find topic/i, code: "UNAVAILABLE", action: "retry-limited" },
  { calls: ["DeleteTopic"], status: NotFound, text: /delete individual/i, code: "UNSUPPORTED" },
  // Brokers also report "active consumers" for a subscription that no consumer has used since the topic was loaded.
  { calls: ["Unsubscribe"], status: NotFound, text: /active consumers/i, code: "EXCLUSIVE_CONSUMER", action: "retry-limited", hint: "brokers also return this error if no consumer has connected since the topic was loaded, or if the subscription name was truncated at a slash" },
  { calls: ["SetSubscriptionFailurePolicy"], status: FailedPrecondition, code: "DISPATCH_MISMATCH" },
  { calls: ["DeleteNamespace"], status: NotFound, text: /non empty/i, code: "TOPIC_CONFLICT", hint: "delete its topics first, and those of namespaces that start with this name, which brokers also count; stop their producers and consumers beforehand" },
  { calls: ["GetNamespacePolicies", "DeleteNamespace"], status: NotFound, code: "NAMESPACE_NOT_FOUND" },
  { calls: ["GetSchema"], status: NotFound, code: "SCHEMA_NOT_FOUND" },
  { calls: ["DeleteRole"], status: FailedPrecondition, code: "PERMISSION_DENIED" },
  // No other broker is available to take over the topics.
  { status: FailedPrecondition, code: "UNAVAILABLE", action: "retry-limited" },
  { calls: ["SetSubscriptionFailurePolicy"], status: InvalidArgument, text: metadataStoreFailure, code: "UNAVAILABLE", action: "retry-limited" },
  // Arguments are validated before sending, so INVALID_ARGUMENT means that this broker does not support the value.
  { status: InvalidArgument, code: "UNSUPPORTED" },
  // Writes fail while the brokers elect a leader.
  { status: NotFound, code: "UNAVAILABLE", action: "retry-limited" },
  { status: Internal, code: "UNAVAILABLE", action: "retry-limited" },
];

export const classifyAdminError: Classifier<string> = createClassifier(rules);

export function hasErrorCode(error: unknown, code: DanubeErrorCode): error is DanubeError {
  return isDanubeError(error) && error.code === code;
}

/** Whether the broker's error message matches `pattern`. */
export function matchesBrokerMessage(error: unknown, pattern: RegExp): boolean {
  return isDanubeError(error) && error.cause instanceof CallFailure && pattern.test(error.cause.message);
}
