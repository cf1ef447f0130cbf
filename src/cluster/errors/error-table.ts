import { DanubeError, type DanubeErrorCode, type SendOutcome } from "../../errors.ts";
import { detailsOf, withDetails } from "../../lib/error-details.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { CallFailure, type FailureKind } from "../../transport/call-failure.ts";
import { enhanceYourCalm, inadequateSecurity } from "../../transport/http2/error-code.ts";
import {
  Aborted,
  AlreadyExists,
  Canceled,
  DeadlineExceeded,
  FailedPrecondition,
  Internal,
  InvalidArgument,
  NotFound,
  OutOfRange,
  PermissionDenied,
  ResourceExhausted,
  Unauthenticated,
  Unavailable,
  Unimplemented,
} from "../../wire/code.ts";
import { isTokenFailure } from "../auth/token-failure.ts";

/** Matches the error messages that a broker's Protobuf decoder returns for a malformed request. */
const decodeErrorPattern = /failed to decode|invalid wire type|buffer underflow|invalid tag|invalid varint/i;

export const layoutHint = "use the partition layout of the existing topic, or another name";

// The table below maps call failures to an error code and a recovery action. Brokers use UNAVAILABLE, PERMISSION_DENIED
// and ALREADY_EXISTS for unrelated problems, so some rules also match the error message, ignoring case. The first
// matching rule wins. No rule retries forever: "retry-limited" has a retry limit, "retry-timed" has a time limit, and
// "locate" backs off until the call's timeout expires. Modules that make other calls add rules with `createClassifier`.

/** The calls that every producer makes. */
export type CallName = "TopicLookup" | "TopicPartitions" | "CreateProducer" | "SendMessage" | "HealthCheck";

export type Action =
  /** Do not retry, and pass the error to the caller. */
  | "fail"
  /** Retry on the same broker a limited number of times. */
  | "retry-limited"
  /** Retry on the same broker for a few seconds, in case a proxy is restarting. */
  | "retry-timed"
  /** Retry without limiting the number of attempts, because the broker did not start to process the call. */
  | "retry"
  /** Look up the topic's owner again, recreate the producer and retry, until the timeout expires. */
  | "locate"
  /** Send a HealthCheck for the producer to choose between "locate" and "fail". Used for unrecognized errors. */
  | "health-check";

export interface ErrorRule<C extends string = CallName> {
  /** The calls that the rule applies to. By default, the rule applies to all calls. */
  calls?: readonly C[];
  kind?: FailureKind;
  status?: number;
  /** A pattern that the broker's message must match. */
  text?: RegExp;
  /** The HTTP status of a non-gRPC response. */
  httpStatus?: number | "any";
  /** The error code of an RST_STREAM frame. */
  resetCode?: number;
  /** Restricts the rule to calls that an interceptor has rejected. */
  isIntercepted?: true;
  code: DanubeErrorCode;
  /** The recovery action. Default `"fail"`. */
  action?: Action;
  /** The outcome of a failed SendMessage call. Default: `"rejected"` for a gRPC status, otherwise `"unknown"`. */
  outcome?: SendOutcome;
  /** Advice to append to the broker's error message. Examples of broker messages are in test/contract/errors/rows. */
  hint?: string;
  /** The options that `hint` mentions. */
  options?: readonly string[];
}

const createCalls: readonly CallName[] = ["CreateProducer"];
const sendCalls: readonly CallName[] = ["SendMessage"];

// biome-ignore format: one rule per line
const transportRules: readonly ErrorRule[] = [
  { kind: "unreachable", code: "UNAVAILABLE", action: "locate", outcome: "not-sent" },
  { kind: "silent", code: "UNAVAILABLE", action: "locate" },
  { kind: "refused", code: "UNAVAILABLE", action: "retry", outcome: "not-sent" },
  // A proxy's error may concern only this message, whose retries would then block its partition.
  { calls: sendCalls, kind: "lost", httpStatus: 500, code: "PROTOCOL" },
  { calls: sendCalls, kind: "lost", httpStatus: "any", code: "PROTOCOL", action: "health-check" },
  // The client has reset the stream because of oversized headers. Only a schema error, which quotes the payload, is that
  // large.
  { calls: sendCalls, kind: "lost", resetCode: enhanceYourCalm, code: "SCHEMA_REJECTED", outcome: "rejected", hint: "the broker's error is too large to read, because it quotes a payload that does not match the topic's schema" },
  { kind: "lost", code: "UNAVAILABLE", action: "locate" },
  // The other RST_STREAM codes are transient.
  { kind: "reset", resetCode: inadequateSecurity, code: "PERMISSION_DENIED" },
  // Either a proxy is restarting, or the broker's handler crashed and would crash again on a retry. The calls listed
  // here wait for a restart, while all other calls fail after a few attempts.
  { calls: ["TopicLookup", "TopicPartitions", "CreateProducer", "SendMessage"], kind: "reset", code: "UNAVAILABLE", action: "retry-timed" },
  { kind: "reset", code: "UNAVAILABLE", action: "retry-limited" },
  { kind: "deadline", code: "TIMEOUT", action: "locate" },
  { kind: "aborted", code: "CANCELED" },
  { kind: "untrusted", code: "PROTOCOL", outcome: "not-sent" },
  { kind: "forbidden", httpStatus: 407, code: "UNAUTHENTICATED", outcome: "not-sent" },
  { kind: "forbidden", code: "PERMISSION_DENIED", outcome: "not-sent" },
  { kind: "garbled", code: "PROTOCOL" },

  // Calls that an interceptor has rejected.
  { isIntercepted: true, status: PermissionDenied, code: "PERMISSION_DENIED", outcome: "not-sent" },
  { isIntercepted: true, status: Unimplemented, code: "UNSUPPORTED", outcome: "not-sent" },
  { isIntercepted: true, code: "PROTOCOL", outcome: "not-sent" },
];

// biome-ignore format: one rule per line
const brokerRules: readonly ErrorRule[] = [
  // Any call: permissions and protocol mismatches.
  { status: Unauthenticated, code: "UNAUTHENTICATED" },
  { status: FailedPrecondition, text: /JWT support is not enabled/i, code: "UNAUTHENTICATED" },
  { status: FailedPrecondition, text: /edge nodes ingest MQTT only/i, code: "UNSUPPORTED" },
  { status: PermissionDenied, text: /no binding grants/i, code: "PERMISSION_DENIED" },
  // The broker could not read the bindings, which says nothing about the caller's permissions.
  { status: PermissionDenied, text: /authorization check failed/i, code: "UNAVAILABLE", action: "retry-limited" },
  // HTTP 403 comes from a proxy in front of the broker.
  { status: PermissionDenied, httpStatus: 403, code: "PERMISSION_DENIED" },
  { status: OutOfRange, text: /message length too large/i, code: "MESSAGE_TOO_LARGE" },
  // Every broker serves these calls on its client port.
  { calls: ["TopicLookup", "TopicPartitions", "HealthCheck"], status: Unimplemented, code: "UNSUPPORTED", hint: "this address may be an admin port; use the broker's client port (6650 by default)" },
  { status: Internal, text: decodeErrorPattern, code: "PROTOCOL" },
  { calls: ["TopicLookup", "TopicPartitions", "CreateProducer"], status: InvalidArgument, text: /invalid format/i, code: "INVALID_TOPIC" },

  // NOT_FOUND from TopicLookup is treated as a result rather than a failure; see cluster/routing/lookup.ts.

  // CreateProducer. UNAVAILABLE otherwise means that the topic is new, served elsewhere, or being deleted.
  { calls: createCalls, status: Unavailable, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { calls: createCalls, status: NotFound, text: /find the topic/i, code: "TOPIC_NOT_FOUND" },
  // For a new topic, both schema errors are wrapped in INTERNAL "unable to post the topic". The client has already
  // resolved the subject, but it may not have reached every broker yet.
  { calls: createCalls, text: /(uses|already bound to) schema subject/i, code: "SCHEMA_MISMATCH", hint: "a topic has one subject, so make its schema a union of the event types, or use another topic" },
  { calls: createCalls, status: Internal, text: /schema subject \S+ is not registered/i, code: "SCHEMA_NOT_FOUND", action: "retry-limited" },
  // The topic was assigned to another broker or unloaded mid-call, or a leader election is blocking metadata writes.
  { calls: createCalls, text: /metadata was created|served by another broker|unable to (find the topic|post)|failed to load topic/i, code: "UNAVAILABLE", action: "locate" },
  { calls: createCalls, status: AlreadyExists, text: /cannot create/i, code: "TOPIC_CONFLICT", hint: layoutHint },
  // Another client created the topic concurrently.
  { calls: createCalls, status: AlreadyExists, code: "UNAVAILABLE", action: "locate" },
  { calls: createCalls, status: FailedPrecondition, text: /requested reliable dispatch, but/i, code: "DISPATCH_MISMATCH" },
  // A producer limit is reported as RESOURCE_EXHAUSTED, or as PERMISSION_DENIED if the broker detects it late.
  { calls: createCalls, text: /producer limit/i, code: "PRODUCER_LIMIT" },
  { calls: createCalls, status: PermissionDenied, text: /exclusive/i, code: "EXCLUSIVE_PRODUCER" },
  { calls: createCalls, status: PermissionDenied, text: /not able to create the producer/i, code: "UNAVAILABLE", action: "retry-limited" },

  // SendMessage. A schema error may quote the payload, so its rules come first. A new version may not have reached the
  // topic's owner yet.
  { calls: sendCalls, status: InvalidArgument, text: /schema validation failed: schema_id \S+ version \S+ is not registered/i, code: "SCHEMA_REJECTED", action: "retry-limited" },
  { calls: sendCalls, status: InvalidArgument, text: /schema validation failed/i, code: "SCHEMA_REJECTED" },
  // The topic has moved or was deleted, or the broker has restarted. The broker checks this before it stores anything.
  { calls: sendCalls, status: Unavailable, text: /is not served by this broker/i, code: "UNAVAILABLE", action: "locate", outcome: "not-sent" },
  { calls: sendCalls, status: NotFound, text: /producer with id/i, code: "UNAVAILABLE", action: "locate", outcome: "not-sent" },
  { calls: sendCalls, status: PermissionDenied, text: /not authorized for topic/i, code: "UNAVAILABLE", action: "locate" },
  // An oversized message is reported as INVALID_ARGUMENT, or as PERMISSION_DENIED by the broker's second check.
  { calls: sendCalls, text: /exceeds maximum allowed/i, code: "MESSAGE_TOO_LARGE" },
  { calls: sendCalls, status: PermissionDenied, text: /WAL is not configured/i, code: "UNAVAILABLE", action: "retry-limited" },
  // Every storage error is reported as PERMISSION_DENIED. The write buffer fails after the message is in the log, and
  // after a disk error, the broker may write the message later.
  { calls: sendCalls, status: PermissionDenied, text: /publish the message: (other|unsupported|[\w/ ]+ error):|wal writer|write buffer/i, code: "UNAVAILABLE", action: "retry-limited", outcome: "unknown" },
];

const commonRules: readonly ErrorRule[] = [...transportRules, ...brokerRules];

// biome-ignore format: one rule per line
const fallbackRules: readonly ErrorRule[] = [
  { calls: sendCalls, status: PermissionDenied, code: "PERMISSION_DENIED", action: "health-check" },
  { calls: sendCalls, status: NotFound, code: "UNAVAILABLE", action: "health-check" },
  // The remaining status codes, with their standard gRPC meaning.
  { status: Unimplemented, code: "UNSUPPORTED", hint: "the broker does not support this call" },
  { status: Unavailable, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: Canceled, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: Aborted, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: DeadlineExceeded, code: "TIMEOUT", action: "locate", outcome: "unknown" },
  { status: ResourceExhausted, code: "UNAVAILABLE", action: "retry-limited" },
  { status: PermissionDenied, code: "PERMISSION_DENIED" },
  { calls: sendCalls, kind: "status", code: "PROTOCOL", action: "health-check", outcome: "unknown" },
  { kind: "status", code: "PROTOCOL" },
];

/** A classified failure. */
export interface Classification {
  error: DanubeError;
  action: Action;
}

/**
 * Classifies a failure using the error table. Only a {@link CallFailure} or a retryable `DanubeError` can lead to a
 * retry. `topic` is the topic or schema subject that the call refers to.
 */
export type Classifier<C extends string> = (call: C, reason: unknown, topic: string) => Classification;

/** Creates a classifier with additional rules. The rules in `priorityRules` take priority over all other rules. */
export function createClassifier<C extends string = never>(
  extraRules: readonly ErrorRule<C>[],
  ...priorityRules: ErrorRule<C>[]
): Classifier<CallName | C> {
  return classifierFromRules<CallName | C>([...priorityRules, ...commonRules, ...extraRules, ...fallbackRules]);
}

function classifierFromRules<C extends string>(table: readonly ErrorRule<C>[]): Classifier<C> {
  return (call, reason, topic) => {
    if (reason instanceof DanubeError) {
      // The error is already classified.
      const action = reason.retryable ? "retry-limited" : "fail";
      return { error: reason, action: isTokenFailure(reason) ? "retry" : action };
    }
    if (!(reason instanceof CallFailure)) {
      return {
        error: new DanubeError("PROTOCOL", `${call} for ${topic}: ${errorText(reason)}`, { cause: reason }),
        action: "fail",
      };
    }
    const message = maskName(reason.message, topic);
    const rule = table.find((candidate) => matchesRule(candidate, call, reason, message)) as ErrorRule<C>;
    const { action = "fail" } = rule;
    const outcome =
      call === "SendMessage" ? (rule.outcome ?? (reason.kind === "status" ? "rejected" : "unknown")) : undefined;
    const hint = rule.code === "NAMESPACE_NOT_FOUND" ? namespaceHint(call, topic) : rule.hint;
    const detail = hint ? [reason.message.replace(/\.$/, ""), hint].filter(Boolean).join("; ") : reason.message;
    const error = new DanubeError(rule.code, `${call} for ${topic}: ${detail}`, {
      cause: reason,
      outcome,
      retryable: action !== "fail" && action !== "health-check",
    });
    return { error: withDetails(error, rule.options && { options: rule.options }), action };
  };
}

/** Only a call that creates a topic needs the namespace to exist. */
function namespaceHint(call: string, topic: string): string | undefined {
  const command = shellCommand("danube-js namespaces create", topic.split("/").slice(1, 2));
  return call.startsWith("Create") ? `create it with \`${command}\`` : undefined;
}

export const classify: Classifier<CallName> = classifierFromRules([...commonRules, ...fallbackRules]);

/** Whether a broker may have stored the message of a send that failed in this way. */
export function mayBeStored(failure: CallFailure): boolean {
  return classify("SendMessage", failure, "").error.outcome === "unknown";
}

function matchesRule<C extends string>(rule: ErrorRule<C>, call: C, failure: CallFailure, message: string): boolean {
  const { httpStatus, resetCode, isIntercepted } = detailsOf(failure);
  return (
    (rule.calls === undefined || rule.calls.includes(call)) &&
    (rule.kind === undefined ? failure.kind === "status" : rule.kind === failure.kind) &&
    (rule.status === undefined || rule.status === failure.status) &&
    (rule.httpStatus === undefined ||
      (rule.httpStatus === "any" ? httpStatus !== undefined : rule.httpStatus === httpStatus)) &&
    (rule.resetCode === undefined || rule.resetCode === resetCode) &&
    (rule.isIntercepted === undefined || isIntercepted === true) &&
    (rule.text === undefined || rule.text.test(message))
  );
}

/** Removes the topic or subject name from a message, so that a name such as "exclusive" cannot match a rule. */
function maskName(message: string, name: string): string {
  if (name.startsWith("/")) {
    return message.replaceAll(name, "…");
  }
  // A subject name may be a single letter, so only remove it where brokers print it: in quotes or at the end.
  const masked = name === "" ? message : message.replaceAll(`'${name}'`, "'…'");
  return masked.endsWith(`: ${name}`) ? `${masked.slice(0, -name.length)}…` : masked;
}
