import { describeTopic, explainConsumerStall } from "../../gen/danube_admin/danube_admin_wire.ts";
import { partitionIndexOf, withoutPartition } from "../cluster/names/topic-name.ts";
import { hasLoaded, opensLog } from "../cluster/operations/log-queries.ts";
import { DanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { NotFound } from "../wire/code.ts";
import type { RpcInvoker } from "../wire/rpc.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, ifDenied } from "./errors.ts";
import { listVisibleTopics, selectPartitions, topicNotFoundError } from "./find-topics.ts";

/** How long to wait for a topic to be assigned and loaded. */
const loadTimeoutMs = 3_000;
const pollMs = 100;

/** Only a topic's owner handles these calls, but other brokers do not redirect them. */
const unredirectedCalls: readonly string[] = ["CreateProducer", "Subscribe", "Unsubscribe"];

/** Calls the owner of a topic or partition. */
export interface OwnerAccess {
  topic: string;
  invoke: RpcInvoker;
  /** Like `invoke`, with `resource` instead of the topic name in error messages. */
  invokerFor(resource: string): RpcInvoker;
}

export interface OwnedPartition extends TopicSummary, OwnerAccess {
  /** Number of partitions of the whole topic, or 0 if it is not partitioned. */
  partitions: number;
}

/** Returns the topic, or its partitions in order, each with a function that calls its owner. */
export async function resolveOwners(calls: AdminCalls, topic: string): Promise<OwnedPartition[]> {
  const topics = await listVisibleTopics(calls, topic);
  const parts = selectPartitions(topic, topics);
  if (parts.length === 0) {
    throw topicNotFoundError(topic);
  }
  const whole = selectPartitions(withoutPartition(topic), topics);
  const partitions = (partitionIndexOf(whole.at(-1)?.topic ?? "") ?? -1) + 1;
  return parts.map((part) => ({ ...part, partitions, ...ownerOf(calls, part.topic) }));
}

/**
 * The first call that needs the owner finds it, and later calls start at that broker.
 *
 * @param firstUrl The broker to start at. Default: a configured one.
 */
export function ownerOf(calls: AdminCalls, topic: string, firstUrl?: string): OwnerAccess {
  let ownerUrl = firstUrl;
  function invokerFor(resource: string): RpcInvoker {
    return (rpc, request) =>
      calls.followRedirects(resource, ownerUrl, async (invoke, { url, isRedirected }) => {
        if (opensLog(rpc) || unredirectedCalls.includes(rpc.name)) {
          await waitUntilLoaded(invoke, topic, isRedirected);
          ownerUrl = url;
        }
        return invoke(rpc, request);
      });
  }
  return { topic, invoke: invokerFor(topic), invokerFor };
}

/**
 * Waits until the broker has loaded the topic, or rejects with its redirect. Brokers do not redirect while a topic has
 * no owner, and a call would then open a second log; see cluster/operations/log-queries.ts.
 */
async function waitUntilLoaded(invoke: RpcInvoker, topic: string, isRedirected: boolean): Promise<void> {
  for (const deadline = now() + loadTimeoutMs; !(await mayHaveLoaded(invoke, topic, isRedirected));) {
    if (now() >= deadline) {
      throw new DanubeError("UNAVAILABLE", `no broker currently serves ${topic}; the topic may be moving`);
    }
    await sleep(pollMs);
  }
}

/** Uses the best evidence that the token permits, because the call itself may need neither Lookup nor ManageTopic. */
async function mayHaveLoaded(invoke: RpcInvoker, topic: string, isRedirected: boolean): Promise<boolean> {
  const state = await lookUp(invoke, topic);
  if (state === "loaded") {
    return true;
  }
  // Without a subscription, this query redirects like the others, but opens no log.
  const canManage = await invoke(explainConsumerStall, { topic }).then(() => true, ifDenied(false));
  if (state === "unknown") {
    return !canManage || (await hasOwner(invoke, topic));
  }
  // Only the call itself can obtain the redirect.
  return state === "assigned" && !canManage && !isRedirected;
}

/** The state is unknown if the token lacks the Lookup permission, or if the port serves only the admin API. */
async function lookUp(invoke: RpcInvoker, topic: string): Promise<"loaded" | "assigned" | "unassigned" | "unknown"> {
  try {
    return (await hasLoaded(invoke, topic)) ? "loaded" : "assigned";
  } catch (error) {
    if (hasErrorCode(error, "PERMISSION_DENIED") || hasErrorCode(error, "UNSUPPORTED")) {
      return "unknown";
    }
    const { cause } = error as DanubeError;
    if (isStatusFailure(cause) && cause.status === NotFound) {
      return "unassigned";
    }
    throw error;
  }
}

async function hasOwner(invoke: RpcInvoker, name: string): Promise<boolean> {
  return (await invoke(describeTopic, { name })).brokerId !== "";
}
