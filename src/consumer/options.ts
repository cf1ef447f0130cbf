import type { Admin } from "../admin/admin.ts";
import { checkAdmin } from "../admin/check-admin.ts";
import { checkPosition, type Position } from "../admin/seek.ts";
import { checkTopic } from "../cluster/topic-name.ts";
import { maxPartitions } from "../cluster/topic-shape.ts";
import {
  checkBoolean,
  checkGiven,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
  checkSignal,
  describe,
} from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { type Dispatch, dispatchOfIntent, type Intent } from "../protocol/dispatch.ts";
import { getsAll, type SubscriptionType, subscriptionTypes } from "../protocol/subscription-type.ts";
import type { PayloadDecoder } from "../schema/schema.ts";
import { checkDecoder } from "./decoding/payload-decoder.ts";
import type { Message } from "./message.ts";

/** Selects a subset of a topic's partitions for this process. A partition is selected if `index % of === share`. */
export interface PartitionShare {
  /** The index of this process, from 0 to `of - 1`. */
  readonly share: number;
  /** The total number of processes that share the partitions. */
  readonly of: number;
}

/** Options for `subscribe`. `T` is the payload type. */
export interface SubscribeOptions<T = Uint8Array> {
  /** The topic to subscribe to, in the form `"/namespace/topic"`. */
  topic: string;
  /**
   * The subscription name. Each subscription receives the topic's messages independently, and consumers of the same
   * subscription share them.
   */
  subscription: string;
  /**
   * The start position of a new subscription. An existing subscription keeps its cursor. Default: `"next"`. Other
   * values require a reliable topic, Danube 0.17 or later and the `ManageTopic` permission.
   */
  from?: Position | undefined;
  /**
   * Whether `close()` deletes the subscription. A subscription that already existed is not deleted. Requires `admin`,
   * or Danube 0.17 or later and the `ManageTopic` permission. If the subscription is not deleted, the client emits a
   * `SUBSCRIPTION_LEFT` warning. Default: `false`.
   */
  temporary?: boolean | undefined;
  /**
   * The subscription type. The first consumer sets the type for as long as the topic stays loaded. Default: `"shared"`.
   */
  type?: SubscriptionType | undefined;
  /**
   * The consumer name. For `"exclusive"` and `"failover"` subscriptions, it defaults to the subscription name, so that
   * another process can take over. For other types, it defaults to a unique name. Brokers never remove consumer names,
   * so give each process a stable name if processes restart often.
   *
   * With `"key-shared"`, the client appends a random suffix, because Danube 0.17 and earlier deliver no messages to a
   * consumer that rejoins under the same name.
   */
  name?: string | undefined;
  /**
   * Key filters for a `"key-shared"` subscription. In a pattern, `*` matches any sequence and `?` matches one UTF-8
   * byte. A message without a key is matched by its producer name. Messages that match no consumer's filters are
   * skipped. Default: all keys.
   */
  keys?: readonly string[] | undefined;
  /**
   * The partitions to consume, as a list of indexes or a {@link PartitionShare}. Use this to preserve order across
   * multiple processes. Default: all partitions, including those added later.
   */
  partitions?: readonly number[] | PartitionShare | undefined;
  /**
   * The schema used to decode payloads. Pass the same schema as to `createProducer`, or any object with a `decode`
   * function. The schema is not registered with the broker. By default, payloads are raw bytes.
   */
  schema?: PayloadDecoder<T> | undefined;
  /**
   * The acknowledgement mode. With `"auto"`, a message is acknowledged when the loop requests the next one or the `run`
   * handler resolves. With `"manual"`, the application must call `ack()`. Default: `"auto"`.
   */
  ack?: "auto" | "manual" | undefined;
  /**
   * The destination for messages that exhaust their retries in `run`, or that a loop nacks four times:
   *
   * - A topic name: the client publishes the messages to that topic. It first creates the topic, if needed, and a
   *   `"dead-letters"` subscription from which you can read the messages. See {@link Message.deadLetter}.
   * - A function: the client calls it with the message and the last error.
   *
   * The original message is then acknowledged. By default, `run` parks failed messages (see {@link Subscription.run})
   * and loops keep retrying them.
   */
  deadLetter?: string | ((message: Message<T>, error: unknown) => unknown) | undefined;
  /**
   * Whether this subscription replies to requests. If `false`, `reply` sends nothing and handler failures are not
   * reported to requesters. Use this for observers such as an audit log. Default: `true`.
   */
  replies?: boolean | undefined;
  /**
   * An admin client from `connectAdmin`. On reliable topics, it enables workarounds for subscription bugs in Danube
   * 0.16 and earlier:
   *
   * - A new subscription gets an ack timeout that suits long-running handlers.
   * - A subscription that stops receiving published messages is deleted and recreated, unless it is key-shared. This
   *   emits a `"subscription-repaired"` event and may lose the subscription's backlog.
   *
   * No repairs are made on Danube 0.17 or later.
   */
  admin?: Admin | undefined;
  /**
   * Whether all brokers share topic storage (`storage.mode` is `shared_fs` or `object_store`). If `true`, the client
   * recovers messages that a broker skipped by moving the topic to another broker. Requires `admin`. Default: `false`.
   */
  sharedStorage?: boolean | undefined;
  /**
   * Creates the topic with these settings if it does not exist. By default, `subscribe` waits up to `createTimeoutMs`
   * for a missing topic, then rejects with `TOPIC_NOT_FOUND`.
   */
  create?:
    | { dispatch?: Dispatch | undefined; intent?: Intent | undefined; partitions?: number | undefined }
    | undefined;
  /** The timeout for `subscribe`, in milliseconds. Default: the `createTimeoutMs` option of `connect`. */
  createTimeoutMs?: number | undefined;
  /**
   * Cancels a pending `subscribe` call, which then rejects with `CANCELED`. Has no effect once `subscribe` has
   * resolved.
   */
  signal?: AbortSignal | undefined;
}

type Defaulted = "type" | "name" | "ack" | "sharedStorage" | "createTimeoutMs";

/** {@link SubscribeOptions} with defaults applied. `isNameUnique` is set if no other consumer can share the name. */
export type ResolvedSubscribeOptions = SubscribeOptions<unknown> & {
  [K in Defaulted]-?: NonNullable<SubscribeOptions[K]>;
} & { isNameUnique: boolean };

export function resolveSubscribeOptions<T>(
  options: SubscribeOptions<T>,
  defaults: { createTimeoutMs: number },
): ResolvedSubscribeOptions {
  const given = (options ?? {}) as SubscribeOptions<unknown>;
  const {
    topic,
    subscription,
    type = "shared",
    name = getsAll(type) ? subscription : `${subscription}-${crypto.randomUUID()}`,
    keys = [],
    partitions,
    schema,
    ack = "auto",
    deadLetter,
    replies = true,
    from = "next",
    temporary = false,
    admin,
    sharedStorage = false,
    create,
    createTimeoutMs = defaults.createTimeoutMs,
    signal,
  } = given;
  const all = {
    topic,
    subscription,
    type,
    name,
    keys,
    partitions,
    schema,
    ack,
    deadLetter,
    replies,
    from,
    temporary,
    admin,
    sharedStorage,
    create,
    createTimeoutMs,
    signal,
  };
  checkOptions("the options of subscribe()", options, Object.keys(all satisfies Record<keyof typeof given, unknown>));
  checkTopic(topic);
  checkNonEmptyString("subscription", subscription);
  checkNonEmptyString("name", name);
  checkOneOf("type", type, subscriptionTypes);
  if (given.keys !== undefined) {
    checkKeys(keys, type);
  }
  checkOneOf("ack", ack, ["auto", "manual"]);
  checkPartitions(partitions);
  checkPosition("from", from);
  checkBoolean("temporary", temporary);
  checkBoolean("replies", replies);
  if (deadLetter !== undefined && typeof deadLetter !== "function") {
    checkDeadLetter(deadLetter, topic);
  }
  checkGiven(checkAdmin, { admin });
  checkBoolean("sharedStorage", sharedStorage);
  if (sharedStorage && !admin) {
    throw optionError("sharedStorage", 'requires "admin"', "admin");
  }
  if (schema !== undefined) {
    checkDecoder(schema);
  }
  if (create !== undefined) {
    checkOptions('"create"', create, ["dispatch", "intent", "partitions"]);
    if (create.intent !== undefined) {
      all.create = { ...create, dispatch: dispatchOfIntent(create.intent, create.dispatch) };
    }
    if (create.partitions !== undefined) {
      checkInteger("create.partitions", create.partitions, 1, maxPartitions);
    }
  }
  checkInteger("createTimeoutMs", createTimeoutMs, 1);
  if (signal !== undefined) {
    checkSignal("signal", signal);
  }
  return { ...all, isNameUnique: type === "key-shared" || (type === "shared" && given.name === undefined) };
}

function checkKeys(keys: readonly string[], type: SubscriptionType): void {
  if (type !== "key-shared") {
    throw optionError("keys", 'requires "type" to be key-shared', "type");
  }
  if (!Array.isArray(keys) || keys.length === 0) {
    throw optionError("keys", "must be a non-empty array of keys or patterns");
  }
  for (const [i, key] of keys.entries()) {
    checkNonEmptyString(`keys[${i}]`, key);
  }
}

function checkDeadLetter(deadLetter: unknown, topic: string): void {
  if (typeof deadLetter !== "string") {
    throw optionError("deadLetter", `must be a topic name or a function; received ${describe(deadLetter)}`);
  }
  checkTopic(deadLetter);
  if (deadLetter === topic) {
    throw optionError("deadLetter", "must be different from the subscribed topic");
  }
}

function checkPartitions(partitions: SubscribeOptions["partitions"]): void {
  if (Array.isArray(partitions)) {
    if (partitions.length === 0) {
      throw optionError("partitions", "must contain at least one partition");
    }
    for (const [i, one] of partitions.entries()) {
      checkInteger(`partitions[${i}]`, one, 0, maxPartitions - 1);
    }
  } else if (partitions !== undefined) {
    checkOptions('"partitions"', partitions, ["share", "of"]);
    const { share, of } = partitions as PartitionShare;
    checkInteger("partitions.of", of, 1, maxPartitions);
    checkInteger("partitions.share", share, 0, of - 1);
  }
}
