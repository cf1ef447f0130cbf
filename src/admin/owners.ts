import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { sleep } from "../lib/timers.ts";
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

/** A topic or partition, with a way to call its owner. Any other broker would respond from its own local log. */
export interface OwnedPartition extends TopicSummary {
  /** The owner's admin URL, or `undefined` if there is only one broker. */
  url: string | undefined;
  invoke: RpcInvoker;
}

/** Returns the topic, or its partitions in order, each with a function that calls its owner. */
export async function resolveOwners(calls: AdminCalls, topic: string): Promise<OwnedPartition[]> {
  checkTopicName(topic);
  const topics = await listTopics(calls, namespaceOf(topic));
  const parts = selectPartitions(topic, topics);
  if (parts.length === 0) {
    throw topicNotFoundError(topic);
  }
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
      return { ...part, url, invoke: calls.createInvoker(part.topic, url) };
    }),
  );
}
