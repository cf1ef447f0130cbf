import type { PeekedMessage } from "../../gen/danube_admin/danube_admin_wire.ts";
import { getTopicSchemaConfig, listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import { readStored, storedRangeOf } from "../protocol/stored-log.ts";
import type { SchemaMark } from "../schema/encode.ts";
import { deadLetterAttribute } from "../wire/attributes.ts";
import type { OwnedPart } from "./owners.ts";

/** A dead letter, with the key and schema of the original message. */
export interface Letter {
  readonly stored: PeekedMessage;
  readonly key: string | undefined;
  /** `"unknown"` if the dead letter does not specify its schema, and the topic's subject has several versions. */
  readonly schema: SchemaMark | "unknown" | undefined;
}

/** Returns a function that restores the key and schema of the dead letters of `target`. */
export function createLetterRestorer(
  target: OwnedPart,
  isOfBrokers: boolean,
): (stored: PeekedMessage) => Promise<Letter> {
  let topicSchema: Promise<Letter["schema"]> | undefined;
  return async (stored) => {
    const key = stored.routingKey || (isOfBrokers ? await keyOfOriginal(target, stored) : undefined);
    const [, id, version] = /^(\d+):(\d+)$/.exec(stored.attributes[deadLetterAttribute.schema] ?? "") ?? [];
    if (id !== undefined) {
      return { stored, key, schema: { schemaId: BigInt(id), version: Number(version) } };
    }
    topicSchema ??= onlySchemaOf(target);
    return { stored, key, schema: await topicSchema };
  };
}

/** Reads a dead letter's key from the original message, if it is still stored. Brokers omit keys from dead letters. */
async function keyOfOriginal(
  { topic, ask }: OwnedPart,
  { attributes, payload }: PeekedMessage,
): Promise<string | undefined> {
  const offset = attributes[deadLetterAttribute.offset] ?? "";
  if (!/^\d+$/.test(offset)) {
    return undefined;
  }
  const { first, end } = await storedRangeOf(ask, topic);
  if (Number(offset) < first || Number(offset) >= end) {
    return undefined;
  }
  const [original] = await readStored(ask, topic, Number(offset), 1);
  // After a failover, the offset may refer to a different message.
  const isSame = original.payload.length === payload.length && original.payload.every((byte, i) => byte === payload[i]);
  return (isSame && original.routingKey) || undefined;
}

/** Returns the topic's schema, for use with dead letters that do not specify a schema. */
async function onlySchemaOf({ topic, ask }: OwnedPart): Promise<Letter["schema"]> {
  const { schemaSubject: subject } = await ask(getTopicSchemaConfig, { topicName: topic });
  const { versions } = subject === "" ? { versions: [] } : await ask(listVersions, { subject });
  if (versions.length > 1) {
    return "unknown";
  }
  return versions[0] && { schemaId: versions[0].schemaId, version: versions[0].version };
}
