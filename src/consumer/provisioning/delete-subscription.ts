import { unsubscribe } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { askOwner, type NewFeature } from "../../cluster/routing/admin-query.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import { forgetSubscription } from "../../protocol/subscription-epochs.ts";

export const deletion: NewFeature = {
  name: "deleting a subscription",
  instead: 'alternatively, pass "admin" to subscribe()',
};
const limitMs = 2_000;
/**
 * Delay before deleting a subscription. Brokers reject the deletion until they notice that the consumer has
 * disconnected.
 */
const goneMs = 50;

type Named = { topic: string; subscription: string; admin?: Admin | undefined };
type Parts = readonly { topic: string }[];

/** Deletes a subscription whose consumer was closed. Returns the first failure, if any. */
export async function deleteSubscription(
  cluster: Cluster,
  { topic: wholeTopic, subscription, admin }: Named,
  parts: Parts,
): Promise<Error | undefined> {
  const { signal, end } = timeLimit(limitMs);
  await sleep(goneMs);
  const results = await Promise.allSettled(
    parts.map(({ topic }) =>
      askOwner<unknown>(cluster, deletion, topic, signal, (ask) =>
        admin
          ? unlessAborted(admin.subscriptions.unsubscribe(topic, subscription), signal)
          : ask(unsubscribe, { topic, subscription }),
      ),
    ),
  );
  end();
  forgetSubscription(wholeTopic, subscription);
  return results.find((one) => one.status === "rejected")?.reason;
}
