import { listSubscriptions } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { callOptionalAdmin } from "../../cluster/operations/optional-admin.ts";
import type { Arrival } from "../../cluster/routing/failovers.ts";
import { loadSubscriptions, selectSubscriptions } from "../../provisioning/load-subscriptions.ts";
import { CursorRepair, type RepairOptions } from "./cursor-repair.ts";

export interface PreparedOwner {
  /** Whether all subscriptions are known to be loaded. */
  readonly areAllLoaded: boolean;
  /** Set if a step remains for after the next acknowledgement. Never rejects. */
  readonly finish?: ((signal: AbortSignal) => Promise<unknown>) | undefined;
}

interface Circumstances {
  /** How long running consumers may need to return. */
  readonly consumerWaitMs: number;
  /** Whether the same broker has come back without the messages that it had acknowledged. */
  readonly isLogLost: boolean;
}

/** Prepares a broker that may have just loaded a reliable topic or partition for its first messages. Never rejects. */
export async function prepareOwner(
  cluster: Cluster,
  arrival: Arrival,
  options: RepairOptions,
  { consumerWaitMs, isLogLost }: Circumstances,
  signal: AbortSignal,
): Promise<PreparedOwner> {
  const { owner, kind, ownSubscriptions } = arrival;
  // A broker that continues its own log skips nothing.
  if (kind === "restart" && !isLogLost) {
    return { areAllLoaded: true };
  }
  const { topic } = owner;
  const { subscriptions: listed = [] } = options;
  const stored = (await callOptionalAdmin(cluster, topic, listSubscriptions, { name: topic }, signal))?.subscriptions;
  const cursors = new CursorRepair(cluster, arrival, options);
  if (kind === "move" || isLogLost) {
    await cursors.beforeLoading(selectSubscriptions({ listed, stored }).loadable, signal);
  }
  const unattended: string[] = [];
  const onUnattended = (names: readonly string[]) => unattended.push(...names);
  const loading = { listed, ownSubscriptions, stored, areListedLoaded: kind === "first", consumerWaitMs, onUnattended };
  const areAllLoaded = await loadSubscriptions(cluster, owner, loading, signal).catch(() => false);

  async function finish(signal: AbortSignal): Promise<void> {
    if ((await cursors.afterSending(signal)).length > 0) {
      const reloading = {
        listed,
        ownSubscriptions,
        stored,
        areListedLoaded: false,
        consumerWaitMs: 0,
        isUnattended: true,
      };
      await loadSubscriptions(cluster, owner, reloading, signal).catch(() => {});
    }
  }

  return { areAllLoaded, finish: (await cursors.beforeSending(unattended, signal)) ? finish : undefined };
}
