import { type CallName, type Judge, judgeWith, type Row } from "../cluster/error-table.ts";
import { inadequateSecurity } from "../transport/http2/error-code.ts";
import { InvalidArgument, NotFound, PermissionDenied, ResourceExhausted } from "../wire/code.ts";

/** The calls whose failures have rows in the error table. Those of Ack mean nothing: the message comes again. */
export type ConsumerCall = "Subscribe" | "ReceiveMessages";

const subscribe: readonly ConsumerCall[] = ["Subscribe"];

// Most of Subscribe's failures are PERMISSION_DENIED "Not able to subscribe to the topic …". They have the names of subscriptions and
// consumers in them, which may be any words.
// biome-ignore format: a table, with a row a line
const consumerRows: readonly Row<ConsumerCall>[] = [
  { calls: subscribe, status: InvalidArgument, text: /invalid format/i, code: "INVALID_TOPIC" },
  { calls: subscribe, status: ResourceExhausted, text: /consumer limit/i, code: "CONSUMER_LIMIT" },
  { calls: subscribe, status: PermissionDenied, text: /not allowed to create the subscription|(subscription|consumer) limit (per \S+ )?reached/i, code: "CONSUMER_LIMIT" },
  { calls: subscribe, status: PermissionDenied, text: /exclusive subscription can't be shared/i, code: "EXCLUSIVE_CONSUMER" },
  { calls: subscribe, status: PermissionDenied, text: /should not get here/i, code: "PROTOCOL", hint: "the broker does not know this type of subscription" },
  // The topic is being unloaded, or the brokers elect a leader, and nothing can be written to the metadata.
  { calls: subscribe, status: PermissionDenied, text: /not able to subscribe/i, code: "UNAVAILABLE", action: "locate" },
  // Between two owners no broker knows it: the subscription has looked whether it exists.
  { calls: subscribe, status: NotFound, code: "TOPIC_NOT_FOUND", action: "locate" },
  // The id is gone with its broker, or with the topic.
  { calls: ["ReceiveMessages"], status: NotFound, code: "UNAVAILABLE", action: "locate" },
];

// biome-ignore format: a table, with a row a line
const overriding: readonly Row<ConsumerCall>[] = [
  { status: PermissionDenied, text: /no binding grants Consume on Cluster/i, code: "PERMISSION_DENIED", hint: "subscribers need the permission Consume on the whole cluster: one on the topic or its namespace is enough from Danube 0.17 on" },
  { kind: "reset", resetCode: inadequateSecurity, code: "PERMISSION_DENIED" },
  // A final failure would end the subscription, however briefly a proxy restarts.
  { calls: ["Subscribe", "ReceiveMessages"], kind: "reset", code: "UNAVAILABLE", action: "locate" },
];

export const judgeConsumer: Judge<CallName | ConsumerCall> = judgeWith(consumerRows, ...overriding);
