import { type CallName, type Classifier, createClassifier, type ErrorRule } from "../cluster/errors/error-table.ts";
import { inadequateSecurity } from "../transport/http2/error-code.ts";
import { FailedPrecondition, InvalidArgument, NotFound, PermissionDenied, ResourceExhausted } from "../wire/code.ts";

/** The calls that the error table classifies. */
export type ConsumerCall = "Subscribe" | "ReceiveMessages";

const subscribeCalls: readonly ConsumerCall[] = ["Subscribe"];

// Most Subscribe failures have the status PERMISSION_DENIED and the message "Not able to subscribe to the topic …". The
// messages include subscription and consumer names, which can be arbitrary strings.
// biome-ignore format: a table with one row per line
const consumerRules: readonly ErrorRule<ConsumerCall>[] = [
  { calls: subscribeCalls, status: InvalidArgument, text: /invalid format/i, code: "INVALID_TOPIC" },
  { calls: subscribeCalls, status: FailedPrecondition, text: /is non-reliable and keeps no history/i, code: "DISPATCH_MISMATCH" },
  { calls: subscribeCalls, status: ResourceExhausted, text: /consumer limit/i, code: "CONSUMER_LIMIT" },
  { calls: subscribeCalls, status: PermissionDenied, text: /not allowed to create the subscription|(subscription|consumer) limit (per \S+ )?reached/i, code: "CONSUMER_LIMIT" },
  { calls: subscribeCalls, status: PermissionDenied, text: /exclusive subscription can't be shared/i, code: "EXCLUSIVE_CONSUMER", hint: 'it accepts only the name of its current consumer, until that one closes or has been disconnected for 30 s; give every consumer the same "type" and "name"', options: ["type", "name"] },
  // Metadata cannot be written while the topic is being unloaded or the brokers are electing a leader.
  { calls: subscribeCalls, status: PermissionDenied, text: /not able to subscribe/i, code: "UNAVAILABLE", action: "locate" },
  // While a topic moves between owners, every broker reports it as not found. The subscription has already checked that
  // the topic exists.
  { calls: subscribeCalls, status: NotFound, code: "TOPIC_NOT_FOUND", action: "locate" },
  // The consumer has expired, the broker has restarted or the topic was unloaded. See `normalizeStatus` for the status.
  { calls: ["ReceiveMessages"], status: NotFound, code: "UNAVAILABLE", action: "locate" },
];

// biome-ignore format: a table with one row per line
const overrideRules: readonly ErrorRule<CallName | ConsumerCall>[] = [
  { kind: "reset", resetCode: inadequateSecurity, code: "PERMISSION_DENIED" },
  // Treating a reset as permanent would end the subscription whenever a proxy restarts.
  { calls: ["TopicLookup", "Subscribe", "ReceiveMessages"], kind: "reset", code: "UNAVAILABLE", action: "locate" },
];

export const classifyConsumerError: Classifier<CallName | ConsumerCall> = createClassifier<CallName | ConsumerCall>(
  consumerRules,
  ...overrideRules,
);
