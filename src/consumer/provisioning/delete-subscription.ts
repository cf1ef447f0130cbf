import { unsubscribe } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { forgetSubscription } from "../../cluster/topics/subscription-epochs.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";

export const deletionFeature: FeatureRequirement = {
  name: "deleting a subscription",
  alternative: 'alternatively, pass "admin" to subscribe()',
};
const timeoutMs = 2_000;
/**
 * Delay before deleting a subscription. Brokers reject the deletion until they notice that the consumer has
 * disconnected.
 */
const disconnectWaitMs = 50;

type SubscriptionRef = { topic: string; subscription: string; admin?: Admin | undefined };
type PartitionList = readonly { topic: string }[];

/** Deletes a subscription whose consumer was closed. Returns the first failure, if any. */
export async function deleteSubscription(
  cluster: Cluster,
  { topic: baseTopic, subscription, admin }: SubscriptionRef,
  partitions: PartitionList,
): Promise<Error | undefined> {
  const { signal, end } = timeLimit(timeoutMs);
  await sleep(disconnectWaitMs);
  const results = await Promise.allSettled(
    partitions.map(({ topic }) =>
      queryOwner<unknown>(cluster, deletionFeature, topic, signal, (query) =>
        admin
          ? unlessAborted(admin.subscriptions.unsubscribe(topic, subscription), signal)
          : query(unsubscribe, { topic, subscription }),
      ),
    ),
  );
  end();
  forgetSubscription(baseTopic, subscription);
  return results.find((result) => result.status === "rejected")?.reason;
}
