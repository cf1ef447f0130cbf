import { BrokerAdmin, type BrokerInfo, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { checkBoolean, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { unloadCaution } from "../protocol/unload-advice.ts";
import type { AdminBrokers, TopicSummary, UnloadResult } from "./admin.ts";
import { checkNotBlocked } from "./blocked-topics.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";
import { listTopics, namespaceOf, toTopicSummary } from "./find-topics.ts";

const { activateBroker, listBrokers, unloadBroker } = BrokerAdmin.method;
const { listBrokerTopics, unloadTopic } = TopicAdmin.method;

/** A deliberately invalid namespace name, used as a filter that matches no topics. */
const noNamespace = "/";
const orderAdvice = `activate this broker, unload all that precede it in brokers.list(), activate those, and unload this one again; ${unloadCaution}`;

export function createAdminBrokers(calls: AdminCalls): AdminBrokers {
  const { call } = calls;

  /** Rejects if the broker is not registered. Without this check, the cluster would store a state for an unknown ID. */
  async function checkBroker(broker: unknown): Promise<void> {
    checkNonEmptyString("broker", broker);
    if (!(await listRegisteredBrokers(calls)).some(({ brokerId }) => brokerId === broker)) {
      throw new DanubeError("UNAVAILABLE", `broker ${broker} is not registered in the cluster`, { retryable: false });
    }
  }

  /** Lists a broker's topics in `namespaces`. Returns an empty array if the caller is not permitted to list topics. */
  async function listServedTopics(broker: string, namespaces: readonly string[]): Promise<TopicSummary[]> {
    const { topics } = await call(listBrokerTopics, { brokerId: broker }, `broker ${broker}`).catch((error) => {
      if (hasErrorCode(error, "PERMISSION_DENIED")) {
        return { topics: [] };
      }
      throw error;
    });
    return topics
      .map(toTopicSummary)
      .filter(({ topic }) => namespaces.length === 0 || namespaces.includes(namespaceOf(topic)));
  }

  /**
   * Lists the reliable topics that an unload may leave in place, although it reports success. Like the list of a
   * namespace, it looks up each owner by partial name, and may find the broker of another topic.
   */
  async function listConfused(broker: string, servedTopics: readonly TopicSummary[]): Promise<TopicSummary[]> {
    const names = new Set(servedTopics.filter(({ dispatch }) => dispatch === "reliable").map(({ topic }) => topic));
    const namespaces = new Set([...names].map(namespaceOf));
    const listed = await Promise.all([...namespaces].map((namespace) => listTopics(calls, namespace).catch(() => [])));
    return listed.flat().filter(({ topic, broker: found = broker }) => names.has(topic) && found !== broker);
  }

  /** Describes the `confused` topics that the broker still has after an unload. */
  async function describeLeftovers(broker: string, confused: readonly TopicSummary[]): Promise<string[]> {
    const remaining = confused.length > 0 ? await listServedTopics(broker, []).catch(() => confused) : [];
    return confused
      .filter(({ topic }) => remaining.some((other) => other.topic === topic))
      .map(({ topic, broker: found }) => `${topic}: confused with a similar name on broker ${found}; ${orderAdvice}`);
  }

  async function unloadAll(broker: string, namespaces: readonly string[], dryRun: boolean): Promise<UnloadResult> {
    const request = { brokerId: broker, namespacesInclude: [...namespaces], dryRun };
    const { total, failedTopics } = await call(unloadBroker, request, `broker ${broker}`);
    return { topics: total, failed: failedTopics };
  }

  /** Unloads only the reliable topics. Danube 0.17 and earlier would leave non-reliable topics without an owner. */
  async function unloadReliable(broker: string, servedTopics: readonly TopicSummary[]): Promise<UnloadResult> {
    // Stop new assignments to the broker without moving any topic.
    await call(unloadBroker, { brokerId: broker, namespacesInclude: [noNamespace] }, `broker ${broker}`);
    const failed: string[] = [];
    for (const { topic, dispatch } of servedTopics) {
      if (dispatch === "reliable") {
        await call(unloadTopic, { name: topic }, topic).catch(({ message }) => failed.push(`${topic}: ${message}`));
      } else {
        failed.push(`${topic}: non-reliable topics are reassigned only when their broker stops`);
      }
    }
    return { topics: servedTopics.length, failed };
  }

  return {
    async list() {
      return (await listRegisteredBrokers(calls)).map((broker) => ({
        id: broker.brokerId,
        url: broker.brokerAddr,
        adminUrl: broker.adminAddr,
        metricsAddress: broker.metricsAddr,
        leader: isLeader(broker),
        status: broker.brokerStatus,
      }));
    },
    async unload(broker, options = {}) {
      checkOptions("the options of unload()", options, ["namespaces", "dryRun"]);
      const { namespaces = [], dryRun = false } = options;
      if (!Array.isArray(namespaces)) {
        throw optionError("namespaces", "must be an array of strings");
      }
      for (const [i, namespace] of namespaces.entries()) {
        checkNonEmptyString(`namespaces[${i}]`, namespace);
      }
      checkBoolean("dryRun", dryRun);
      await checkBroker(broker);
      if (!dryRun) {
        await checkNotBlocked(calls, await listServedTopics(broker, namespaces));
      }
      // List the topics again, because the broker may have been assigned a non-reliable one during the check.
      const servedTopics = dryRun ? [] : await listServedTopics(broker, namespaces);
      const confused = await listConfused(broker, servedTopics);
      const { topics, failed } = servedTopics.some(({ dispatch }) => dispatch !== "reliable")
        ? await unloadReliable(broker, servedTopics)
        : await unloadAll(broker, namespaces, dryRun);
      return { topics, failed: [...failed, ...(await describeLeftovers(broker, confused))] };
    },
    async activate(broker) {
      await checkBroker(broker);
      await call(activateBroker, { brokerId: broker }, `broker ${broker}`);
    },
  };
}

export async function listRegisteredBrokers({ call }: AdminCalls): Promise<BrokerInfo[]> {
  return (await call(listBrokers, {}, "the cluster")).brokers;
}

export function isLeader({ brokerRole }: BrokerInfo): boolean {
  return brokerRole === "Cluster_Leader";
}
