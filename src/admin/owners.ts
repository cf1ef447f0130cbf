import {
  TopicLookupResponse_LookupType as LookupType,
  type TopicLookupResponse,
  topicLookup,
} from "../../gen/danube/danube_api_wire.ts";
import { describeTopic, explainConsumerStall } from "../../gen/danube_admin/danube_admin_wire.ts";
import { brokerUrlOf, type Target, targetKey } from "../cluster/connections/connection-pool.ts";
import { partitionIndexOf, withoutPartition } from "../cluster/names/topic-name.ts";
import { opensLog } from "../cluster/operations/log-queries.ts";
import { routeThrough } from "../cluster/routing/address-resolver.ts";
import { DanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { NotFound } from "../wire/code.ts";
import type { RpcInvoker } from "../wire/rpc.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { classifyAdminError, hasErrorCode, ifDenied, ignoreRedirect, redirectOf } from "./errors.ts";
import { listVisibleTopics, selectPartitions, topicNotFoundError } from "./find-topics.ts";

/** How long to wait for a topic to be assigned and loaded. */
const loadTimeoutMs = 3_000;
const pollMs = 100;
/** One is enough unless the topic is moving. More could be a cycle of brokers that disagree. */
const maxRedirects = 3;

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

/** The search for a topic's owner on behalf of one call. */
interface OwnerSearch {
  readonly calls: AdminCalls;
  readonly topic: string;
  /** The name for error messages. */
  readonly resource: string;
}

/**
 * The first call that needs the owner finds it, and later calls start at that broker.
 *
 * A redirect specifies the owner's listen address, which may be unreachable from here, or belong to another host that
 * must not see the token. Only a client that cannot look the topic up follows it.
 *
 * @param firstTarget The broker to start at. Default: a configured one.
 */
export function ownerOf(calls: AdminCalls, topic: string, firstTarget?: Target): OwnerAccess {
  let owner = firstTarget;
  function invokerFor(resource: string): RpcInvoker {
    return async (rpc, request) => {
      if (!opensLog(rpc) && !unredirectedCalls.includes(rpc.name)) {
        return calls.createInvoker(resource, owner)(rpc, request);
      }
      return followLookups({ calls, topic, resource }, owner ?? (await calls.selectTarget()), (target) => {
        owner = target;
        return calls.createInvoker(resource, target)(rpc, request);
      });
    };
  }
  return { topic, invoke: invokerFor(topic), invokerFor };
}

/**
 * Calls the owner once it has loaded the topic. Brokers do not redirect while a topic has no owner, and a call would then
 * open a second log; see cluster/operations/log-queries.ts.
 */
async function followLookups<T>(search: OwnerSearch, first: Target, call: (owner: Target) => Promise<T>): Promise<T> {
  const { calls, topic, resource } = search;
  let target = first;
  let redirects = 0;
  for (const deadline = now() + loadTimeoutMs; ;) {
    const invoke = calls.createInvoker(resource, target);
    const location = await lookUp(invoke, topic);
    if (location === "unknown") {
      return followRedirects(search, target, call);
    }
    let problem = unservedMessage(topic);
    if (location === "unassigned") {
      // Fails early if the topic does not exist.
      await probe(invoke, topic).catch(ignoreRedirect);
    } else if (location.responseType === LookupType.Connect) {
      try {
        return await call(pin(target, location, resource));
      } catch (error) {
        // A former owner claims the topic until it has unloaded it.
        ignoreRedirect(error);
      }
    } else {
      const previous = target;
      target = calls.targetOf(location, resource, previous);
      if (targetKey(target) !== targetKey(previous) && ++redirects <= maxRedirects) {
        continue;
      }
      problem = `${topic} is assigned to ${brokerUrlOf(target)}, which has not loaded it; the topic may be moving`;
    }
    await waitForNextPoll(deadline, problem);
  }
}

/** A proxy may pass each call to another broker, unless the call specifies the one that has claimed the topic. */
function pin(target: Target, claim: TopicLookupResponse, resource: string): Target {
  try {
    return claim.proxy ? routeThrough(target.url, claim) : target;
  } catch (reason) {
    throw classifyAdminError("Routing", reason, resource).error;
  }
}

/** Like `followLookups`, with the best evidence that is left without a lookup. */
async function followRedirects<T>(search: OwnerSearch, first: Target, call: (owner: Target) => Promise<T>): Promise<T> {
  const { calls, topic, resource } = search;
  let target = first;
  for (let redirects = 0; ; redirects++) {
    try {
      const invoke = calls.createInvoker(resource, target);
      const deadline = now() + loadTimeoutMs;
      while ((await probe(invoke, topic)) && !(await hasOwner(invoke, topic))) {
        await waitForNextPoll(deadline, unservedMessage(topic));
      }
      return await call(target);
    } catch (error) {
      const address = redirectOf(error);
      if (address === undefined || redirects === maxRedirects) {
        throw error;
      }
      target = calls.redirectTargetOf(address, resource, target);
    }
  }
}

async function waitForNextPoll(deadline: number, problem: string): Promise<void> {
  if (now() >= deadline) {
    throw new DanubeError("UNAVAILABLE", problem);
  }
  await sleep(pollMs);
}

function unservedMessage(topic: string): string {
  return `no broker currently serves ${topic}; the topic may be moving`;
}

/**
 * Without a subscription, this query redirects like the others, but opens no log. Resolves with whether the token has
 * ManageTopic, which the call itself may not need.
 */
function probe(invoke: RpcInvoker, topic: string): Promise<boolean> {
  return invoke(explainConsumerStall, { topic }).then(() => true, ifDenied(false));
}

/** The location is unknown if the token lacks the Lookup permission, or if the port serves only the admin API. */
async function lookUp(invoke: RpcInvoker, topic: string): Promise<TopicLookupResponse | "unassigned" | "unknown"> {
  try {
    return await invoke(topicLookup, { topic });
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
