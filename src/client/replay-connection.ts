import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { createPassThroughCodec } from "../consumer/dead-letters/letter-topic.ts";
import { memoize } from "../lib/memoize.ts";
import type { Producer } from "../producer/types.ts";
import { hasSubscription } from "../provisioning/has-subscription.ts";
import type { ReplayConnection } from "../replay/republisher.ts";
import type { Danube } from "./danube.ts";
import { internalsOf } from "./internals.ts";

/** Connects one `replayDeadLetters` call through the client's producers. It sends one message at a time. */
export function createReplayConnection(danube: Danube): ReplayConnection & { close(): Promise<unknown> } {
  const { currentScope, options: defaults, warn } = internalsOf(danube);
  const { cluster, closing } = currentScope();
  const limits = { timeoutMs: defaults.createTimeoutMs, closing };
  const producers: Producer<Uint8Array>[] = [];
  let currentPartition = 0;

  const producerFor = memoize(async (topic: string, schemaId: bigint | undefined, version: number | undefined) => {
    const schema = createPassThroughCodec(schemaId, version);
    const producer = await danube.createProducer({ topic, create: false, route: () => currentPartition, schema });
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
    async send({ topic, partition = 0, id, key, bytes, attributes, schema }) {
      const { send } = await producerFor(topic, schema?.schemaId, schema?.version);
      currentPartition = partition;
      return send(bytes, { key, attributes, deduplicationId: id, controlAttributes: "keep" });
    },
    schemas: danube.schemas,
    warnOfSchema: (message) => warn("SCHEMA_IGNORED", message),
    close: () => Promise.all(producers.map((producer) => producer.close())),
  };
}
