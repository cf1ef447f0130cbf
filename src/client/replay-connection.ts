import { isUnavailableFeature, queryOwner } from "../cluster/operations/admin-query.ts";
import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import { writeTurnsOf } from "../cluster/topics/write-turns.ts";
import { createPassThroughCodec } from "../consumer/dead-letters/letter-topic.ts";
import { memoize } from "../lib/memoize.ts";
import type { Producer } from "../producer/types.ts";
import { hasSubscription } from "../provisioning/has-subscription.ts";
import { readOriginalKey } from "../replay/original-key.ts";
import type { ReplayConnection } from "../replay/republisher.ts";
import type { Danube } from "./danube.ts";
import { internalsOf } from "./internals.ts";

const keyFeature = { name: "restoring a key", alternative: "the message is replayed without it" };

/** Connects one `replayDeadLetters` call through the client's producers. */
export function createReplayConnection(danube: Danube): ReplayConnection & { close(): Promise<unknown> } {
  const { currentScope, options: defaults, warn } = internalsOf(danube);
  const { cluster, closing } = currentScope();
  const limits = { timeoutMs: defaults.createTimeoutMs, closing };
  const producers: Producer<Uint8Array>[] = [];
  /** The topics and partitions whose stored messages this client may not read. */
  const unreadable = new Set<string>();
  const inTurn = writeTurnsOf(cluster);
  let currentPartition = 0;

  const producerFor = memoize(async (topic: string, schemaId: bigint | undefined, version: number | undefined) => {
    const schema = createPassThroughCodec(schemaId, version);
    // Every message has a `deduplicationId`. In the copy of a broker's dead letter, a generated ID would pass for the original's.
    const options = { topic, create: false, deduplicate: false, route: () => currentPartition, schema } as const;
    const producer = await danube.createProducer(options);
    producers.push(producer);
    return producer;
  });

  return {
    // A producer takes its topic for non-reliable if the broker does not report the dispatch.
    describe: (topic) => producerFor(topic, undefined, undefined),
    hasSubscription: (topic, subscription) =>
      runWithTimeout(cluster, { ...limits, name: `find subscription ${subscription} of ${topic}` }, (signal) =>
        hasSubscription(cluster, topic, subscription, signal),
      ),
    async findKey(original) {
      const { name } = original;
      if (unreadable.has(name)) {
        return undefined;
      }
      return runWithTimeout(cluster, { ...limits, name: `read a key from ${name}` }, (signal) =>
        queryOwner(cluster, keyFeature, name, signal, (query) => readOriginalKey(query, original)),
      ).catch((error) => (isUnavailableFeature(error) ? void unreadable.add(name) : Promise.reject(error)));
    },
    async send({ topic, partition, id, key, bytes, attributes, schema }) {
      const { send } = await producerFor(topic, schema?.schemaId, schema?.version);
      return inTurn(brokerTopicName(topic, partition), () => {
        currentPartition = partition ?? 0;
        return send(bytes, { key, attributes, deduplicationId: id, controlAttributes: "keep" });
      });
    },
    schemas: danube.schemas,
    warnOfSchema: (message) => warn("SCHEMA_IGNORED", message),
    close: () => Promise.all(producers.map((producer) => producer.close())),
  };
}
