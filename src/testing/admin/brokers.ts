import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { BrokerAdmin, NamespaceAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { isBoundToBroker, localStorageWarning } from "./local-storage.ts";
import { checkLeader } from "./routing.ts";

export function registerBrokerAdmin(router: ConnectRouter, options: AdminServiceOptions): void {
  const { clusterContext, cluster, intercept } = options;
  const { metadata, standalone } = clusterContext;

  /** A broker that has stopped is still known. */
  function checkKnown(brokerId: string): void {
    const count = clusterContext.options.brokers ?? 1;
    if (!Array.from({ length: count }, (_, index) => String(index)).includes(brokerId)) {
      throw new ConnectError(`broker ${brokerId} is not part of this cluster`, Code.NotFound);
    }
  }

  router.service(BrokerAdmin, {
    listBrokers: (_, context) =>
      intercept("ListBrokers", context, () => {
        const leader = cluster.leader();
        return {
          brokers: cluster.brokers().map(({ index, url, adminUrl }) => ({
            brokerId: String(index),
            brokerAddr: url,
            brokerRole: standalone ? "None" : index === leader ? "Cluster_Leader" : "Cluster_Follower",
            adminAddr: adminUrl,
            brokerStatus: cluster.drained.has(index) ? "drained" : "active",
          })),
        };
      }),
    listNamespaces: (_, context) =>
      intercept("ListNamespaces", context, () => ({ namespaces: [...metadata.namespaces].sort() })),
    unloadBroker: ({ brokerId, dryRun }, context) =>
      intercept("UnloadBroker", context, async () => {
        checkKnown(brokerId);
        if (cluster.brokers().every(({ index }) => String(index) === brokerId || cluster.drained.has(index))) {
          const message = "Cannot unload broker: no other active brokers available for reassignment.";
          throw new ConnectError(message, Code.FailedPrecondition);
        }
        const records = [...metadata.topics.values()].filter(({ owner }) => String(owner) === brokerId);
        const bound = records.filter((record) => isBoundToBroker(clusterContext, record)).map(({ name }) => name);
        const total = records.length;
        if (dryRun) {
          const warnings = bound.map((name) => `${name}: stored messages stay on broker ${brokerId} (local storage)`);
          return { total, pending: total, warnings };
        }
        if (bound.length > 0) {
          const problem = `${bound.length} reliable topic(s) would move without their stored messages: ${bound.join(", ")}.`;
          const message = `${problem} ${localStorageWarning} Run again with --force to unload anyway.`;
          throw new ConnectError(message, Code.FailedPrecondition);
        }
        cluster.drained.add(Number(brokerId));
        // A real broker no longer lists these topics when it responds.
        await Promise.all(records.map((record) => cluster.unload(record)));
        return { started: true, total, succeeded: total };
      }),
    activateBroker: ({ brokerId }, context) =>
      intercept("ActivateBroker", context, () => {
        checkKnown(brokerId);
        cluster.drained.delete(Number(brokerId));
        return { success: true };
      }),
    getClusterBalance: (_, context) =>
      intercept("GetClusterBalance", context, () => {
        if (standalone) {
          throw new ConnectError("cluster balance is not available in standalone or edge mode", Code.Unimplemented);
        }
        checkLeader(options, "cluster balance");
        return { brokers: cluster.brokers().map(({ index }) => ({ brokerId: BigInt(index) })) };
      }),
  });
}

export function registerNamespaceAdmin(
  router: ConnectRouter,
  { clusterContext, intercept }: AdminServiceOptions,
): void {
  const { metadata, options } = clusterContext;
  const { namespaces } = metadata;

  router.service(NamespaceAdmin, {
    getNamespacePolicies: ({ name }, context) =>
      intercept("GetNamespacePolicies", context, () => {
        if (!namespaces.has(name)) {
          const message = `Unable to retrieve polices for the namespace ${name} due to Unable to retrieve the policies for the namespace`;
          throw new ConnectError(message, Code.NotFound);
        }
        const policies = {
          max_producers_per_topic: options.maxProducersPerTopic ?? 0,
          max_subscriptions_per_topic: options.maxSubscriptionsPerTopic ?? 0,
          max_consumers_per_topic: options.maxConsumersPerTopic ?? 0,
          max_consumers_per_subscription: options.maxConsumersPerSubscription ?? 0,
          max_publish_rate: 0,
          max_subscription_dispatch_rate: 0,
          max_message_size: options.maxMessageSize ?? 0,
        };
        return { policies: JSON.stringify(policies) };
      }),
    createNamespace: ({ name }, context) =>
      intercept("CreateNamespace", context, () => {
        if (namespaces.has(name)) {
          const message = `Unable to create the namespace ${name} due to Namespace ${name} already exists.`;
          throw new ConnectError(message, Code.NotFound);
        }
        namespaces.add(name);
        return { success: true };
      }),
    deleteNamespace: ({ name }, context) =>
      intercept("DeleteNamespace", context, () => {
        // As on real brokers, topics in any namespace whose name starts with `name` also prevent the deletion.
        const isUsed = metadata.namesWithPrefix(`/${name}`).length > 0;
        if (isUsed || !namespaces.delete(name)) {
          const reason = isUsed
            ? `Can't delete and non empty namespace: ${name}`
            : `Namespace ${name} does not exists.`;
          throw new ConnectError(`Unable to delete the namespace ${name} due to ${reason}`, Code.NotFound);
        }
        return { success: true };
      }),
  });
}
