import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  DispatchStrategy,
  type NewTopicRequest,
  type PartitionedTopicRequest,
  TopicAdmin,
  type TopicInfo,
  type TopicResponse,
} from "../../../gen/danube_admin/danube_admin_pb.ts";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import { sleep } from "../../lib/timers.ts";
import type { Plain } from "../../wire/message.ts";
import { describeIntent, resolveIntent } from "../state/intents.ts";
import { isAssignedTo, type TopicRecord } from "../state/metadata.ts";
import { listSubscriptionNames } from "../state/subscriptions.ts";
import { addTopic, checkFullName, partitionsOf } from "../topics/create-topic.ts";
import { canCreationRace, createWithoutLock } from "../topics/creation-race.ts";
import { hasFeature } from "../versions/features.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { isBoundToBroker, localStorageWarning } from "./local-storage.ts";
import { checkExists } from "./routing.ts";
import { registerStoredMessages } from "./stored-messages.ts";
import { registerSubscriptions } from "./subscriptions.ts";

/** The status code descriptions that tonic includes in error messages. */
const codeDescriptions: { readonly [code in Code]?: string } = {
  [Code.InvalidArgument]: "Client specified an invalid argument",
  [Code.AlreadyExists]: "Some entity that we attempted to create already exists",
  [Code.Internal]: "Internal error",
  [Code.Unavailable]: "The service is currently unavailable",
};

/** A real cluster deletes one partition after another, so clients see a part of the topic in between. */
const partitionDeletionMs = 40;
/** Further partitions are deleted without a delay, to keep tests with large topics fast. */
const maxDelayedDeletions = 5;

export function registerTopicAdmin(router: ConnectRouter, options: AdminServiceOptions): void {
  const { broker, clusterContext, cluster, intercept } = options;
  const { metadata, standalone, version } = clusterContext;
  const isOld = hasFeature(version, "oldRouting");

  const ownerIdOf = (name: string) => String(standalone ? broker.index : (metadata.findBroker(name) ?? ""));

  function toTopicInfo(
    { name, reliable }: Pick<TopicRecord, "name" | "reliable">,
    brokerId = standalone && isOld ? "" : ownerIdOf(name),
  ): Plain<TopicInfo> {
    return { name, brokerId, delivery: reliable ? "Reliable" : "NonReliable" };
  }

  /** Binds each topic to `schemaSubject` after it is created, so an unknown subject leaves an unbound topic. */
  async function create(
    names: readonly string[],
    { dispatchStrategy, intent: intentName = "" }: NewTopicRequest | PartitionedTopicRequest,
    schemaSubject?: string,
  ): Promise<Plain<TopicResponse>> {
    const intent = hasFeature(version, "intents") ? resolveIntent(intentName) : undefined;
    const reliable = dispatchStrategy === DispatchStrategy.Reliable || intent?.reliable === true;
    for (const name of names) {
      try {
        checkFullName(clusterContext, name);
        if (metadata.topics.has(name)) {
          throw new ConnectError(`Topic '${name}' already exists`, Code.AlreadyExists);
        }
        if (metadata.deletingTopics.has(name)) {
          throw new ConnectError(`topic ${name} is still being deleted, retry in a moment`, Code.Unavailable);
        }
        const add = () => clusterContext.assignTopic(addTopic(clusterContext, name, reliable, intent));
        if (canCreationRace(clusterContext, name)) {
          await createWithoutLock(clusterContext, name, add);
        } else {
          add();
        }
        metadata.schemaBindings.bindNewTopic(name, schemaSubject);
      } catch (error) {
        const { code, rawMessage } = ConnectError.from(error);
        const reason = `code: '${codeDescriptions[code] ?? Code[code]}', message: "${rawMessage}"`;
        throw new ConnectError(`Unable to create the topic ${name} due to ${reason}`, Code.NotFound);
      }
    }
    return { success: true, warnings: isBoundToBroker(clusterContext, { reliable }) ? [localStorageWarning] : [] };
  }

  /** Like a real broker, describes a base name as a non-reliable topic without subscriptions. */
  function describe(name: string) {
    checkExists(metadata, name);
    const record = metadata.topics.get(name);
    const schemaSubject = metadata.schemaBindings.get(name)?.subject;
    return {
      ...toTopicInfo({ name, reliable: record?.reliable ?? false }, ownerIdOf(name)),
      subscriptions: listSubscriptionNames(record, version),
      ...(record?.intent && { intent: describeIntent(record.intent, name) }),
      ...(schemaSubject !== undefined && { schemaSubject }),
    };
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

  async function removeExactly(name: string): Promise<void> {
    if (withoutPartition(name) !== name) {
      throw partitionDeletionError(name);
    }
    const names = metadata.namesWithPrefix(name).filter((topic) => withoutPartition(topic) === name);
    if (names.length === 0) {
      throw new Error(`Unable to find topic: ${name}`);
    }
    for (const [index, topic] of names.entries()) {
      if (!standalone && index > 0 && index <= maxDelayedDeletions) {
        await sleep(partitionDeletionMs);
      }
      remove(topic);
    }
  }

  /** The deletion of an old cluster. */
  async function removeByPrefix(name: string): Promise<void> {
    if (name.includes("-part-")) {
      throw partitionDeletionError(name);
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
  router.rpc(method.describeTopic, ({ name }, context) => intercept("DescribeTopic", context, () => describe(name)));
  router.rpc(method.createTopic, (request, context) =>
    intercept("CreateTopic", context, () => create([request.name], request, request.schemaSubject)),
  );
  router.rpc(method.createPartitionedTopic, (request, context) =>
    intercept("CreatePartitionedTopic", context, async () => {
      const { baseName, partitions, schemaSubject } = request;
      const problem =
        schemaSubject === undefined ? undefined : metadata.schemaBindings.findSubjectProblem(schemaSubject);
      if (problem !== undefined) {
        throw new ConnectError(problem, Code.FailedPrecondition);
      }
      const response = await create(partitionsOf(baseName, partitions), request);
      metadata.schemaBindings.bindNewTopic(baseName, schemaSubject);
      return response;
    }),
  );
  router.rpc(method.deleteTopic, ({ name }, context) =>
    intercept("DeleteTopic", context, async () => {
      try {
        await (isOld && !standalone ? removeByPrefix : removeExactly)(name);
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
      const record = metadata.topics.get(name);
      if (record && isBoundToBroker(clusterContext, record)) {
        const problem = `Unloading ${name} would leave its stored messages behind.`;
        const message = `${problem} ${localStorageWarning} Run again with --force to unload anyway.`;
        throw new ConnectError(message, Code.FailedPrecondition);
      }
      const brokerIndex = metadata.findBroker(name);
      if (brokerIndex === undefined) {
        throw new ConnectError(`Unable to unload the topic ${name} due to Unable to find topic`, Code.NotFound);
      }
      // The lookup may have found another topic's broker, in which case nothing happens.
      const isTarget = (record: TopicRecord) => record.name === name && isAssignedTo(record, brokerIndex);
      const orphan = [...metadata.orphanedTopics].find(isTarget);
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
  if (hasFeature(version, "adminOnClientPort")) {
    registerStoredMessages(router, options);
  }
}

function partitionDeletionError(name: string): Error {
  return new Error(
    `Cannot delete individual partition '${name}'. Delete the base topic instead (e.g., if partition is '/default/mytopic-part-0', delete '/default/mytopic').`,
  );
}
