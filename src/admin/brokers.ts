import { BrokerAdmin, type BrokerInfo, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { checkBoolean, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import type { AdminBrokers, TopicSummary } from "./admin.ts";
import { checkNotBlocked } from "./blocked-topics.ts";
import type { AdminCalls } from "./calls.ts";
import { ifDenied } from "./errors.ts";
import { toTopicSummary } from "./find-topics.ts";

const { activateBroker, listBrokers, unloadBroker } = BrokerAdmin.method;

export function createAdminBrokers(calls: AdminCalls): AdminBrokers {
  const { call } = calls;

  /** Returns an empty array if the caller is not permitted to list a broker's topics. */
  function listServedTopics(brokerId: string): Promise<TopicSummary[]> {
    return call(TopicAdmin.method.listBrokerTopics, { brokerId }, `broker ${brokerId}`).then(
      ({ topics }) => topics.map(toTopicSummary),
      ifDenied([]),
    );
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
      checkNonEmptyString("broker", broker);
      checkOptions("the options of unload()", options, ["dryRun"]);
      const { dryRun = false } = options;
      checkBoolean("dryRun", dryRun);
      if (!dryRun) {
        await checkNotBlocked(calls, await listServedTopics(broker));
      }
      const { total, failedTopics, warnings } = await call(
        unloadBroker,
        { brokerId: broker, dryRun },
        `broker ${broker}`,
      );
      return { topics: total, failed: failedTopics, warnings };
    },
    async activate(broker) {
      checkNonEmptyString("broker", broker);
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
