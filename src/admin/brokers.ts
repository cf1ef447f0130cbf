import { BrokerAdmin, type BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { checkBoolean, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import type { AdminBrokers } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";

const { activateBroker, listBrokers, unloadBroker } = BrokerAdmin.method;

export function createAdminBrokers(calls: AdminCalls): AdminBrokers {
  const { call } = calls;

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
      checkNonEmptyString("broker", broker);
      checkOptions("the options of unload()", options, ["dryRun"]);
      const { dryRun = false } = options;
      checkBoolean("dryRun", dryRun);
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
