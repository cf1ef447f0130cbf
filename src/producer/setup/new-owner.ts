import { listSubscriptions } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { callOptionalAdmin } from "../../cluster/operations/optional-admin.ts";
import type { Arrival } from "../../cluster/routing/failovers.ts";
import type { SubscriptionSpec } from "../../provisioning/ensure-subscription.ts";
import { loadSubscriptions } from "../../provisioning/load-subscriptions.ts";

/**
 * Prepares a broker that may have just loaded a reliable topic or partition for its first messages. Resolves with whether
 * all subscriptions are known to be loaded. Never rejects.
 */
export async function prepareOwner(
  cluster: Cluster,
  { owner, kind }: Arrival,
  listed: readonly SubscriptionSpec[],
  consumerWaitMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  // A broker that continues its own log skips nothing.
  if (kind === "restart") {
    return true;
  }
  const { topic } = owner;
  const stored = (await callOptionalAdmin(cluster, topic, listSubscriptions, { name: topic }, signal))?.subscriptions;
  const options = { listed, stored, areListedLoaded: kind === "first", consumerWaitMs };
  return loadSubscriptions(cluster, owner, options, signal).catch(() => false);
}
