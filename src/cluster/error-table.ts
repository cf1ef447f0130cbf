import { DanubeError, type DanubeErrorCode, type SendOutcome } from "../errors.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { errorText } from "../lib/user-callbacks.ts";
import { CallFailure, type FailureKind } from "../transport/call-failure.ts";
import { inadequateSecurity } from "../transport/http2/error-code.ts";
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
} from "../wire/code.ts";
import { nameHint } from "./topic-name.ts";

/** What the brokers' Protobuf decoder says of a request that it cannot read. */
export const undecodable: RegExp = /failed to decode|invalid wire type|buffer underflow|invalid tag|invalid varint/i;

// What each failure of each call means, and what recovery does about it. Brokers overload UNAVAILABLE,
// PERMISSION_DENIED and ALREADY_EXISTS, so some rows go by the text, without regard to case or to what stands
// around it. The first row that fits decides. No row makes a loop: "again" is counted, "outlast" is timed, "locate" is bounded by
// the time of the call and slowed by the backoff. Code that makes other calls adds their rows with
// `judgeWith`.

/** The calls that every producer makes. */
export type CallName =
  | "TopicLookup"
  | "TopicPartitions"
  | "CreateProducer"
  | "SendMessage"
  | "HealthCheck"
  | "Authenticate";

export type Action =
  /** Final: the caller gets the error. */
  | "fail"
  /** The same call to the same broker, a few times. */
  | "again"
  /** The same call to the same broker, for some seconds: a proxy may be restarting. */
  | "outlast"
  /** The same call, for as long as it takes: the broker did not begin with it. */
  | "repeat"
  /** Forget the owner and the producer, look up, create the producer, make the call again; until the time is over. */
  | "locate"
  /** The text is new to us: the broker's HealthCheck of the producer decides between "locate" and "fail". */
  | "ask";

export interface Row<C extends string = CallName> {
  /** The calls it is about; left out: every call. */
  calls?: readonly C[];
  kind?: FailureKind;
  status?: number;
  /** Must occur in the broker's message. */
  text?: RegExp;
  /** The status of a response that was not gRPC. */
  httpStatus?: number;
  /** The error code of an RST_STREAM frame. */
  resetCode?: number;
  code: DanubeErrorCode;
  /** Default `"fail"`. */
  action?: Action;
  /** What is known about the message when the call was SendMessage. Default: `"rejected"` for a status, else `"unknown"`. */
  outcome?: SendOutcome;
  /** What to do about it, where the broker's words do not tell. Those themselves are in test/errors/rows. */
  hint?: string;
  /** The options that `hint` mentions. */
  options?: readonly string[];
}

const create: readonly CallName[] = ["CreateProducer"];
const send: readonly CallName[] = ["SendMessage"];

// biome-ignore format: a table, with a row a line
const rows: readonly Row[] = [
  // The way to the broker.
  { kind: "unreachable", code: "UNAVAILABLE", action: "locate", outcome: "not-sent" },
  { kind: "silent", code: "UNAVAILABLE", action: "locate" },
  { kind: "refused", code: "UNAVAILABLE", action: "repeat", outcome: "not-sent" },
  { kind: "lost", code: "UNAVAILABLE", action: "locate" },
  // The other codes of RST_STREAM stand for statuses that may pass.
  { kind: "reset", resetCode: inadequateSecurity, code: "PERMISSION_DENIED" },
  // A proxy restarts, or the broker's handler has crashed, and would again. Callers wait for other calls, and should hear soon.
  { calls: ["TopicLookup", "TopicPartitions", "CreateProducer", "SendMessage"], kind: "reset", code: "UNAVAILABLE", action: "outlast" },
  { kind: "reset", code: "UNAVAILABLE", action: "again" },
  { kind: "deadline", code: "TIMEOUT", action: "locate" },
  { kind: "aborted", code: "CANCELED" },
  { kind: "untrusted", code: "PROTOCOL", outcome: "not-sent" },
  { kind: "forbidden", httpStatus: 407, code: "UNAUTHENTICATED", outcome: "not-sent" },
  { kind: "forbidden", code: "PERMISSION_DENIED", outcome: "not-sent" },
  { kind: "garbled", code: "PROTOCOL" },

  // Any call: the client's rights, and whether broker and client understand each other.
  { status: Unauthenticated, code: "UNAUTHENTICATED" },
  { status: FailedPrecondition, text: /JWT support is not enabled/i, code: "UNAUTHENTICATED" },
  { status: PermissionDenied, text: /no binding grants/i, code: "PERMISSION_DENIED" },
  // From a proxy in front of the broker.
  { status: PermissionDenied, httpStatus: 403, code: "PERMISSION_DENIED" },
  { status: OutOfRange, text: /message length too large/i, code: "MESSAGE_TOO_LARGE" },
  { calls: ["Authenticate"], status: InvalidArgument, text: /api key/i, code: "UNAUTHENTICATED" },
  { calls: ["Authenticate"], status: Unimplemented, code: "UNSUPPORTED", hint: 'brokers from 0.11 on want a JWT as "token"', options: ["token"] },
  { status: Internal, text: undecodable, code: "PROTOCOL" },
  { calls: ["TopicLookup", "TopicPartitions", "CreateProducer"], status: InvalidArgument, text: /invalid format/i, code: "INVALID_TOPIC", hint: nameHint },

  // TopicLookup's NOT_FOUND is an answer, not a failure: cluster/lookup.ts.

  // CreateProducer.
  { calls: create, status: Unavailable, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { calls: create, status: NotFound, text: /find the topic/i, code: "TOPIC_NOT_FOUND" },
  // It was made for another broker, or unloaded between two steps of this one; or the brokers elect a leader, and nothing can be written to the metadata.
  { calls: create, text: /metadata was created|served by another broker|unable to (find the topic|post)|failed to load topic/i, code: "UNAVAILABLE", action: "locate" },
  { calls: create, status: AlreadyExists, text: /base name/i, code: "TOPIC_CONFLICT", hint: "any topic that begins so counts as one" },
  { calls: create, status: AlreadyExists, text: /cannot create/i, code: "TOPIC_CONFLICT" },
  // Two clients created it at once, and the other one was faster.
  { calls: create, status: AlreadyExists, code: "UNAVAILABLE", action: "locate" },
  { calls: create, status: FailedPrecondition, text: /dispatch strategy does not match/i, code: "DISPATCH_MISMATCH" },
  { calls: create, status: FailedPrecondition, text: /uses schema subject/i, code: "SCHEMA_MISMATCH" },
  // Subjects are asked for before; one that is there takes a moment to get about in a cluster.
  { calls: create, status: FailedPrecondition, text: /failed to assign schema|schema \S+ not found in registry/i, code: "SCHEMA_NOT_FOUND", action: "again" },
  // RESOURCE_EXHAUSTED, or PERMISSION_DENIED where it is noticed late.
  { calls: create, text: /producer limit/i, code: "PRODUCER_LIMIT" },
  { calls: create, status: PermissionDenied, text: /exclusive/i, code: "EXCLUSIVE_PRODUCER" },
  { calls: create, status: PermissionDenied, text: /not able to create the producer/i, code: "UNAVAILABLE", action: "again" },

  // SendMessage. All but three of its failures are PERMISSION_DENIED "Unable to publish the message: …".
  { calls: send, status: NotFound, text: /producer with id/i, code: "UNAVAILABLE", action: "locate" },
  // INVALID_ARGUMENT, or PERMISSION_DENIED by a second check.
  { calls: send, text: /exceeds maximum allowed/i, code: "MESSAGE_TOO_LARGE" },
  { calls: send, status: PermissionDenied, text: /draining or closed|not (attached to|authorized for) topic|topic \S+ not found in (registry|worker)/i, code: "UNAVAILABLE", action: "locate" },
  // The number gets about in a cluster after the subject.
  { calls: send, status: PermissionDenied, text: /schema id \S+ not found/i, code: "SCHEMA_REJECTED", action: "again" },
  { calls: send, status: PermissionDenied, text: /missing schema_id|schema subject mismatch|requires schema|payload validation failed|schema version not found|failed to create validator/i, code: "SCHEMA_REJECTED" },
  { calls: send, status: PermissionDenied, text: /WAL is not configured/i, code: "UNAVAILABLE", action: "again" },
  // The message may be in the log already.
  { calls: send, status: PermissionDenied, text: /wal writer|write buffer/i, code: "UNAVAILABLE", action: "again", outcome: "unknown" },
  { calls: send, status: PermissionDenied, code: "PERMISSION_DENIED", action: "ask" },
  { calls: send, status: NotFound, code: "UNAVAILABLE", action: "ask" },
];

// biome-ignore format: a table, with a row a line
const remainder: readonly Row[] = [
  // What is left of the codes, in gRPC's own sense of them.
  { status: Unimplemented, code: "UNSUPPORTED", hint: "the broker does not have the call" },
  { status: Unavailable, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: Canceled, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: Aborted, code: "UNAVAILABLE", action: "locate", outcome: "unknown" },
  { status: DeadlineExceeded, code: "TIMEOUT", action: "locate", outcome: "unknown" },
  { status: ResourceExhausted, code: "UNAVAILABLE", action: "again" },
  { status: PermissionDenied, code: "PERMISSION_DENIED" },
  { calls: send, kind: "status", code: "PROTOCOL", action: "ask", outcome: "unknown" },
  { kind: "status", code: "PROTOCOL" },
];

/** A failure, understood. */
export interface Verdict {
  error: DanubeError;
  action: Action;
}

/**
 * Looks `reason` up in the table. What is no {@link CallFailure} is final and passed on as it is. `topic` is what the
 * call was about: a topic, or a schema's subject.
 */
export type Judge<C extends string> = (call: C, reason: unknown, topic: string) => Verdict;

/** A judge of other calls, too, by their rows. `first`: rows that go before those of any call. */
export function judgeWith<C extends string = never>(
  others: readonly Row<C>[],
  ...first: Row<C>[]
): Judge<CallName | C> {
  return judgeBy<CallName | C>([...first, ...rows, ...others, ...remainder]);
}

function judgeBy<C extends string>(table: readonly Row<C>[]): Judge<C> {
  return (call, reason, topic) => {
    if (reason instanceof DanubeError) {
      // Already understood: that of a token function that failed may pass.
      return { error: reason, action: reason.retryable ? "again" : "fail" };
    }
    if (!(reason instanceof CallFailure)) {
      return {
        error: new DanubeError("PROTOCOL", `${call} for ${topic}: ${errorText(reason)}`, { cause: reason }),
        action: "fail",
      };
    }
    const words = withoutName(reason.message, topic);
    const row = table.find((candidate) => fits(candidate, call, reason, words)) as Row<C>;
    const { action = "fail" } = row;
    const outcome =
      call === "SendMessage" ? (row.outcome ?? (reason.kind === "status" ? "rejected" : "unknown")) : undefined;
    const why = [reason.message, row.hint].filter(Boolean).join("; ");
    const error = new DanubeError(row.code, `${call} for ${topic}: ${why}`, {
      cause: reason,
      outcome,
      retryable: action !== "fail" && action !== "ask",
    });
    return { error: withDetails(error, row.options && { options: row.options }), action };
  };
}

export const judge: Judge<CallName> = judgeBy([...rows, ...remainder]);

function fits<C extends string>(row: Row<C>, call: C, failure: CallFailure, words: string): boolean {
  const { httpStatus, resetCode } = detailsOf(failure);
  return (
    (row.calls === undefined || row.calls.includes(call)) &&
    (row.kind === undefined ? failure.kind === "status" : row.kind === failure.kind) &&
    (row.status === undefined || row.status === failure.status) &&
    (row.httpStatus === undefined || row.httpStatus === httpStatus) &&
    (row.resetCode === undefined || row.resetCode === resetCode) &&
    (row.text === undefined || row.text.test(words))
  );
}

/** A topic may be called anything, also "exclusive", and a subject "schema": names are no part of the broker's words. */
function withoutName(message: string, name: string): string {
  if (name.startsWith("/")) {
    return message.replaceAll(name, "…");
  }
  // Subjects may be as short as a letter: only what stands where brokers put them, in quotes or at the end.
  const plain = name === "" ? message : message.replaceAll(`'${name}'`, "'…'");
  return plain.endsWith(`: ${name}`) ? `${plain.slice(0, -name.length)}…` : plain;
}
