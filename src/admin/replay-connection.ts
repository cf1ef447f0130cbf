import { createProducer, DispatchStrategy, sendMessage } from "../../gen/danube/danube_api_wire.ts";
import { getSchema, getTopicSchemaConfig, listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import type { WriteTurns } from "../cluster/topics/write-turns.ts";
import { memoize } from "../lib/memoize.ts";
import { sanitizeText } from "../lib/safe-text.ts";
import { readOriginalKey } from "../replay/original-key.ts";
import type { ReplayConnection } from "../replay/republisher.ts";
import { customIdAttribute } from "../wire/deduplication-id.ts";
import type { OwnedPartition } from "./owners.ts";

const producerName = "danube-js-replay";

/** Connects one replay to the owners of `parts`, which belong to one topic. Unlike a producer, it needs no `Lookup`. */
export function createReplayConnection(
  parts: readonly OwnedPartition[],
  hasSubscription: ReplayConnection["hasSubscription"],
  inTurn: WriteTurns,
): ReplayConnection {
  const { topic: firstName, partitions, dispatch, invoke, invokerFor } = parts[0] as OwnedPartition;
  const ownerOf = memoize((name: string) => parts.find(({ topic }) => topic === name) as OwnedPartition);
  const dispatchStrategy = dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable;
  const register = memoize((topicName: string) =>
    ownerOf(topicName).invoke(createProducer, { producerName, topicName, dispatchStrategy }),
  );
  let requestId = 0n;

  return {
    describe: async () => ({ partitions, dispatch }),
    hasSubscription,
    findKey: (original) => readOriginalKey(ownerOf(original.name).invoke, original),
    async send({ topic, partition, id, key, bytes, attributes, schema }) {
      const topicName = brokerTopicName(topic, partition);
      const { producerId } = await register(topicName);
      return inTurn(topicName, () => {
        const publishTime = Date.now();
        return ownerOf(topicName).invoke(sendMessage, {
          requestId: ++requestId,
          msgId: { producerId, topicName, brokerAddr: "", topicOffset: 0n },
          payload: bytes,
          publishTime: BigInt(publishTime),
          producerName,
          attributes: { ...attributes, ...customIdAttribute(id, topic, publishTime) },
          ...(key !== undefined && { routingKey: key }),
          ...(schema && { schemaId: schema.schemaId, schemaVersion: schema.version }),
        });
      });
    },
    schemas: {
      async get(schemaId, version) {
        const request = { schemaId, ...(version !== undefined && { version }) };
        const { subject, schemaType } = await invokerFor(`schema ${schemaId}`)(getSchema, request);
        return { subject, type: schemaType };
      },
      topicConfig: async () => ({
        subject: (await invoke(getTopicSchemaConfig, { topicName: firstName })).schemaSubject,
      }),
      versions: async (subject) => (await invoke(listVersions, { subject })).versions,
    },
    // The admin client has no event listener, so it logs warnings like a client without `onEvent`.
    warnOfSchema: (message) => console.warn(`danube: SCHEMA_IGNORED: ${sanitizeText(message)}`),
  };
}
