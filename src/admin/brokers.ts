import { BrokerAdmin, type BrokerInfo, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { checkBoolean, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import type { AdminBrokers, TopicSummary, UnloadResult } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";
import { namespaceOf, toTopicSummary } from "./find-topics.ts";

const { activateBroker, listBrokers, unloadBroker } = BrokerAdmin.method;
const { listBrokerTopics, unloadTopic } = TopicAdmin.method;

/** A deliberately invalid namespace name, used as a filter that matches no topics. */
const noNamespace = "/";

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
        leader: broker.brokerRole === "Cluster_Leader",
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
      const servedTopics = dryRun ? [] : await listServedTopics(broker, namespaces);
      if (servedTopics.some(({ dispatch }) => dispatch !== "reliable")) {
        return unloadReliable(broker, servedTopics);
      }
      const request = { brokerId: broker, namespacesInclude: [...namespaces], dryRun };
      const { total, failedTopics } = await call(unloadBroker, request, `broker ${broker}`);
      return { topics: total, failed: failedTopics };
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
