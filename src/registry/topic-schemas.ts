import {
  configureTopicSchema,
  getTopicSchemaConfig,
  updateTopicValidationPolicy,
} from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { type Target, targetKey } from "../cluster/connections/connection-pool.ts";
import { findLayout } from "../cluster/operations/find-layout.ts";
import { brokerTopicNames, partitionCount } from "../cluster/topics/partition-layout.ts";
import { makeSerializable } from "../lib/bigint-json.ts";
import { timeLimit } from "../lib/timeout.ts";
import { sleep } from "../lib/timers.ts";
import type { Registry } from "./registry.ts";
import type {
  TopicSchema,
  TopicSchemaConfig,
  TopicSchemaOptions,
  ValidationOptions,
  ValidationPolicy,
} from "./schemas.ts";

/** The schema settings of topics. A partitioned topic has one set, under its own name. */
export interface TopicSchemas {
  configure(topic: string, options: TopicSchemaOptions, signal: AbortSignal): Promise<void>;
  setValidation(topic: string, options: ValidationOptions, signal: AbortSignal): Promise<void>;
  config(topic: string, signal: AbortSignal): Promise<TopicSchemaConfig>;
  schemaOf(topic: string, signal: AbortSignal): Promise<TopicSchema | undefined>;
}

const pollMs = 20;
/** Maximum time to wait for a change to reach the owners. One that another client overwrites never does. */
const replicationTimeoutMs = 2_000;

export function createTopicSchemas(cluster: Cluster, registry: Registry): TopicSchemas {
  const { brokers, ownership, attemptTimeoutMs: timeoutMs } = cluster;

  async function config(topic: string, signal: AbortSignal): Promise<TopicSchemaConfig> {
    const response = await registry.call(getTopicSchemaConfig, { topicName: topic }, topic, signal);
    return makeSerializable({
      subject: response.schemaSubject || undefined,
      schemaId: response.schemaId || undefined,
      policy: response.validationPolicy as ValidationPolicy,
      payloadValidation: response.enablePayloadValidation,
    });
  }

  /**
   * Waits until the topic's owners have the settings, so that they apply to the caller's next producer or message. The
   * change has been stored, so a failure only ends the wait.
   */
  async function waitForOwners(topic: string, settings: object, callerSignal: AbortSignal): Promise<void> {
    const { signal, end } = timeLimit(replicationTimeoutMs, callerSignal);
    async function waitForOwner(target: Target): Promise<void> {
      while (!signal.aborted) {
        const stored = await brokers.unary(target, getTopicSchemaConfig, { topicName: topic }, { timeoutMs, signal });
        if (Object.entries(settings).every(([name, value]) => Reflect.get(stored, name) === value)) {
          return;
        }
        await sleep(pollMs, signal);
      }
    }
    async function waitForAll(): Promise<void> {
      const names = brokerTopicNames(topic, partitionCount(await findLayout(cluster, topic, signal)));
      const owners = await Promise.all(names.map((name) => ownership.owner(name, signal)));
      const targets = new Map(owners.map(({ target }) => [targetKey(target), target]));
      await Promise.allSettled(Array.from(targets.values(), waitForOwner));
    }
    await waitForAll().then(end, end);
  }

  async function schemaOf(topic: string, signal: AbortSignal): Promise<TopicSchema | undefined> {
    const { subject } = await config(topic, signal);
    if (subject === undefined) {
      return undefined;
    }
    const { type, definition } = await registry.latest(subject, signal);
    return { subject, type, definition };
  }

  const toValidationFields = ({ policy, payloadValidation = false }: ValidationOptions) => ({
    validationPolicy: policy,
    enablePayloadValidation: payloadValidation,
  });

  return {
    config,
    async configure(topic, options, signal) {
      const settings = { schemaSubject: options.subject, ...toValidationFields(options) };
      await registry.call(configureTopicSchema, { topicName: topic, ...settings }, topic, signal);
      await waitForOwners(topic, settings, signal);
    },
    async setValidation(topic, options, signal) {
      const settings = toValidationFields(options);
      await registry.call(updateTopicValidationPolicy, { topicName: topic, ...settings }, topic, signal);
      await waitForOwners(topic, settings, signal);
    },
    schemaOf,
  };
}
