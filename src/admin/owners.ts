import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { partitionIndexOf, withoutPartition } from "../cluster/names/topic-name.ts";
import { hasLoaded, opensLog } from "../cluster/operations/log-queries.ts";
import { DanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { NotFound } from "../wire/code.ts";
import type { RpcInvoker } from "../wire/rpc.ts";
import type { TopicSummary } from "./admin.ts";
import { adminAddressOf } from "./admin-address.ts";
import { listRegisteredBrokers } from "./brokers.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";
import {
  checkTopicName,
  listTopics,
  namespaceOf,
  selectPartitions,
  topicNotFoundError,
  topicPropagationMs,
} from "./find-topics.ts";

/** How long to wait for a broker to load a topic that is assigned to it. */
const loadTimeoutMs = 3_000;
const pollMs = 100;

/** A topic or partition, with a way to call its owner. Any other broker would respond from its own local log. */
export interface OwnedPartition extends TopicSummary {
  /** Number of partitions of the whole topic, or 0 if it is not partitioned. */
  partitions: number;
  invoke: RpcInvoker;
  /** Like `invoke`, with `resource` instead of the topic name in error messages. */
  invokerFor(resource: string): RpcInvoker;
}

/** Returns the topic, or its partitions in order, each with a function that calls its owner. */
export async function resolveOwners(calls: AdminCalls, topic: string): Promise<OwnedPartition[]> {
  checkTopicName(topic);
  const topics = await listTopics(calls, namespaceOf(topic));
  const parts = selectPartitions(topic, topics);
  if (parts.length === 0) {
    throw topicNotFoundError(topic);
  }
  const whole = selectPartitions(withoutPartition(topic), topics);
  const partitions = (partitionIndexOf(whole.at(-1)?.topic ?? "") ?? -1) + 1;
  const brokers = await listRegisteredBrokers(calls).catch((error) => {
    // A standalone broker reports no topic owners, so the broker list is not needed in that case.
    if (hasErrorCode(error, "PERMISSION_DENIED") && topics.every(({ broker }) => broker === undefined)) {
      return [];
    }
    throw error;
  });

  async function findOwnerUrl({ topic: name, broker }: TopicSummary): Promise<string> {
    // Brokers look up owners by substring, and may return the owner of the topic's dead-letter topic.
    const isUnambiguous = !topics.some((other) => other.topic !== name && other.topic.includes(name));
    if (broker === undefined) {
      await sleep(topicPropagationMs);
    }
    const servesTopic = async (brokerId: string) =>
      (await calls.call(TopicAdmin.method.listBrokerTopics, { brokerId }, name)).topics.some(
        (info) => info.name === name,
      );
    for (const candidate of brokers) {
      if (isUnambiguous && broker ? candidate.brokerId === broker : await servesTopic(candidate.brokerId)) {
        return calls.resolveUrl(adminAddressOf(candidate));
      }
    }
    throw new DanubeError("UNAVAILABLE", `no broker currently serves ${name}`);
  }

  return Promise.all(
    parts.map(async (part) => {
      const url = brokers.length > 1 ? await findOwnerUrl(part) : undefined;
      const isStandalone = url === undefined && part.broker === undefined;
      function invokerFor(resource: string): RpcInvoker {
        const invoke = calls.createInvoker(resource, url);
        return isStandalone ? invoke : guardLog(invoke, part.topic);
      }
      return { ...part, partitions, invoke: invokerFor(part.topic), invokerFor };
    }),
  );
}

/** Delays each call that opens the log until the broker has loaded the topic; see cluster/operations/log-queries.ts. */
function guardLog(invoke: RpcInvoker, topic: string): RpcInvoker {
  return async (rpc, request) => {
    const deadline = now() + loadTimeoutMs;
    while (opensLog(rpc) && !(await mayHaveLoaded(invoke, topic))) {
      if (now() >= deadline) {
        throw new DanubeError("UNAVAILABLE", `the assigned broker has not loaded ${topic}; the topic may be moving`);
      }
      await sleep(pollMs);
    }
    return invoke(rpc, request);
  };
}

/** Trusts the assignment if the token lacks the Lookup permission, or if the port serves only the admin API. */
function mayHaveLoaded(invoke: RpcInvoker, topic: string): Promise<boolean> {
  return hasLoaded(invoke, topic).catch((error: DanubeError) => {
    if (error.code === "PERMISSION_DENIED" || error.code === "UNSUPPORTED") {
      return true;
    }
    if (isStatusFailure(error.cause) && error.cause.status === NotFound) {
      return false;
    }
    throw error;
  });
}
