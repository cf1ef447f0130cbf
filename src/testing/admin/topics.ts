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
import type { TopicRecord } from "../state/metadata.ts";
import { listSubscriptionNames } from "../state/subscriptions.ts";
import { partitionsOf } from "../topics/create-topic.ts";
import { checkFullName } from "../topics/topic-name.ts";
import { addTopic } from "../topics/topic-record.ts";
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
  const { metadata, standalone } = clusterContext;

  const ownerIdOf = (name: string) => String(standalone ? broker.index : (metadata.findBroker(name) ?? ""));

  function toTopicInfo(
    { name, reliable }: Pick<TopicRecord, "name" | "reliable">,
    brokerId = ownerIdOf(name),
  ): Plain<TopicInfo> {
    return { name, brokerId, delivery: reliable ? "Reliable" : "NonReliable" };
  }

  /** Binds each topic to `schemaSubject` after it is created, so an unknown subject leaves an unbound topic. */
  function create(
    names: readonly string[],
    { dispatchStrategy, intent: intentName = "" }: NewTopicRequest | PartitionedTopicRequest,
    schemaSubject?: string,
  ): Plain<TopicResponse> {
    const intent = resolveIntent(intentName);
    const reliable = dispatchStrategy === DispatchStrategy.Reliable || intent?.reliable === true;
    for (const name of names) {
      try {
        checkFullName(name);
        if (metadata.topics.has(name)) {
          throw new ConnectError(`Topic '${name}' already exists`, Code.AlreadyExists);
        }
        if (metadata.deletingTopics.has(name)) {
          throw new ConnectError(`topic ${name} is still being deleted, retry in a moment`, Code.Unavailable);
        }
        clusterContext.assignTopic(addTopic(metadata, name, reliable, intent));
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
      ...toTopicInfo({ name, reliable: record?.reliable ?? false }),
      subscriptions: listSubscriptionNames(record),
      ...(record?.intent && { intent: describeIntent(record.intent, name) }),
      ...(schemaSubject !== undefined && { schemaSubject }),
    };
  }

  /** Deletes a topic, or all partitions of a base name. */
  async function remove(name: string): Promise<void> {
    if (withoutPartition(name) !== name) {
      throw new Error(
        `Cannot delete individual partition '${name}'. Delete the base topic instead (e.g., if partition is '/default/mytopic-part-0', delete '/default/mytopic').`,
      );
    }
    const names = metadata.namesWithPrefix(name).filter((topic) => withoutPartition(topic) === name);
    if (names.length === 0) {
      throw new Error(`Unable to find topic: ${name}`);
    }
    for (const [index, topic] of names.entries()) {
      if (!standalone && index > 0 && index <= maxDelayedDeletions) {
        await sleep(partitionDeletionMs);
      }
      const record = metadata.topics.get(topic);
      metadata.topics.delete(topic);
      metadata.schemaBindings.delete(topic);
      if (record) {
        cluster.remove(record);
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
      const records = [...metadata.topics.values()].filter(({ owner }) => String(owner) === brokerId);
      return { topics: records.map((record) => toTopicInfo(record, brokerId)) };
    }),
  );
  router.rpc(method.describeTopic, ({ name }, context) => intercept("DescribeTopic", context, () => describe(name)));
  router.rpc(method.createTopic, (request, context) =>
    intercept("CreateTopic", context, () => create([request.name], request, request.schemaSubject)),
  );
  router.rpc(method.createPartitionedTopic, (request, context) =>
    intercept("CreatePartitionedTopic", context, () => {
      const { baseName, partitions, schemaSubject } = request;
      const problem =
        schemaSubject === undefined ? undefined : metadata.schemaBindings.findSubjectProblem(schemaSubject);
      if (problem !== undefined) {
        throw new ConnectError(problem, Code.FailedPrecondition);
      }
      const response = create(partitionsOf(baseName, partitions), request);
      metadata.schemaBindings.bindNewTopic(baseName, schemaSubject);
      return response;
    }),
  );
  router.rpc(method.deleteTopic, ({ name }, context) =>
    intercept("DeleteTopic", context, async () => {
      try {
        await remove(name);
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
      if (!record || metadata.findBroker(name) === undefined) {
        throw new ConnectError(`Unable to unload the topic ${name} due to Unable to find topic`, Code.NotFound);
      }
      // Real brokers respond before the unload completes.
      void cluster.unload(record);
      return { success: true };
    }),
  );
  registerSubscriptions(router, options);
  registerStoredMessages(router, options);
}
