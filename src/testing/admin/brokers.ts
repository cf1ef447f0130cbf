import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { BrokerAdmin, NamespaceAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { namespaceOf } from "../state/metadata.ts";
import type { AdminServiceOptions } from "./cluster.ts";

export function registerBrokerAdmin(
  router: ConnectRouter,
  { broker, clusterContext, cluster, intercept }: AdminServiceOptions,
): void {
  const { metadata, standalone, dispatch } = clusterContext;

  function cannotUnloadError(reason: string): ConnectError {
    return new ConnectError(`Cannot unload broker: ${reason}`, Code.FailedPrecondition);
  }

  router.service(BrokerAdmin, {
    listBrokers: (_, context) =>
      intercept("ListBrokers", context, () => {
        const leader = cluster.membership.leader();
        return {
          brokers: cluster.brokers().map(({ index, url, adminUrl, metricsAddress = "" }) => ({
            brokerId: String(index),
            brokerAddr: url,
            brokerRole: standalone ? "None" : index === leader ? "Cluster_Leader" : "Cluster_Follower",
            adminAddr: adminUrl,
            metricsAddr: metricsAddress,
            brokerStatus: cluster.drained.has(index) ? "drained" : "active",
          })),
        };
      }),
    listNamespaces: (_, context) =>
      intercept("ListNamespaces", context, () => {
        // Real brokers repeat a namespace for each of its topics.
        const topicNamespaces = [...metadata.topics.keys()].map(namespaceOf);
        return { namespaces: [...metadata.namespaces, ...topicNamespaces].sort() };
      }),
    unloadBroker: ({ brokerId, namespacesInclude, dryRun }, context) =>
      intercept("UnloadBroker", context, async () => {
        const otherBrokers = cluster.brokers().filter(({ index }) => String(index) !== brokerId);
        if (cluster.brokers().length < 2) {
          throw cannotUnloadError("single broker cluster detected.");
        }
        if (otherBrokers.every(({ index }) => cluster.drained.has(index))) {
          throw cannotUnloadError("no other active brokers available for reassignment.");
        }
        const records = [...metadata.topics.values()].filter(
          ({ name, owner }) =>
            String(owner) === brokerId &&
            (namespacesInclude.length === 0 || namespacesInclude.includes(namespaceOf(name))),
        );
        const total = records.length;
        if (dryRun) {
          return { total, pending: total };
        }
        cluster.drained.add(Number(brokerId));
        const movable = dispatch.faults.has("unload-skips-similar-names")
          ? records.filter(({ name, owner }) => metadata.findBroker(name) === owner)
          : records;
        // A real broker no longer lists these topics when it responds.
        await Promise.all(movable.map((record) => cluster.unload(record)));
        return { started: true, total, succeeded: total };
      }),
    activateBroker: ({ brokerId }, context) =>
      intercept("ActivateBroker", context, () => {
        cluster.drained.delete(Number(brokerId));
        return { success: true };
      }),
    getClusterBalance: (_, context) =>
      intercept("GetClusterBalance", context, () => {
        if (standalone) {
          throw new ConnectError("cluster balance not available in standalone/edge mode", Code.Unimplemented);
        }
        const hasRanking = broker.index === cluster.membership.leader() && cluster.membership.hasRanking();
        return { brokers: hasRanking ? cluster.brokers().map(({ index }) => ({ brokerId: BigInt(index) })) : [] };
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
