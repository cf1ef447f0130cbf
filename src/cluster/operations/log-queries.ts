import { TopicLookupResponse_LookupType as LookupType, topicLookup } from "../../../gen/danube/danube_api_wire.ts";
import { CallFailure, isStatusFailure } from "../../transport/call-failure.ts";
import { NotFound } from "../../wire/code.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";

// A broker that is queried about the log of a topic that it has not loaded opens a writable log, and keeps it. If the
// topic moves there later, offsets restart and subscriptions skip messages. An assignment or a cached owner does not
// prove that the topic is loaded, so a lookup on the same broker precedes these calls.

const logCalls: readonly string[] = [
  "ExplainConsumerStall",
  "GetTopicTimeRange",
  "PeekMessages",
  "ReplayDlq",
  "SeekSubscription",
];

/** Whether the call may open the log of its topic. */
export function opensLog({ name }: { name: string }): boolean {
  return logCalls.includes(name);
}

/** Whether the broker has loaded the topic. Rejects if the topic has no owner. */
async function hasLoaded(query: RpcInvoker, topic: string): Promise<boolean> {
  return (await query(topicLookup, { topic })).responseType === LookupType.Connect;
}

/** Rejects with a transient `CallFailure` unless the broker has loaded the topic. */
export async function checkLoaded(query: RpcInvoker, topic: string): Promise<void> {
  const isLoaded = await hasLoaded(query, topic).catch((reason) =>
    isStatusFailure(reason) && reason.status === NotFound ? false : Promise.reject(reason),
  );
  if (!isLoaded) {
    throw new CallFailure("refused", `the broker does not currently serve ${topic}`);
  }
}
