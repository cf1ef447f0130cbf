import { ConsumerRequest_SubscriptionType as WireType } from "../../gen/danube/danube_api_wire.ts";
import { getSubscriptionFailurePolicy } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { checkLoaded, opensLog } from "../cluster/operations/log-queries.ts";
import { hasListedCursor } from "../cluster/operations/topic-admin.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import type { RpcInvoker } from "../wire/rpc.ts";

/**
 * Returns the type that a subscription had before its owner unloaded it. `"unknown"` stands for an existing one that is
 * exclusive or has no type yet, which brokers report alike. Resolves with `undefined` if nothing proves that it exists,
 * or if the admin API is unavailable.
 */
export async function findStoredType(
  { brokers, attemptTimeoutMs }: Cluster,
  { target, topic }: Owner,
  subscription: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<WireType | "unknown" | undefined> {
  const limits = { timeoutMs: Math.min(attemptTimeoutMs, timeoutMs), signal, isOptional: true };
  const query: RpcInvoker = async (rpc, request) => {
    if (opensLog(rpc)) {
      await checkLoaded(query, topic);
    }
    return brokers.unary(target, rpc, request, limits);
  };
  try {
    const { subscriptionType } = await query(getSubscriptionFailurePolicy, { topic, subscription });
    if (subscriptionType !== WireType.Exclusive) {
      return subscriptionType as WireType;
    }
    return (await hasListedCursor(query, topic, subscription)) ? "unknown" : undefined;
  } catch {
    return undefined;
  }
}
