import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { sleep } from "../lib/timers.ts";
import type { Ask } from "../wire/rpc.ts";
import type { TopicSummary } from "./admin.ts";
import { adminAddressOf } from "./admin-address.ts";
import { registeredBrokers } from "./brokers.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";
import { checkName, namespaceOf, newTopicMs, partsOf, topicNotFound, topicsIn } from "./find-topics.ts";

/** A topic or partition, with a way to call its owner. Any other broker would respond from its own local log. */
export interface OwnedPart extends TopicSummary {
  /** The owner's admin URL, or `undefined` if there is only one broker. */
  url: string | undefined;
  ask: Ask;
}

/** Returns the topic, or its partitions in order, each with a function that calls its owner. */
export async function ownedParts(calls: AdminCalls, topic: string): Promise<OwnedPart[]> {
  checkName(topic);
  const all = await topicsIn(calls, namespaceOf(topic));
  const parts = partsOf(topic, all);
  if (parts.length === 0) {
    throw topicNotFound(topic);
  }
  const brokers = await registeredBrokers(calls).catch((error) => {
    // A standalone broker reports no topic owners, so the broker list is not needed in that case.
    if (has(error, "PERMISSION_DENIED") && all.every(({ broker }) => broker === undefined)) {
      return [];
    }
    throw error;
  });

  async function urlOf({ topic: name, broker }: TopicSummary): Promise<string> {
    // Brokers look up owners by substring, and may return the owner of the topic's dead-letter topic.
    const isSure = !all.some((other) => other.topic !== name && other.topic.includes(name));
    if (broker === undefined) {
      await sleep(newTopicMs);
    }
    const serves = async (brokerId: string) =>
      (await calls.call(TopicAdmin.method.listBrokerTopics, { brokerId }, name)).topics.some(
        (one) => one.name === name,
      );
    for (const one of brokers) {
      if (isSure && broker ? one.brokerId === broker : await serves(one.brokerId)) {
        return calls.urlOf(adminAddressOf(one));
      }
    }
    throw new DanubeError("UNAVAILABLE", `no broker currently serves ${name}`);
  }

  return Promise.all(
    parts.map(async (part) => {
      const url = brokers.length > 1 ? await urlOf(part) : undefined;
      return { ...part, url, ask: calls.ask(part.topic, url) };
    }),
  );
}
