import { setBounded } from "../../lib/bounded-collections.ts";
import type { RpcMethod } from "../../wire/rpc.ts";
import type { Cluster } from "../cluster.ts";
import { withoutPartition } from "../names/topic-name.ts";
import { checkLoaded, opensLog } from "./log-queries.ts";
import { optionalTimeoutMs } from "./optional-query.ts";
import { isRefusal } from "./subscription-queries.ts";

/** Maximum number of refusals that a client remembers. An eviction costs one more refused call. */
const maxRefusals = 4_096;

/** Whether the broker or a proxy has refused this call for the topic, or for one of its partitions. */
export function isAdminCallRefused(cluster: Cluster, topicName: string, rpc: Pick<RpcMethod, "name">): boolean {
  return cluster.refusedAdminCalls.has(refusalKey(topicName, rpc));
}

/**
 * Makes an admin call that a consumer can do without, to the last known owner of a topic or partition. It gets one short
 * attempt, and a refused call is not repeated. Never rejects: resolves with `undefined` after any failure.
 */
export async function callOptionalAdmin<I, O>(
  cluster: Cluster,
  topicName: string,
  rpc: RpcMethod<I, O>,
  request: Partial<I>,
  signal?: AbortSignal,
): Promise<O | undefined> {
  const { brokers, ownership, attemptTimeoutMs, refusedAdminCalls } = cluster;
  const owner = ownership.latest(topicName);
  if (!owner || isAdminCallRefused(cluster, topicName, rpc)) {
    return undefined;
  }
  const limits = { timeoutMs: Math.min(attemptTimeoutMs, optionalTimeoutMs()), signal, isOptional: true };
  try {
    if (opensLog(rpc)) {
      await checkLoaded((lookup, query) => brokers.unary(owner.target, lookup, query, limits), topicName);
    }
    return await brokers.unary(owner.target, rpc, request, limits);
  } catch (reason) {
    if (isRefusal(reason)) {
      setBounded(refusedAdminCalls, refusalKey(topicName, rpc), true, maxRefusals);
    }
    return undefined;
  }
}

/** Permissions are granted by topic, and a proxy allows single calls. */
function refusalKey(topicName: string, { name }: Pick<RpcMethod, "name">): string {
  return `${name} ${withoutPartition(topicName)}`;
}
