import {
  configureTopicSchema,
  getTopicSchemaConfig,
  updateTopicValidationPolicy,
} from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { partitionName } from "../cluster/names/topic-name.ts";
import { findLayout } from "../cluster/operations/find-layout.ts";
import { retryOnOwner } from "../cluster/operations/owner-retry.ts";
import { topicNotFound } from "../errors.ts";
import { makeSerializable } from "../lib/bigint-json.ts";
import type { AbortableCallOptions, TopicSchema } from "../protocol/dialect.ts";
import type { Protocol } from "../protocol/protocol.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import { classifyRegistryError, type TopicSchemaCall } from "./errors.ts";
import type { Registry } from "./registry.ts";
import type { TopicSchemaConfig, ValidationOptions, ValidationPolicy } from "./schemas.ts";

/**
 * The schema registry calls that must be sent to a topic's owner. Settings for a partitioned topic are written to every
 * partition.
 */
export interface TopicSchemas {
  configure(topic: string, options: ValidationOptions & { subject: string }, signal: AbortSignal): Promise<void>;
  setValidation(topic: string, options: ValidationOptions, signal: AbortSignal): Promise<void>;
  /** Returns a topic's schema settings. For a partitioned topic, returns the settings of the first partition. */
  config(topic: string, signal: AbortSignal): Promise<TopicSchemaConfig>;
  schemaOf(topic: string, signal: AbortSignal): Promise<TopicSchema | undefined>;
}

export function createTopicSchemas(cluster: Cluster, registry: Registry, protocol: Protocol): TopicSchemas {
  const { brokers, attemptTimeoutMs: timeoutMs } = cluster;

  function requestFromOwner<T>(
    name: TopicSchemaCall,
    topic: string,
    call: (target: Target) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    return retryOnOwner(cluster, {
      topic,
      signal,
      needsSettledOwner: true,
      call: ({ target }) => call(target),
      classify: (reason, owner) => classifyRegistryError(owner ? name : "TopicLookup", reason, topic),
    });
  }

  /** Reads the schema of a topic from a broker that has a registry. */
  async function getRegisteredSchema(
    target: Target,
    topicName: string,
    limits: AbortableCallOptions,
  ): Promise<TopicSchema | undefined> {
    const { schemaSubject } = await brokers.unary(target, getTopicSchemaConfig, { topicName }, limits);
    if (schemaSubject === "") {
      return undefined;
    }
    const { subject, type, definition } = await registry.latest(schemaSubject, limits.signal);
    return { subject, type, definition };
  }

  function callOwner<I, O>(
    rpc: RpcMethod<I, O>,
    topicName: string,
    request: Partial<I>,
    signal: AbortSignal,
  ): Promise<O> {
    const call = (target: Target) => brokers.unary(target, rpc, request, { timeoutMs, signal });
    return requestFromOwner(rpc.name as TopicSchemaCall, topicName, call, signal);
  }

  /** Returns the topic name, or the partition names of a partitioned topic. */
  async function resolveTopicNames(topic: string, signal: AbortSignal): Promise<string[]> {
    const layout = await findLayout(cluster, topic, signal);
    if (layout.kind === "none") {
      throw topicNotFound(topic);
    }
    return layout.kind === "plain"
      ? [topic]
      : Array.from({ length: layout.partitions }, (_, i) => partitionName(topic, i));
  }

  const toValidationFields = ({ policy, payloadValidation = false }: ValidationOptions) => ({
    validationPolicy: policy,
    enablePayloadValidation: payloadValidation,
  });

  return {
    async configure(topic, options, signal) {
      const request = { schemaSubject: options.subject, ...toValidationFields(options) };
      const names = await resolveTopicNames(topic, signal);
      // Check the subject first to fail fast. A "not found" error from the topic's owner would be retried, because a
      // new subject may still be propagating.
      await registry.latest(request.schemaSubject, signal);
      const rpc = configureTopicSchema;
      await Promise.all(names.map((topicName) => callOwner(rpc, topicName, { topicName, ...request }, signal)));
    },
    async setValidation(topic, options, signal) {
      const request = toValidationFields(options);
      const names = await resolveTopicNames(topic, signal);
      const rpc = updateTopicValidationPolicy;
      await Promise.all(names.map((topicName) => callOwner(rpc, topicName, { topicName, ...request }, signal)));
    },
    async schemaOf(topic, signal) {
      const [topicName = topic] = await resolveTopicNames(topic, signal);
      const limits = { timeoutMs, signal };
      const call = (target: Target) =>
        protocol.withDialect(
          target,
          ({ topicSchema = getRegisteredSchema }) => topicSchema(target, topicName, limits),
          signal,
          {
            identifiesVersion: false,
          },
        );
      return requestFromOwner("GetTopicSchemaConfig", topicName, call, signal);
    },
    async config(topic, signal) {
      const [topicName = topic] = await resolveTopicNames(topic, signal);
      const response = await callOwner(getTopicSchemaConfig, topicName, { topicName }, signal);
      const subject = response.schemaSubject || undefined;
      // Brokers 0.15.1 and earlier fail to look up the schema ID, and return 0.
      const hasSchemaId = response.schemaId !== 0n || subject === undefined;
      const schemaId = hasSchemaId ? response.schemaId : (await registry.latest(subject, signal)).schemaId;
      return makeSerializable({
        subject,
        schemaId: subject === undefined ? undefined : schemaId,
        policy: response.validationPolicy as ValidationPolicy,
        payloadValidation: response.enablePayloadValidation,
      });
    },
  };
}
