import { Code } from "@connectrpc/connect";
import type { FailureKind } from "../../../src/entries/main.ts";
import type { Random } from "../../support/random.ts";

// Call failures, defined independently of the error table so that each checks the other.

export interface CallFault {
  /** The failure that the client sees. If `undefined`, the call hangs until it times out. */
  failure: { kind: FailureKind; message: string; status?: Code } | undefined;
  /** Whether the broker processes the call: never, before the client sees the failure, or some time after. */
  processed: "never" | "before" | "late";
}

type Status = readonly [code: Code, message: string];

/** Calls that never reach a broker. */
const unsent = ["unreachable", "refused"] as const;
/** Calls whose connection breaks during the request or the response. */
const broken = ["lost", "silent"] as const;

const publish = (reason: string): Status => [Code.PermissionDenied, `Unable to publish the message: ${reason}`];

/** Transient errors: the broker has not accepted the message. */
const transient: readonly Status[] = [
  [Code.NotFound, "The producer with id 1 does not exist"],
  [Code.ResourceExhausted, "too many requests"],
  publish("Topic /default/t is draining or closed; retry lookup/moved"),
  publish("the producer with id 1 is not attached to topic name: /default/t"),
  [Code.Unavailable, "topic /default/t is not served by this broker any more, look it up again"],
  publish("WAL is not configured for a reliable topic"),
  publish("an unknown reason"),
];
/** Permanent errors: the broker has not accepted the message. */
const permanent: readonly Status[] = [
  [Code.Unauthenticated, "Invalid token"],
  [Code.PermissionDenied, 'no binding grants Produce on Topic("/default/t")'],
  [Code.InvalidArgument, "Message size 9 exceeds maximum allowed 8 for topic /default/t"],
  [Code.OutOfRange, "Error, decoded message length too large: found 9 bytes, the limit is: 8 bytes"],
  [Code.Internal, "failed to decode Protobuf message: invalid tag value: 0"],
  [Code.Unimplemented, "no such method"],
  [Code.InvalidArgument, "schema validation failed: not what the schema says"],
];
/** Errors from the broker or a proxy after which the message may have been accepted. */
const ambiguous: readonly Status[] = [
  [Code.Unavailable, "upstream connect error"],
  [Code.Canceled, "stream closed"],
  [Code.Aborted, "aborted"],
  [Code.DeadlineExceeded, "too late"],
  [Code.Unknown, "transport error"],
  publish("wal writer channel closed"),
  publish("write buffer is full"),
];

/** Errors for calls other than SendMessage, mostly transient. */
const byMethod: Record<string, readonly Status[]> = {
  TopicLookup: [[Code.Unavailable, "starting"]],
  TopicPartitions: [[Code.Unavailable, "starting"]],
  HealthCheck: [[Code.Internal, "no"]],
  CreateProducer: [
    [Code.Unavailable, "The topic metadata was created, need to redo the lookup to find the correct broker"],
    [Code.Unavailable, "The topic exists but is served by another broker, redo the Lookup request"],
    [Code.PermissionDenied, "Not able to create the Producer: Unable to find the topic: /default/t"],
    [Code.Internal, "The broker unable to post the topic to metadata store, due to error: timeout"],
    [Code.AlreadyExists, "Topic '/default/t' already exists"],
  ],
};

/** Picks a random fault for a call of `method`. `mayBePermanent` also allows non-retryable faults. */
export function drawFault(random: Random, method: string, mayBePermanent: boolean): CallFault {
  const processed = () => random.pick(["never", "before", "late"] as const);
  const status = ([status, message]: Status): CallFault["failure"] => ({ kind: "status", message, status });
  const sending = method === "SendMessage";
  const faults: (() => CallFault)[] = [
    () => ({ failure: { kind: random.pick(unsent), message: "cannot connect" }, processed: "never" }),
    () => ({ failure: { kind: random.pick(broken), message: "the connection broke" }, processed: processed() }),
    () => ({ failure: undefined, processed: processed() }),
    () => ({ failure: status(random.pick(sending ? transient : (byMethod[method] ?? transient))), processed: "never" }),
  ];
  if (sending) {
    faults.push(() => ({ failure: status(random.pick(ambiguous)), processed: processed() }));
  }
  if (mayBePermanent && random.below(8) === 0) {
    return random.pick<CallFault>([
      { failure: status(random.pick(permanent)), processed: "never" },
      { failure: { kind: "untrusted", message: "untrusted certificate" }, processed: "never" },
      { failure: { kind: "forbidden", message: "connection denied" }, processed: "never" },
      { failure: { kind: "garbled", message: "<html>" }, processed: processed() },
    ]);
  }
  return random.pick(faults)();
}
