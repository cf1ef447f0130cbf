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

/** The part of a topic's partitions that is this process': those whose number leaves `share` when it is divided by `of`. */
export interface PartitionShare {
  /** From 0 to `of - 1`. */
  readonly share: number;
  /** How many processes there are. */
  readonly of: number;
}

/** What `subscribe` is told. `T`: the type of the payload. */
export interface SubscribeOptions<T = Uint8Array> {
  /** `"/namespace/topic"`. */
  topic: string;
  /** The subscription's name. Each subscription gets every message of the topic; its consumers share them. */
  subscription: string;
  /** Where a new subscription begins; one that exists keeps its place. Default `"next"`. The others need Danube 0.17 and the permission `ManageTopic`. */
  from?: Position | undefined;
  /**
   * `close()` deletes the subscription, unless it existed before. Requires `admin`, or Danube 0.17 or later and the permission
   * `ManageTopic`. If the subscription stays, the client warns. Default `false`.
   */
  temporary?: boolean | undefined;
  /** Default `"shared"`. The subscription's first consumer decides, for as long as the topic is loaded. */
  type?: SubscriptionType | undefined;
  /**
   * The consumer's name. Default: for `"exclusive"` and `"failover"` the subscription's name, so that another process takes over; otherwise a
   * unique one. Brokers never forget a name: where processes come and go, give each a stable one.
   * With `"key-shared"` something is added to the name each time, since brokers up to 0.17 give nothing to one that comes back.
   */
  name?: string | undefined;
  /**
   * With `"key-shared"`: only messages with these keys. `*` in a key stands for any text, and `?` for one byte of it, as UTF-8. A message without a key counts as
   * one with its producer's name. What no consumer of the subscription wants is skipped. Default: all.
   */
  keys?: readonly string[] | undefined;
  /**
   * Which partitions: by their numbers, or a share of them, for order over several processes. Default: all, also those that are added later.
   */
  partitions?: readonly number[] | PartitionShare | undefined;
  /** Decodes the payload: the schema that `createProducer` is given, or any object with `decode`. Nothing is registered. Default: bytes. */
  schema?: PayloadDecoder<T> | undefined;
  /**
   * When a message counts as handled. `"auto"`: a loop has asked for the next one, or the handler of `run` has resolved. `"manual"`: the
   * program calls `ack()`. Default `"auto"`.
   */
  ack?: "auto" | "manual" | undefined;
  /**
   * What becomes of messages that `run` could not handle, or that a loop has refused with `nack()` four times:
   *
   * - The name of a topic: they are sent there, and read back with the subscription `"dead-letters"`, which is created before the
   *   first one; see `Message.deadLetter`. The topic is created if it does not exist.
   * - A function: it takes care of the message, and is told the last error.
   *
   * After that the message is acknowledged. Default: it is set aside, see `Subscription.run`.
   */
  deadLetter?: string | ((message: Message<T>, error: unknown) => unknown) | undefined;
  /**
   * Whether this subscription answers requests. With `false`, as for an audit log beside the service, `reply` sends nothing, and
   * requesters never see its failures. Default `true`.
   */
  replies?: boolean | undefined;
  /**
   * What `connectAdmin` gives, for a reliable topic: against what brokers up to 0.15.1 do wrong with subscriptions. A new one gets a time for
   * acknowledgements that suits long work. One that gets nothing more, though messages are published, is deleted and made anew, which the event
   * `"subscription-repaired"` tells; not a key-shared one. From Danube 0.17 on nothing is repaired.
   */
  admin?: Admin | undefined;
  /**
   * Whether the brokers keep topics where all of them can read (`storage.mode` is `shared_fs` or `object_store`). With `admin`, messages that a broker has
   * left out then come after all: the topic is moved to another broker. Default `false`.
   */
  sharedStorage?: boolean | undefined;
  /** Creates the topic if it does not exist. Without it, a topic that does not exist is waited for, up to `createTimeoutMs`. */
  create?:
    | { dispatch?: Dispatch | undefined; intent?: Intent | undefined; partitions?: number | undefined }
    | undefined;
  /** How long `subscribe` may take, in milliseconds. Default: that of `connect`. */
  createTimeoutMs?: number | undefined;
  /** Ends `subscribe` before it has resolved, with `CANCELED`. */
  signal?: AbortSignal | undefined;
}

type Defaulted = "type" | "name" | "ack" | "sharedStorage" | "createTimeoutMs";

/** {@link SubscribeOptions} with their defaults. `isNameUnique`: no other consumer subscribes under this name. */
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
    throw optionError("sharedStorage", 'needs "admin"', "admin");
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
    throw optionError("keys", "must be an array of keys or patterns, or be left out");
  }
  for (const [i, key] of keys.entries()) {
    checkNonEmptyString(`keys[${i}]`, key);
  }
}

function checkDeadLetter(deadLetter: unknown, topic: string): void {
  if (typeof deadLetter !== "string") {
    throw optionError("deadLetter", `must be the name of a topic or a function, not ${describe(deadLetter)}`);
  }
  checkTopic(deadLetter);
  if (deadLetter === topic) {
    throw optionError("deadLetter", "must be another topic than the one that is subscribed to");
  }
}

function checkPartitions(partitions: SubscribeOptions["partitions"]): void {
  if (Array.isArray(partitions)) {
    if (partitions.length === 0) {
      throw optionError("partitions", "must name a partition, or be left out");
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
