import { type ConsumerRequest, closeConsumer, subscribe } from "../../gen/danube/danube_api_wire.ts";
import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import {
  explainConsumerStall,
  getSubscriptionFailurePolicy,
  listSubscriptions,
  unsubscribe,
} from "../../gen/danube_admin/danube_admin_wire.ts";
import { hasConsumers, toDiagnosis } from "../cluster/operations/topic-admin.ts";
import { forgetSubscription } from "../cluster/topics/subscription-epochs.ts";
import { DanubeError } from "../errors.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, matchesBrokerMessage } from "./errors.ts";
import { waitUntilListed } from "./find-topics.ts";
import { type OwnerAccess, ownerOf } from "./owners.ts";

/**
 * Deletes a subscription from one topic or partition. Resolves with `false` if it turns out not to exist.
 *
 * A broker deletes only a subscription that it has loaded, and otherwise reports "active consumers". That happens on
 * every broker but the owner, and on the owner after a seek, a move or a restart.
 */
export async function unsubscribeFrom(calls: AdminCalls, topic: string, subscription: string): Promise<boolean> {
  let existed = true;
  try {
    await calls.call(TopicAdmin.method.unsubscribe, { topic, subscription }, `${subscription} on ${topic}`);
  } catch (error) {
    if (!hasErrorCode(error, "EXCLUSIVE_CONSUMER")) {
      throw error;
    }
    existed = await unsubscribeOnOwner(ownerOf(calls, topic), subscription);
  }
  forgetSubscription(topic, subscription);
  return existed;
}

async function unsubscribeOnOwner(owner: OwnerAccess, subscription: string): Promise<boolean> {
  const { topic } = owner;
  const invoke = owner.invokerFor(`${subscription} on ${topic}`);
  const request = { topic, subscription };
  try {
    await invoke(unsubscribe, request);
    return true;
  } catch (error) {
    if (
      !hasErrorCode(error, "EXCLUSIVE_CONSUMER") ||
      hasConsumers(toDiagnosis(await invoke(explainConsumerStall, request), subscription))
    ) {
      throw error;
    }
  }
  const { failurePolicy, subscriptionType } = await invoke(getSubscriptionFailurePolicy, request);
  await loadSubscription(owner, subscription, subscriptionType as ConsumerRequest["subscriptionType"]);
  await invoke(unsubscribe, request);
  // A listed name without a policy was either created by a seek, or is the start of a name with a slash, which stays.
  const isGone = async () => !(await invoke(listSubscriptions, { name: topic })).subscriptions.includes(subscription);
  return failurePolicy !== undefined || waitUntilListed(isGone);
}

/**
 * Makes the owner load a subscription, with a consumer that opens no stream and so receives nothing. The first consumer
 * sets the type, which matters if another one connects before the deletion.
 */
async function loadSubscription(
  { topic, invoke }: OwnerAccess,
  subscription: string,
  subscriptionType: ConsumerRequest["subscriptionType"],
): Promise<void> {
  // Unique, because a consumer with the name of another ends that one's stream.
  const consumerName = `danube-js-unsubscribe-${crypto.randomUUID()}`;
  const { consumerId } = await invoke(subscribe, {
    topicName: topic,
    subscription,
    subscriptionType,
    consumerName,
  }).catch((cause: DanubeError) => {
    const isDenied = matchesBrokerMessage(cause, /no binding grants/i);
    if (!isDenied && cause.code !== "UNSUPPORTED") {
      throw cause;
    }
    const problem = `cannot delete ${subscription} on ${topic}: the broker has not loaded it since a seek, a move or a restart`;
    const requirement = isDenied ? "grant the Consume permission" : "connect to a port that also serves clients";
    throw new DanubeError(cause.code, `${problem}; ${requirement}, or start and close a consumer first`, { cause });
  });
  // The deletion does not depend on this call, and the broker removes an idle consumer after 30 s anyway.
  await invoke(closeConsumer, { consumerId }).catch(() => {});
}

/** Adds the partitions that have already lost the subscription to the error of a later one. */
export function withDeletedPartitions(error: unknown, deleted: readonly string[]): unknown {
  if (error instanceof DanubeError && deleted.length > 0) {
    const { code, message, cause, retryable } = error;
    const effect = `the subscription was already deleted from ${deleted.join(", ")}`;
    return withDetails(new DanubeError(code, `${message}; ${effect}`, { cause, retryable }), detailsOf(error));
  }
  return error;
}
