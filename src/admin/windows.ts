import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { parseTopicOrPartition } from "../cluster/names/topic-name.ts";
import { DanubeError } from "../errors.ts";
import { checkNonEmptyString } from "../lib/check.ts";
import { checkWindow } from "../wire/window.ts";
import type { AdminSubscriptions, TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { metadataStoreFailure } from "./errors.ts";
import { listVisibleTopics, selectPartitions, topicNotFoundError } from "./find-topics.ts";
import { retryWhile } from "./retry-while.ts";

const { getSubscriptionDispatchConfig, setSubscriptionDispatchConfig } = TopicAdmin.method;

/** Reads the window of a topic or partition, without checking that it exists. */
export async function fetchWindow(calls: AdminCalls, topic: string, subscription: string): Promise<number | undefined> {
  const { dispatchConfig } = await calls.call(getSubscriptionDispatchConfig, { topic, subscription }, topic);
  return dispatchConfig?.maxUnackedMessages;
}

export function createWindowMethods(calls: AdminCalls): Pick<AdminSubscriptions, "window" | "setWindow"> {
  /** Brokers accept any name in both calls, including the base name of a partitioned topic, where it has no effect. */
  async function findParts(topic: string): Promise<[TopicSummary, ...TopicSummary[]]> {
    const [first, ...others] = selectPartitions(topic, await listVisibleTopics(calls, topic));
    if (!first) {
      throw topicNotFoundError(topic);
    }
    return [first, ...others];
  }

  return {
    async window(topic, subscription) {
      topic = parseTopicOrPartition(topic);
      checkNonEmptyString("subscription", subscription);
      const [{ topic: name }] = await findParts(topic);
      return fetchWindow(calls, name, subscription);
    },

    async setWindow(topic, subscription, size) {
      topic = parseTopicOrPartition(topic);
      checkNonEmptyString("subscription", subscription);
      checkWindow("size", size);
      const parts = await findParts(topic);
      if (parts[0].dispatch !== "reliable") {
        throw new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable, so its subscriptions have no window`);
      }
      for (const { topic: name } of parts) {
        const request = { topic: name, subscription, dispatchConfig: { maxUnackedMessages: size } };
        await retryWhile(metadataStoreFailure, () => calls.call(setSubscriptionDispatchConfig, request, name));
      }
    },
  };
}
