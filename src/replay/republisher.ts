// The only code that republishes dead letters. `replayDeadLetters` reads them from a subscription, and the admin API
// from the log. Each provides its own connection, because they are documented to need different permissions.

import type { Dispatch } from "../cluster/topics/dispatch.ts";
import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { hashModulo } from "../lib/hash.ts";
import { memoize } from "../lib/memoize.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import type { SchemaTag } from "../schema/encode.ts";
import { recipientAttribute } from "../wire/replay-recipient.ts";
import type { StoredOriginal } from "./original-key.ts";
import { createSchemaSelector, type SchemaQueries } from "./schema-selector.ts";

/** The original of a dead letter, as far as it is known. */
export interface OriginalMessage {
  /** Without the partition suffix. */
  readonly topic: string;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  readonly subscription: string;
  /** A broker's dead letter has no key and no schema, and its `id` is unproven. */
  readonly isBrokerWritten: boolean;
  readonly id?: string | undefined;
  readonly key: string | undefined;
  readonly bytes: Uint8Array;
  readonly attributes: Readonly<Record<string, string>>;
  readonly schema?: SchemaTag | undefined;
}

/** A message that is sent as it is, with `id` as its `deduplicationId`. */
type RawMessage = Omit<OriginalMessage, "subscription" | "isBrokerWritten"> & { readonly id: string };

/** How a replay reaches the brokers. */
export interface ReplayConnection {
  /** `partitions` is 0 if the topic is not partitioned. `dispatch` is reliable only if a broker has confirmed it. */
  describe(topic: string): Promise<{ readonly partitions: number; readonly dispatch: Dispatch }>;
  /** Whether the topic or partition `name` has the subscription. */
  hasSubscription(name: string, subscription: string): Promise<boolean>;
  /** See `readOriginalKey`. */
  findKey(original: StoredOriginal): Promise<string | undefined>;
  send(message: RawMessage): Promise<unknown>;
  readonly schemas: SchemaQueries;
  warnOfSchema(message: string): void;
}

export interface RepublishOptions {
  readonly allSubscriptions: boolean;
  readonly consumersRunning: boolean;
  readonly keepIds: boolean;
}

/**
 * Republishes a message. If its subscription might not receive it, sends nothing and resolves with the reason, so that
 * the caller can keep the dead letter.
 */
export type Republish = (message: OriginalMessage) => Promise<DanubeError | undefined>;

/** Creates the publisher of one replay. It queries each topic, subscription and schema once. */
export function createRepublisher(
  connection: ReplayConnection,
  { allSubscriptions, consumersRunning, keepIds }: RepublishOptions,
): Republish {
  const describe = memoize(connection.describe);
  const hasSubscription = memoize(connection.hasSubscription);
  const selectSchema = createSchemaSelector(connection.schemas, connection.warnOfSchema);
  /** The payload hashes of the brokers' dead letters, by topic and ID. */
  const payloadsById = new Map<string, number>();

  /** Another client may have copied one ID to several messages, of which consumers would then handle only one. */
  function originalIdOf({ topic, id, bytes, isBrokerWritten }: OriginalMessage): string | undefined {
    if (!isBrokerWritten || id === undefined) {
      return id;
    }
    const hash = hashModulo(bytes, Number.MAX_SAFE_INTEGER);
    const firstHash = payloadsById.get(`${topic} ${id}`) ?? hash;
    payloadsById.set(`${topic} ${id}`, firstHash);
    return hash === firstHash ? id : undefined;
  }

  return async (message) => {
    const { topic, subscription, offset, bytes } = message;
    const { partitions, dispatch } = await describe(topic);
    const partition = selectPartition(message, partitions);
    if (dispatch !== "reliable" && !consumersRunning) {
      return notRetainedError(message);
    }
    const name = brokerTopicName(topic, partition);
    if (!allSubscriptions && !(await hasSubscription(name, subscription))) {
      return missingSubscriptionError(message);
    }
    const schema = await selectSchema(message);
    const isStored = message.isBrokerWritten && dispatch === "reliable" && offset !== undefined;
    const key = message.key ?? (isStored ? await connection.findKey({ name, offset, bytes }) : undefined);
    // Consumers remember an application's ID only after a success, so the subscription that failed handles it.
    const id = (keepIds ? originalIdOf(message) : undefined) ?? randomUuid();
    const attributes = { ...message.attributes, ...(!allSubscriptions && recipientAttribute(topic, id, subscription)) };
    await connection.send({ ...message, partition, id, key, attributes, schema });
    return undefined;
  };
}

/** Prefers the original partition, because a subscription may exist only there, and producers may have a custom route. */
export function selectPartition(
  { partition, key, id, bytes }: OriginalMessage,
  partitions: number,
): number | undefined {
  if (partitions === 0) {
    return undefined;
  }
  return partition !== undefined && partition < partitions ? partition : hashModulo(key ?? id ?? bytes, partitions);
}

/** The error of a replay that has read messages, but no dead letter. */
export function noDeadLettersError(topic: string): DanubeError {
  const problem = `no message that was read from ${topic} is a dead letter`;
  return new DanubeError("TOPIC_CONFLICT", `${problem}; specify the topic in your consumers' "deadLetter" option`);
}

/** Brokers do not report whether a consumer is connected, so only the caller can vouch for it. */
function notRetainedError({ topic, subscription }: OriginalMessage): DanubeError {
  const problem = `${topic} is not known to be reliable, so its dead letters would be lost unless a consumer is connected`;
  const fix = `make sure that the consumers of subscription ${subscription} are running, and pass "consumersRunning"`;
  return withDetails(new DanubeError("DISPATCH_MISMATCH", `${problem}; ${fix}`), { options: ["consumersRunning"] });
}

function missingSubscriptionError({ topic, subscription }: OriginalMessage): DanubeError {
  const problem = `subscription ${subscription} of ${topic} not found, so nothing would handle its dead letters`;
  const fix = 'start its consumers, or pass "allSubscriptions"';
  return withDetails(new DanubeError("TOPIC_NOT_FOUND", `${problem}; ${fix}`), { options: ["allSubscriptions"] });
}
