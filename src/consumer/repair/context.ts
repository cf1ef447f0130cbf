import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { supportsExtendVisibility } from "../../protocol/feature-probes.ts";
import type { PartitionOptions } from "../partition/interfaces.ts";

export interface RepairContext {
  readonly cluster: Cluster;
  readonly options: PartitionOptions;
  readonly admin: Admin;
  /** Aborts when the consumer closes. */
  readonly closing: AbortSignal;
  /** Emits an `ADMIN_FAILED` warning. `operation` is the operation that failed, as a verb phrase. */
  reportFailure(operation: string, error: unknown): void;
}

/**
 * Checks whether the broker runs Danube 0.16 or earlier. Later versions skip expired and canceled messages, so neither
 * an offset gap nor a probe proves that those versions have lost a message.
 */
export async function needsRepairs({ cluster, options }: RepairContext, signal: AbortSignal): Promise<boolean> {
  const { target } = await cluster.ownership.owner(options.topicName, signal);
  return !(await supportsExtendVisibility(cluster.brokers, target, { timeoutMs: cluster.attemptTimeoutMs, signal }));
}

/** Call this before opening a consumer. The topic may have moved since a check cached its owner. */
export function markOwnerStale({ cluster, options }: RepairContext): void {
  cluster.ownership.markStale(options.topicName);
}
