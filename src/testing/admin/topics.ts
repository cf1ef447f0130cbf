import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { DispatchStrategy, TopicAdmin, type TopicInfo } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { has } from "../../protocol/features.ts";
import type { Plain } from "../../wire/message.ts";
import { addTopic, checkFullName, partitionsOf } from "../create-topic.ts";
import { intentOf } from "../intents.ts";
import type { TopicRecord } from "../metadata.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { registerStoredMessages } from "./stored-messages.ts";
import { registerSubscriptions } from "./subscriptions.ts";

/** The status code descriptions that tonic includes in error messages. */
const codeWords: { readonly [code in Code]?: string } = {
  [Code.InvalidArgument]: "Client specified an invalid argument",
  [Code.AlreadyExists]: "Some entity that we attempted to create already exists",
  [Code.Unavailable]: "The service is currently unavailable",
};

export function registerTopicAdmin(router: ConnectRouter, options: AdminServiceOptions): void {
  const { shared, cluster, around } = options;
  const { metadata, standalone } = shared;

  function infoOf(
    { name, reliable }: TopicRecord,
    brokerId = String(metadata.findBroker(name) ?? ""),
  ): Plain<TopicInfo> {
    return { name, brokerId, delivery: reliable ? "Reliable" : "NonReliable" };
  }

  function create(names: readonly string[], dispatch: DispatchStrategy, given = ""): { success: true } {
    const intent = has(shared.version, "intents") ? intentOf(given) : undefined;
    const reliable = dispatch === DispatchStrategy.Reliable || intent?.reliable === true;
    for (const name of names) {
      try {
        checkFullName(shared, name);
        if (metadata.topics.has(name)) {
          throw new ConnectError(`Topic '${name}' already exists`, Code.AlreadyExists);
        }
        shared.serve(addTopic(shared, name, reliable, intent));
      } catch (error) {
        const { code, rawMessage } = ConnectError.from(error);
        const why = `code: '${codeWords[code] ?? Code[code]}', message: "${rawMessage}"`;
        throw new ConnectError(`Unable to create the topic ${name} due to ${why}`, Code.NotFound);
      }
    }
    return { success: true };
  }

  /**
   * Deletes a topic's metadata. `found` is the index of the broker that the lookup returned. The topic is unloaded only
   * if that broker owns it.
   */
  function remove(name: string, found = metadata.topics.get(name)?.owner): void {
    const record = metadata.topics.get(name);
    metadata.topics.delete(name);
    if (record && record.owner === found) {
      cluster.remove(record);
    } else if (record?.owner !== undefined) {
      metadata.forgotten.add(record);
    }
  }

  function removeFromCluster(name: string): void {
    if (name.includes("-part-")) {
      throw new Error(
        `Cannot delete individual partition '${name}'. Delete the base topic instead (e.g., if partition is '/default/mytopic-part-0', delete '/default/mytopic').`,
      );
    }
    // The prefix match also finds the partitions of other topics whose names start with `name`.
    const partitions = metadata.namesFrom(name).filter((one) => one !== name && one.includes("-part-"));
    if (partitions.length === 0 && metadata.findBroker(name) === undefined) {
      throw new Error(`Unable to find topic: ${name}`);
    }
    for (const one of partitions.length > 0 ? partitions : [name]) {
      const found = metadata.findBroker(one);
      // Partitions without a broker are silently skipped.
      if (found !== undefined) {
        remove(one, found);
      }
    }
  }

  const { method } = TopicAdmin;
  router.rpc(method.listNamespaceTopics, ({ name }, context) =>
    around("ListNamespaceTopics", context, () => {
      // The prefix match also finds topics in other namespaces whose names start with `name`.
      const records = metadata.namesFrom(`/${name}`).map((topic) => metadata.topics.get(topic) as TopicRecord);
      return { topics: records.map((record) => infoOf(record)) };
    }),
  );
  router.rpc(method.listBrokerTopics, ({ brokerId }, context) =>
    around("ListBrokerTopics", context, () => {
      const records = [...metadata.topics.values(), ...metadata.forgotten].filter(
        ({ owner }) => String(owner) === brokerId,
      );
      return { topics: records.map((record) => infoOf(record, brokerId)) };
    }),
  );
  router.rpc(method.createTopic, ({ name, dispatchStrategy, intent }, context) =>
    around("CreateTopic", context, () => create([name], dispatchStrategy, intent)),
  );
  router.rpc(method.createPartitionedTopic, ({ baseName, partitions, dispatchStrategy, intent }, context) =>
    around("CreatePartitionedTopic", context, () =>
      create(partitionsOf(baseName, partitions), dispatchStrategy, intent),
    ),
  );
  router.rpc(method.deleteTopic, ({ name }, context) =>
    around("DeleteTopic", context, () => {
      try {
        (standalone ? remove : removeFromCluster)(name);
        return { success: true };
      } catch (error) {
        throw new ConnectError(`Unable to delete the topic ${name} due to ${(error as Error).message}`, Code.NotFound);
      }
    }),
  );
  router.rpc(method.unloadTopic, ({ name }, context) =>
    around("UnloadTopic", context, () => {
      if (standalone) {
        throw new ConnectError("topic unload not available in standalone/edge mode", Code.Unimplemented);
      }
      if (cluster.brokers().length < 2) {
        throw new ConnectError(
          "Cannot unload topic: single broker cluster detected. Unload requires at least 2 brokers.",
          Code.FailedPrecondition,
        );
      }
      const found = metadata.findBroker(name);
      if (found === undefined) {
        throw new ConnectError(`Unable to unload the topic ${name} due to Unable to find topic`, Code.NotFound);
      }
      // The lookup may have found another topic's broker, in which case nothing happens.
      const isMeant = (record: TopicRecord) => record.name === name && record.owner === found;
      const forgotten = [...metadata.forgotten].find(isMeant);
      const record = metadata.topics.get(name);
      if (forgotten) {
        metadata.forgotten.delete(forgotten);
        cluster.remove(forgotten);
      } else if (record && isMeant(record)) {
        // Real brokers respond before the unload completes.
        void cluster.unload(record);
      }
      return { success: true };
    }),
  );
  registerSubscriptions(router, options);
  if (has(shared.version, "adminWithClients")) {
    registerStoredMessages(router, options);
  }
}
