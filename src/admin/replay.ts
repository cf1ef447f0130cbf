import { createProducer, DispatchStrategy, sendMessage } from "../../gen/danube/danube_api_wire.ts";
import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import type { PeekedMessage } from "../../gen/danube_admin/danube_admin_wire.ts";
import { getTopicSchemaConfig, listVersions } from "../../gen/danube_schema/schema_registry_wire.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { readStored, storedRangeOf } from "../protocol/stored-log.ts";
import type { SchemaMark } from "../schema/encode.ts";
import { attribute, deadLetterAttribute, originalAttributes } from "../wire/attributes.ts";
import { attributesOn } from "../wire/control-attributes.ts";
import type { ReplayResult } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";
import type { OwnedPart } from "./owners.ts";

// The broker's ReplayDlq call drops the key and schema of a dead letter, and keeps its deadline (known issue
// `replay-drops-key-and-schema`). ReplayDlq does not require the permission to publish, so it is used for every dead
// letter that has no key, schema or deadline. The client republishes all other dead letters itself.

const pageSize = 100;
const producerName = "danube-js-replay";

interface ReplayRequest {
  subscription: string;
  from: number;
  limit: number;
  /** Whether the dead letters were written by brokers under a failure policy, rather than by a client. */
  isOfBrokers: boolean;
}

/** A dead letter, with the key and schema of the original message. */
interface Letter {
  readonly stored: PeekedMessage;
  readonly key: string | undefined;
  readonly schema: SchemaMark | undefined;
}

/** Republishes the dead letters in `source` to `target`, in order. */
export async function replay(
  calls: AdminCalls,
  source: OwnedPart,
  target: OwnedPart,
  request: ReplayRequest,
): Promise<ReplayResult> {
  const { subscription, from, limit, isOfBrokers } = request;
  const { topic } = target;
  // Capture the end offset now, because messages that fail again are appended during the replay.
  const { first, end } = await storedRangeOf(source.ask, source.topic);
  const result = { topic, replayed: 0, next: Math.max(from, first) };
  let topicSchema: Promise<SchemaMark | undefined> | undefined;
  let producer: Promise<{ producerId: bigint }> | undefined;

  async function byBroker(maxMessages: number): Promise<void> {
    const page = { topic, subscription, dlqTopic: source.topic, maxMessages, startOffset: BigInt(result.next) };
    const about = `${source.topic} from offset ${result.next}`;
    const { replayedCount, lastReplayedOffset } = await calls.call(
      TopicAdmin.method.replayDlq,
      page,
      about,
      source.url,
    );
    if (replayedCount === 0) {
      throw new DanubeError("UNAVAILABLE", `the broker could not read ${about}`);
    }
    result.replayed += replayedCount;
    result.next = Number(lastReplayedOffset) + 1;
  }

  async function byClient({ stored, key, schema }: Letter): Promise<void> {
    producer ??= target.ask(createProducer, {
      producerName,
      topicName: topic,
      dispatchStrategy: DispatchStrategy.Reliable,
    });
    await target.ask(sendMessage, {
      requestId: stored.offset + 1n,
      msgId: { producerId: (await producer).producerId, topicName: topic, brokerAddr: "", topicOffset: 0n },
      payload: stored.payload,
      publishTime: BigInt(Date.now()),
      producerName,
      attributes: {
        ...attributesOn("replay", originalAttributes(stored.attributes)),
        "x-danube-replayed-from-dlq": source.topic,
        "x-danube-replayed-subscription": subscription,
      },
      ...(key !== undefined && { routingKey: key }),
      ...(schema && { schemaId: schema.schemaId, schemaVersion: schema.version }),
    });
    result.replayed++;
    result.next = Number(stored.offset) + 1;
  }

  async function letterOf(stored: PeekedMessage): Promise<Letter> {
    const key = stored.routingKey || (isOfBrokers ? await keyOfOriginal(target, stored) : undefined);
    const [, id, version] = /^(\d+):(\d+)$/.exec(stored.attributes[deadLetterAttribute.schema] ?? "") ?? [];
    if (id !== undefined) {
      return { stored, key, schema: { schemaId: BigInt(id), version: Number(version) } };
    }
    topicSchema ??= onlySchemaOf(target);
    return { stored, key, schema: await topicSchema };
  }

  async function replayPage(count: number): Promise<void> {
    const page = await readStored(source.ask, source.topic, result.next, count).catch((error) => {
      // If reading is not permitted, fall back to ReplayDlq: broker-written dead letters have no key or schema.
      return isOfBrokers && has(error, "PERMISSION_DENIED") ? undefined : Promise.reject(error);
    });
    if (!page) {
      return byBroker(count);
    }
    let plain = 0;
    for (const stored of page) {
      const letter = await letterOf(stored);
      if (letter.key === undefined && !letter.schema && !(attribute.deadline in stored.attributes)) {
        plain++;
      } else if (plain > 0) {
        break;
      } else {
        await byClient(letter);
      }
    }
    return plain > 0 ? byBroker(plain) : undefined;
  }

  try {
    while (result.next < end && result.replayed < limit) {
      await replayPage(Math.min(pageSize, limit - result.replayed, end - result.next));
    }
    return result;
  } catch (cause) {
    const progress = `replayed ${result.replayed} dead letters, next offset is ${result.next}`;
    throw isDanubeError(cause)
      ? new DanubeError(cause.code, `${cause.message}; ${progress}`, { cause, retryable: cause.retryable })
      : cause;
  }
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

/**
 * Returns the topic's schema, for use with dead letters that do not specify a schema. Throws if the schema subject has
 * more than one version.
 */
async function onlySchemaOf({ topic, ask }: OwnedPart): Promise<SchemaMark | undefined> {
  const { schemaSubject: subject } = await ask(getTopicSchemaConfig, { topicName: topic });
  const { versions } = subject === "" ? { versions: [] } : await ask(listVersions, { subject });
  if (versions.length > 1) {
    const problem = `cannot determine which version of schema ${subject} a dead letter of ${topic} uses`;
    throw new DanubeError(
      "SCHEMA_MISMATCH",
      `${problem}; read the dead letters with a subscription and republish them with a producer`,
    );
  }
  return versions[0] && { schemaId: versions[0].schemaId, version: versions[0].version };
}
