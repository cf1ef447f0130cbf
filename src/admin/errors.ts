import { type Classifier, createClassifier, type ErrorRule, layoutHint } from "../cluster/errors/error-table.ts";
import { redirectPattern } from "../cluster/operations/admin-query.ts";
import { type DanubeError, type DanubeErrorCode, isDanubeError } from "../errors.ts";
import { detailsOf } from "../lib/error-details.ts";
import { CallFailure, copyWithMessage } from "../transport/call-failure.ts";
import {
  FailedPrecondition,
  Internal,
  InvalidArgument,
  NotFound,
  PermissionDenied,
  Unimplemented,
} from "../wire/code.ts";

// Error classification rules for the admin API. Brokers report most failures with the status NOT_FOUND, and describe
// the actual failure only in the error message.

/** Brokers pass on the failure of their metadata store, as during a leader election. */
export const metadataStoreFailure: RegExp = /^unknown error occurred/i;

// biome-ignore format: one table row per line
const rules: readonly ErrorRule<string>[] = [
  { status: Unimplemented, text: /not available in/i, code: "UNSUPPORTED" },
  { status: FailedPrecondition, text: redirectPattern, code: "UNAVAILABLE", action: "retry-limited" },

  // Topics.
  { calls: ["CreateTopic"], status: NotFound, text: /invalid format/i, code: "INVALID_TOPIC" },
  { calls: ["CreateTopic"], status: NotFound, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { calls: ["CreateTopic"], status: NotFound, text: /already exist/i, code: "TOPIC_CONFLICT", hint: layoutHint },
  { calls: ["DeleteTopic"], status: NotFound, text: /find topic/i, code: "TOPIC_NOT_FOUND" },
  { calls: ["DeleteTopic"], status: NotFound, text: /delete individual/i, code: "UNSUPPORTED" },
  { status: NotFound, text: /^topic \S+ does not exist/, code: "TOPIC_NOT_FOUND" },
  { status: FailedPrecondition, text: /is a partitioned topic/, code: "TOPIC_CONFLICT" },

  // Moves. They remain impossible until an operator changes the cluster.
  { calls: ["UnloadTopic", "UnloadBroker"], status: FailedPrecondition, text: /stored messages/, code: "UNSUPPORTED" },
  { calls: ["UnloadTopic", "UnloadBroker"], status: FailedPrecondition, code: "UNAVAILABLE", hint: "start or activate another broker first" },
  { calls: ["UnloadBroker", "ActivateBroker"], status: NotFound, code: "UNAVAILABLE", hint: "list the brokers to get their IDs" },
  { calls: ["ActivateBroker"], status: FailedPrecondition, code: "UNSUPPORTED" },

  // Subscriptions.
  { calls: ["Unsubscribe"], status: NotFound, text: /active consumers/i, code: "EXCLUSIVE_CONSUMER", action: "retry-limited" },
  { calls: ["Subscribe"], status: PermissionDenied, text: /exclusive subscription/i, code: "EXCLUSIVE_CONSUMER", action: "retry-limited" },
  { calls: ["SetSubscriptionFailurePolicy"], status: FailedPrecondition, code: "DISPATCH_MISMATCH" },
  { calls: ["SetSubscriptionFailurePolicy"], status: InvalidArgument, text: metadataStoreFailure, code: "UNAVAILABLE", action: "retry-limited" },

  // Namespaces, schemas and access control.
  { calls: ["DeleteNamespace"], status: NotFound, text: /non empty/i, code: "TOPIC_CONFLICT", hint: "delete its topics first, and those of namespaces that start with this name, which brokers also count; stop their producers and consumers beforehand" },
  { calls: ["GetNamespacePolicies", "DeleteNamespace"], status: NotFound, text: /retrieve the policies|does not exist/, code: "NAMESPACE_NOT_FOUND" },
  { calls: ["GetSchema"], status: NotFound, code: "SCHEMA_NOT_FOUND" },
  // A system role, or what the last administrator depends on.
  { calls: ["DeleteRole", "DeleteBinding"], status: FailedPrecondition, code: "PERMISSION_DENIED" },

  // Arguments are validated before sending, so INVALID_ARGUMENT means that this broker does not support the value.
  { status: InvalidArgument, code: "UNSUPPORTED" },
  // A topic has no owner yet or is still being deleted, or writes fail while the brokers elect a leader.
  { status: NotFound, code: "UNAVAILABLE", action: "retry-limited" },
  { status: Internal, code: "UNAVAILABLE", action: "retry-limited" },
];

const classify = createClassifier(rules);

/** The end of a refused move's message. It names a flag of the official CLI, for which this client has no option. */
const forceAdvicePattern = / Run again with --force[^.]*\.$/;

export const classifyAdminError: Classifier<string> = (call, reason, resource) =>
  reason instanceof CallFailure && forceAdvicePattern.test(reason.message)
    ? classify(call, copyWithMessage(reason, reason.message.replace(forceAdvicePattern, ""), reason.cause), resource)
    : classify(call, reason, resource);

/** Returns the admin URL that a failed call was redirected to, if any. */
export function redirectOf(error: unknown): string | undefined {
  return isDanubeError(error) ? detailsOf(error.cause).redirectUrl : undefined;
}

/** Throws `error` unless it reports that another broker owns the topic. */
export function ignoreRedirect(error: unknown): void {
  if (!matchesBrokerMessage(error, redirectPattern)) {
    throw error;
  }
}

/** Returns a rejection handler that resolves with `fallback` if the caller lacks a permission. */
export function ifDenied<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (!hasErrorCode(error, "PERMISSION_DENIED")) {
      throw error;
    }
    return fallback;
  };
}

export function hasErrorCode(error: unknown, code: DanubeErrorCode): error is DanubeError {
  return isDanubeError(error) && error.code === code;
}

/** Whether the broker's error message matches `pattern`. */
export function matchesBrokerMessage(error: unknown, pattern: RegExp): boolean {
  return isDanubeError(error) && error.cause instanceof CallFailure && pattern.test(error.cause.message);
}
