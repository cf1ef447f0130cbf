import type { PeekedMessage } from "../../gen/danube_admin/danube_admin_wire.ts";
import { getTopicSchemaConfig, listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import { fetchStoredRange, readStoredMessages } from "../protocol/stored-log.ts";
import type { SchemaTag } from "../schema/encode.ts";
import { deadLetterAttribute } from "../wire/attributes.ts";
import type { OwnedPartition } from "./owners.ts";

/** A dead letter, with the key and schema of the original message. */
export interface RestoredDeadLetter {
  readonly stored: PeekedMessage;
  readonly key: string | undefined;
  /** `"unknown"` if the dead letter does not specify its schema, and the topic's subject has several versions. */
  readonly schema: SchemaTag | "unknown" | undefined;
}

/** Returns a function that restores the key and schema of the dead letters of `target`. */
export function createDeadLetterRestorer(
  target: OwnedPartition,
  isBrokerWritten: boolean,
): (stored: PeekedMessage) => Promise<RestoredDeadLetter> {
  let topicSchema: Promise<RestoredDeadLetter["schema"]> | undefined;
  return async (stored) => {
    const key = stored.routingKey || (isBrokerWritten ? await readOriginalKey(target, stored) : undefined);
    const [, id, version] = /^(\d+):(\d+)$/.exec(stored.attributes[deadLetterAttribute.schema] ?? "") ?? [];
    if (id !== undefined) {
      return { stored, key, schema: { schemaId: BigInt(id), version: Number(version) } };
    }
    topicSchema ??= fetchTopicSchema(target);
    return { stored, key, schema: await topicSchema };
  };
}

/** Reads a dead letter's key from the original message, if it is still stored. Brokers omit keys from dead letters. */
async function readOriginalKey(
  { topic, invoke }: OwnedPartition,
  { attributes, payload }: PeekedMessage,
): Promise<string | undefined> {
  const offset = attributes[deadLetterAttribute.offset] ?? "";
  if (!/^\d+$/.test(offset)) {
    return undefined;
  }
  const { first, end } = await fetchStoredRange(invoke, topic);
  if (Number(offset) < first || Number(offset) >= end) {
    return undefined;
  }
  const [original] = await readStoredMessages(invoke, topic, Number(offset), 1);
  // After a failover, the offset may refer to a different message.
  const isSame = original.payload.length === payload.length && original.payload.every((byte, i) => byte === payload[i]);
  return (isSame && original.routingKey) || undefined;
}

/** Returns the topic's schema, for use with dead letters that do not specify a schema. */
async function fetchTopicSchema({ topic, invoke }: OwnedPartition): Promise<RestoredDeadLetter["schema"]> {
  const { schemaSubject: subject } = await invoke(getTopicSchemaConfig, { topicName: topic });
  const { versions } = subject === "" ? { versions: [] } : await invoke(listVersions, { subject });
  if (versions.length > 1) {
    return "unknown";
  }
  return versions[0] && { schemaId: versions[0].schemaId, version: versions[0].version };
}
