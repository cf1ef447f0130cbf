import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { DispatchStrategy, TopicAdmin, type TopicInfo } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { sleep } from "../../lib/timers.ts";
import type { Plain } from "../../wire/message.ts";
import { resolveIntent } from "../state/intents.ts";
import { isAssignedTo, type TopicRecord } from "../state/metadata.ts";
import { addTopic, checkFullName, partitionsOf } from "../topics/create-topic.ts";
import { canCreationRace, createWithoutLock } from "../topics/creation-race.ts";
import { hasFeature } from "../versions/features.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { registerStoredMessages } from "./stored-messages.ts";
import { registerSubscriptions } from "./subscriptions.ts";

/** The status code descriptions that tonic includes in error messages. */
const codeDescriptions: { readonly [code in Code]?: string } = {
  [Code.InvalidArgument]: "Client specified an invalid argument",
  [Code.AlreadyExists]: "Some entity that we attempted to create already exists",
  [Code.Unavailable]: "The service is currently unavailable",
};

/** A real cluster deletes one partition after another, so clients see a part of the topic in between. */
const partitionDeletionMs = 40;
/** Further partitions are deleted without a delay, to keep tests with large topics fast. */
const maxDelayedDeletions = 5;

export function registerTopicAdmin(router: ConnectRouter, options: AdminServiceOptions): void {
  const { clusterContext, cluster, intercept } = options;
  const { metadata, standalone } = clusterContext;

  function toTopicInfo(
    { name, reliable }: TopicRecord,
    brokerId = String(metadata.findBroker(name) ?? ""),
  ): Plain<TopicInfo> {
    return { name, brokerId, delivery: reliable ? "Reliable" : "NonReliable" };
  }

  async function create(
    names: readonly string[],
    dispatch: DispatchStrategy,
    intentName = "",
  ): Promise<{ success: true }> {
    const intent = hasFeature(clusterContext.version, "intents") ? resolveIntent(intentName) : undefined;
    const reliable = dispatch === DispatchStrategy.Reliable || intent?.reliable === true;
    for (const name of names) {
      try {
        checkFullName(clusterContext, name);
        if (metadata.topics.has(name)) {
          throw new ConnectError(`Topic '${name}' already exists`, Code.AlreadyExists);
        }
        const add = () => clusterContext.assignTopic(addTopic(clusterContext, name, reliable, intent));
        if (canCreationRace(clusterContext, name)) {
          await createWithoutLock(clusterContext, name, add);
        } else {
          add();
        }
      } catch (error) {
        const { code, rawMessage } = ConnectError.from(error);
        const reason = `code: '${codeDescriptions[code] ?? Code[code]}', message: "${rawMessage}"`;
        throw new ConnectError(`Unable to create the topic ${name} due to ${reason}`, Code.NotFound);
      }
    }
    return { success: true };
  }

  /**
   * Deletes a topic's metadata. `brokerIndex` is the index of the broker that the lookup returned. The topic is
   * unloaded only if that broker owns it.
   */
  function remove(name: string, brokerIndex = metadata.topics.get(name)?.owner): void {
    const record = metadata.topics.get(name);
    metadata.topics.delete(name);
    metadata.schemaBindings.delete(name);
    if (record && (record.owner === brokerIndex || record.secondOwner === brokerIndex)) {
      cluster.remove(record);
    } else if (record?.owner !== undefined) {
      metadata.orphanedTopics.add(record);
    }
  }

  async function removeFromCluster(name: string): Promise<void> {
    if (name.includes("-part-")) {
      throw new Error(
        `Cannot delete individual partition '${name}'. Delete the base topic instead (e.g., if partition is '/default/mytopic-part-0', delete '/default/mytopic').`,
      );
    }
    // The prefix match also finds the partitions of other topics whose names start with `name`.
    const partitions = metadata.namesWithPrefix(name).filter((topic) => topic !== name && topic.includes("-part-"));
    if (partitions.length === 0 && metadata.findBroker(name) === undefined) {
      throw new Error(`Unable to find topic: ${name}`);
    }
    for (const [index, topic] of (partitions.length > 0 ? partitions : [name]).entries()) {
      if (index > 0 && index <= maxDelayedDeletions) {
        await sleep(partitionDeletionMs);
      }
      const brokerIndex = metadata.findBroker(topic);
      // Partitions without a broker are silently skipped.
      if (brokerIndex !== undefined) {
        remove(topic, brokerIndex);
      }
    }
  }

  const { method } = TopicAdmin;
  router.rpc(method.listNamespaceTopics, ({ name }, context) =>
    intercept("ListNamespaceTopics", context, () => {
      // The prefix match also finds topics in other namespaces whose names start with `name`.
      const records = metadata.namesWithPrefix(`/${name}`).map((topic) => metadata.topics.get(topic) as TopicRecord);
      return { topics: records.map((record) => toTopicInfo(record)) };
    }),
  );
  router.rpc(method.listBrokerTopics, ({ brokerId }, context) =>
    intercept("ListBrokerTopics", context, () => {
      const records = [...metadata.topics.values(), ...metadata.orphanedTopics].filter(
        ({ owner, secondOwner }) => String(owner) === brokerId || String(secondOwner) === brokerId,
      );
      return { topics: records.map((record) => toTopicInfo(record, brokerId)) };
    }),
  );
  router.rpc(method.createTopic, ({ name, dispatchStrategy, intent }, context) =>
    intercept("CreateTopic", context, () => create([name], dispatchStrategy, intent)),
  );
  router.rpc(method.createPartitionedTopic, ({ baseName, partitions, dispatchStrategy, intent }, context) =>
    intercept("CreatePartitionedTopic", context, () =>
      create(partitionsOf(baseName, partitions), dispatchStrategy, intent),
    ),
  );
  router.rpc(method.deleteTopic, ({ name }, context) =>
    intercept("DeleteTopic", context, async () => {
      try {
        await (standalone ? remove : removeFromCluster)(name);
        return { success: true };
      } catch (error) {
        throw new ConnectError(`Unable to delete the topic ${name} due to ${(error as Error).message}`, Code.NotFound);
      }
    }),
  );
  router.rpc(method.unloadTopic, ({ name }, context) =>
    intercept("UnloadTopic", context, () => {
      if (standalone) {
        throw new ConnectError("topic unload not available in standalone/edge mode", Code.Unimplemented);
      }
      if (cluster.brokers().length < 2) {
        throw new ConnectError(
          "Cannot unload topic: single broker cluster detected. Unload requires at least 2 brokers.",
          Code.FailedPrecondition,
        );
      }
      const brokerIndex = metadata.findBroker(name);
      if (brokerIndex === undefined) {
        throw new ConnectError(`Unable to unload the topic ${name} due to Unable to find topic`, Code.NotFound);
      }
      // The lookup may have found another topic's broker, in which case nothing happens.
      const isTarget = (record: TopicRecord) => record.name === name && isAssignedTo(record, brokerIndex);
      const orphan = [...metadata.orphanedTopics].find(isTarget);
      const record = metadata.topics.get(name);
      if (orphan) {
        metadata.orphanedTopics.delete(orphan);
        cluster.remove(orphan);
      } else if (record && isTarget(record)) {
        // Real brokers respond before the unload completes.
        void cluster.unload(record);
      }
      return { success: true };
    }),
  );
  registerSubscriptions(router, options);
  if (hasFeature(clusterContext.version, "adminOnClientPort")) {
    registerStoredMessages(router, options);
  }
}
