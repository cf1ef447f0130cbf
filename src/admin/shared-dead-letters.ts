import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import type { AdminCalls } from "./calls.ts";
import { namespaceOf, topicsIn } from "./find-topics.ts";

const { listSubscriptions, getSubscriptionFailurePolicy } = TopicAdmin.method;

/** Returns another topic or partition in the namespace of `topic` whose failure policy uses `deadLetterTopic`. */
export async function otherTopicUsing(
  calls: AdminCalls,
  deadLetterTopic: string,
  topic: string,
): Promise<string | undefined> {
  // Brokers derive the default name from the topic, so no other topic uses it.
  if (deadLetterTopic === `${topic}-dlq`) {
    return undefined;
  }
  const all = await topicsIn(calls, namespaceOf(topic));
  for (const { topic: other } of all.filter((one) => one.topic !== topic && one.dispatch === "reliable")) {
    const { subscriptions } = await calls.call(listSubscriptions, { name: other }, other);
    for (const subscription of subscriptions) {
      const { failurePolicy } = await calls.call(getSubscriptionFailurePolicy, { topic: other, subscription }, other);
      if (failurePolicy?.deadLetterTopic === deadLetterTopic) {
        return other;
      }
    }
  }
  return undefined;
}
