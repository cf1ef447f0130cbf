import type { Admin } from "../admin/admin.ts";
import { checkAdmin } from "../admin/check-admin.ts";
import { checkTopic } from "../cluster/topic-name.ts";
import { maxPartitions } from "../cluster/topic-shape.ts";
import {
  checkBoolean,
  checkFunction,
  checkGiven,
  checkInteger,
  checkNonEmptyString,
  checkOneOf,
  checkOptions,
  checkSignal,
  checkString,
  describe,
} from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import {
  checkDispatch,
  type Dispatch,
  dispatchOfIntent,
  type Intent,
  type ReliableDispatch,
} from "../protocol/dispatch.ts";
import { subscriptionTypes } from "../protocol/subscription-type.ts";
import { anything } from "../schema/plain.ts";
import { checkSchema, type Schema } from "../schema/schema.ts";
import type { Access } from "./access.ts";
import type { Payload } from "./message.ts";
import { defaultRoute, type Route } from "./routing.ts";

/**
 * The ordering guarantee within a topic or partition. Brokers do not order concurrent calls, so ordered messages are
 * sent one at a time.
 *
 * - `"partition"`: all messages are ordered.
 * - `"key"`: messages with the same key are ordered. Messages without a key are treated as having the same key.
 * - `"none"`: messages are not ordered.
 */
export type Order = "partition" | "key" | "none";

/** Whether to retry a message that the broker may already have accepted. See {@link ProducerOptions.resend}. */
export type Resend = "always" | "never";

/** A subscription that `createProducer` creates. */
export interface ProducerSubscription {
  /** Subscription name, as consumers pass it to `subscribe`. */
  name: string;
  /** Subscription type. Must match the `type` that consumers pass to `subscribe`. Default `"shared"`. */
  type?: "shared" | "exclusive" | "failover" | "key-shared" | undefined;
}

/** Options for `createProducer`. Only `topic` is required. `T` is the payload type that `send` accepts. */
export interface ProducerOptions<T = Payload> {
  /**
   * Topic name, as `/namespace/topic`. Danube 0.17 or later also accepts names such as `/namespace/several.v2/parts`.
   * The broker creates a missing topic, but not a missing namespace.
   */
  topic: string;
  /**
   * Producer name, included in every message. The broker treats all producers with the same name on a topic as one
   * producer, and remembers the name until the topic is unloaded. Default `"danube-js"`, which all processes share.
   */
  name?: string | undefined;
  /**
   * The schema that defines the payload type and encoding, such as `text("subject")` or
   * `json<Order>("orders", { schema })`. The client looks up the subject in the registry once, and by default registers
   * the subject if it is missing. Every message carries the schema ID and version. The broker rejects the producer if
   * the topic uses a different subject. By default, no schema is used, and bytes and strings are sent unchanged.
   */
  schema?: Schema<T, unknown> | undefined;
  /**
   * Number of partitions. Each partition is a separate topic (`{topic}-part-0`, …) with its own broker and producer
   * (`{name}-0`, …). A value of 1 creates a partitioned topic with one partition. If the topic exists with a different
   * partition count, `createProducer` rejects with `TOPIC_CONFLICT`.
   *
   * By default, the producer uses the partition count of the existing topic, or creates a non-partitioned topic.
   */
  partitions?: number | undefined;
  /**
   * If `true`, adds partitions when the existing topic has fewer than the `partitions` option specifies. Adding
   * partitions changes which partition each key is routed to. Default `false`.
   */
  grow?: boolean | undefined;
  /**
   * Custom partitioner. By default, messages with a key are routed by the FNV-1a hash of the key, as in the Rust, Go
   * and Python clients. Messages without a key are distributed round-robin.
   */
  route?: Route | undefined;
  /**
   * The topic's dispatch strategy:
   *
   * - `"reliable"`: the broker stores messages in the topic's log until every subscription has acknowledged them.
   *   Messages are written to disk within about 5 seconds.
   * - `"non-reliable"`: the broker delivers messages to connected consumers only, and does not store them.
   * - `reliable({ … })`: `"reliable"` with retention settings for Danube 0.4 and earlier.
   *
   * The strategy is fixed when the topic is created. If the topic exists with a different strategy, `createProducer`
   * rejects with `DISPATCH_MISMATCH`. By default, the producer uses the strategy of the existing topic, or creates a
   * non-reliable topic.
   */
  dispatch?: Dispatch | ReliableDispatch | undefined;
  /**
   * Controls topic creation. `{ intent }` creates a missing topic with that intent, which requires Danube 0.17 or later
   * and the `ManageTopic` permission. With `false`, the producer fails with `TOPIC_NOT_FOUND` if the topic is missing
   * or is deleted later. Default: the broker creates a missing topic.
   */
  create?: { intent: Intent } | false | undefined;
  /**
   * Subscriptions to create before the first message is sent, so that consumers that start later miss no messages.
   * Brokers retain messages only for subscriptions that already exist. Running consumers are not affected. A non-empty
   * list implies reliable dispatch.
   *
   * On an existing topic, detecting missing subscriptions requires Danube 0.17 or later, or the `admin` option. If
   * neither is available, the client emits the `SUBSCRIPTION_MISSING` warning. Pass an empty array if messages sent
   * before the first consumer subscribes are not needed. This option is not available in the publish-only entry points.
   */
  subscriptions?: readonly ProducerSubscription[] | undefined;
  /** Admin client from `connectAdmin`, used to check which `subscriptions` already exist. */
  admin?: Admin | undefined;
  /**
   * Access mode. Use `"exclusive"` to make this the topic's only producer. Brokers do not enforce exclusive access. The
   * client enforces it only among its own producers, by rejecting a conflicting `createProducer` call with
   * `EXCLUSIVE_PRODUCER`. Default `"shared"`.
   */
  access?: Access | undefined;
  /**
   * Determines which messages reach a partition in the order of the `send` calls, even across retries:
   *
   * - `"partition"` (default): all messages, with one message in flight at a time.
   * - `"key"`: messages with the same key.
   * - `"none"`: no ordering.
   */
  order?: Order | undefined;
  /**
   * Whether to retry a message whose outcome is unknown because the connection failed before the response, a proxy
   * responded instead of the broker, or the attempt timed out:
   *
   * - `"always"` (default): retry until the message is acknowledged or times out. The message may be stored twice
   *   (at-least-once delivery).
   * - `"never"`: reject with `outcome: "unknown"` (at-most-once delivery). For a transient failure, the error has the
   *   code `UNAVAILABLE` and is `retryable`, although retrying may create a duplicate. For a permanent failure, the
   *   error keeps its original code.
   *
   * In both modes, transient failures are retried if the broker definitely did not accept the message.
   */
  resend?: Resend | undefined;
  /**
   * Adds the `x-deduplication-id` attribute to each message, so that `subscribe` can discard duplicates caused by
   * retries. Deduplication happens in the memory of the consuming process, not on the broker. Default `false`.
   */
  deduplicate?: boolean | undefined;
  /** Maximum number of in-flight messages per partition. Applies if `order` is `"key"` or `"none"`. Default 256. */
  maxInFlight?: number | undefined;
  /**
   * Maximum number of queued and in-flight messages. When this limit is reached, `send` rejects with `QUEUE_FULL`.
   * Default 65,536.
   */
  maxQueuedMessages?: number | undefined;
  /**
   * Maximum total encoded size of the queued and in-flight messages, in bytes. If a message would exceed this limit,
   * `send` rejects with `QUEUE_FULL`. Default 67,108,864 (64 MiB).
   *
   * `ready()` waits until the queue can hold another message of `maxMessageBytes` bytes. To avoid unnecessary waiting,
   * set this limit to at least several times `maxMessageBytes`.
   */
  maxQueuedBytes?: number | undefined;
  /** Timeout for `createProducer`, in milliseconds. Default: the client's `createTimeoutMs`. */
  createTimeoutMs?: number | undefined;
  /** Timeout for `send`, in milliseconds. Default: the client's `sendTimeoutMs`. */
  sendTimeoutMs?: number | undefined;
  /** Aborts `createProducer`, which then rejects with `CANCELED`. */
  signal?: AbortSignal | undefined;
}

/** Options for `send`. */
export interface SendOptions {
  /** String key-value pairs (headers) delivered to consumers with the payload. */
  attributes?: Readonly<Record<string, string>> | undefined;
  /**
   * Determines how a deadline, reply address, correlation ID or task ID in `attributes` is handled. Use `"drop"` when
   * copying the attributes of a received message to a new message, and `"keep"` when forwarding a request. By default,
   * these attributes are kept, and the client emits the `ATTRIBUTES_FORWARDED` warning if they were copied from a
   * received message.
   */
  controlAttributes?: "keep" | "drop" | undefined;
  /** Routing key. Selects the partition, and groups messages for `order: "key"` and key-shared subscriptions. */
  key?: string | undefined;
  /**
   * Aborts the `send` call, which then rejects with `CANCELED`. The error's `outcome` property indicates whether the
   * message may still be delivered.
   */
  signal?: AbortSignal | undefined;
  /** Timeout for this call, in milliseconds. Default: the producer's `sendTimeoutMs`. */
  timeoutMs?: number | undefined;
  /**
   * Idempotency key, such as the ID of an outbox row. Must be 1 to 256 characters long and unique within the topic.
   * Consumers receive the key as `message.id`. A consuming process remembers at least the last 50,000 IDs it has
   * handled, and discards a message whose ID was already handled for the same subscription.
   */
  deduplicationId?: string | undefined;
  /** Time to live in milliseconds, measured from this call. Consumers skip expired messages. Default: no expiry. */
  ttlMs?: number | undefined;
  /** ID of the task that the message belongs to, for use with `danube.cancel`. Use a unique ID for each task. */
  task?: string | undefined;
  /**
   * A received message whose task ID the new message inherits. If the parent message does not belong to a task, the
   * parent's `id` is used as the task ID.
   */
  parent?: { readonly id: string; readonly attributes: Readonly<Record<string, string>> } | undefined;
}

/** {@link ProducerOptions} after validation, with defaults applied. */
export interface ResolvedProducerOptions {
  topic: string;
  name: string;
  /** The schema, with its payload type erased. The payload type of `send` is inferred from the original options. */
  schema: Schema<never, unknown>;
  partitions: number | undefined;
  grow: boolean;
  create: ProducerOptions["create"];
  subscriptions: ProducerOptions["subscriptions"];
  admin: Admin | undefined;
  route: Route;
  dispatch: Dispatch | undefined;
  /** Retention settings, used by Danube 0.4 and earlier. */
  retention: ReliableDispatch | undefined;
  access: Access;
  order: Order;
  resend: Resend;
  deduplicate: boolean;
  maxInFlight: number;
  maxQueuedMessages: number;
  maxQueuedBytes: number;
  createTimeoutMs: number;
  sendTimeoutMs: number;
  signal: AbortSignal | undefined;
}

export function resolveProducerOptions<T>(
  options: ProducerOptions<T>,
  defaults: { createTimeoutMs: number; sendTimeoutMs: number },
): ResolvedProducerOptions {
  const {
    topic,
    name = "danube-js",
    schema = anything,
    partitions,
    grow = false,
    route = defaultRoute(),
    dispatch,
    create,
    subscriptions,
    admin,
    access = "shared",
    order = "partition",
    resend = "always",
    deduplicate = false,
    maxInFlight = 256,
    maxQueuedMessages = 65_536,
    maxQueuedBytes = 64 * 1024 * 1024,
    createTimeoutMs = defaults.createTimeoutMs,
    sendTimeoutMs = defaults.sendTimeoutMs,
    signal,
    // `checkOptions` rejects null and undefined below.
  } = options ?? ({} as typeof options);
  const all = {
    topic,
    name,
    schema,
    partitions,
    grow,
    route,
    dispatch,
    access,
    order,
    resend,
    deduplicate,
    maxInFlight,
    maxQueuedMessages,
    maxQueuedBytes,
    createTimeoutMs,
    sendTimeoutMs,
    signal,
    create,
    subscriptions,
    admin,
  } satisfies Record<keyof ProducerOptions, unknown>;
  checkOptions("the options of createProducer()", options, Object.keys(all));
  checkTopic(topic);
  checkNonEmptyString("name", name);
  checkSchema(schema);
  if (partitions !== undefined) {
    checkInteger("partitions", partitions, 1, maxPartitions);
  }
  checkGiven(checkBoolean, { grow, deduplicate });
  checkFunction("route", route);
  checkOneOf("access", access, ["shared", "exclusive"]);
  checkOneOf("order", order, ["partition", "key", "none"]);
  checkOneOf("resend", resend, ["always", "never"]);
  checkGiven(checkInteger, { maxInFlight, maxQueuedMessages, maxQueuedBytes, createTimeoutMs, sendTimeoutMs });
  checkGiven(checkSignal, { signal });
  checkGiven(checkSubscriptions, { subscriptions });
  checkGiven(checkAdmin, { admin });
  if (create) {
    checkOptions('"create"', create, ["intent"]);
  }
  return { ...all, schema, ...resolveDispatch(options) };
}

/** Determines the dispatch strategy. An intent implies a strategy, and `subscriptions` implies reliable dispatch. */
function resolveDispatch({
  dispatch: given,
  create,
  subscriptions,
}: Pick<ProducerOptions, "dispatch" | "create" | "subscriptions">): Pick<
  ResolvedProducerOptions,
  "dispatch" | "retention"
> {
  const retention = typeof given === "object" && given?.type === "reliable" ? given : undefined;
  let dispatch = retention?.type ?? (given as Dispatch | undefined);
  if (dispatch !== undefined) {
    checkDispatch(dispatch);
  }
  if (create) {
    dispatch = dispatchOfIntent(create.intent, dispatch);
  }
  if (subscriptions && dispatch === "non-reliable") {
    throw optionError("subscriptions", "requires reliable dispatch, because non-reliable topics do not store messages");
  }
  return { dispatch: subscriptions?.length ? "reliable" : dispatch, retention };
}

function checkSubscriptions(name: string, subscriptions: unknown): void {
  if (!Array.isArray(subscriptions)) {
    throw optionError(name, `must be an array such as [{ name: "billing" }]; received ${describe(subscriptions)}`);
  }
  const names = new Set<string>();
  for (const [i, subscription] of subscriptions.entries()) {
    const path = `${name}[${i}]`;
    checkOptions(`"${path}"`, subscription, ["name", "type"]);
    checkNonEmptyString(`${path}.name`, subscription.name);
    if (subscription.type !== undefined) {
      checkOneOf(`${path}.type`, subscription.type, subscriptionTypes);
    }
    if (names.has(subscription.name)) {
      throw optionError(name, `contains the duplicate name ${describe(subscription.name)}`);
    }
    names.add(subscription.name);
  }
}

/** Maximum length of a `deduplicationId`. Limited because consumers keep the IDs in memory. */
const maxDeduplicationIdLength = 256;

const sendOptionNames: readonly (keyof SendOptions)[] = [
  "attributes",
  "controlAttributes",
  "key",
  "signal",
  "timeoutMs",
  "deduplicationId",
  "ttlMs",
  "task",
  "parent",
];

/** Validates the options of `send`, except `ttlMs`, `task` and `parent`, which `withTaskAttributes` validates. */
export function checkSendOptions(options: SendOptions): void {
  checkOptions("the options of send()", options, sendOptionNames);
  const { attributes, controlAttributes, key, signal, timeoutMs, deduplicationId } = options;
  if (controlAttributes !== undefined) {
    checkOneOf("controlAttributes", controlAttributes, ["keep", "drop"]);
  }
  if (attributes !== undefined) {
    // An iterable (Map, Headers, array) would silently lose its entries.
    if (typeof attributes !== "object" || attributes === null || Symbol.iterator in attributes) {
      throw optionError("attributes", "must be a plain object of strings");
    }
    for (const [attribute, value] of Object.entries(attributes)) {
      checkString("attributes (key)", attribute);
      checkString(`attributes.${attribute}`, value);
    }
  }
  if (key !== undefined) {
    checkString("key", key);
  }
  if (deduplicationId !== undefined) {
    checkString("deduplicationId", deduplicationId);
    const { length } = deduplicationId;
    if (length === 0 || length > maxDeduplicationIdLength) {
      throw optionError("deduplicationId", `must have 1 to ${maxDeduplicationIdLength} characters; received ${length}`);
    }
  }
  if (signal !== undefined) {
    checkSignal("signal", signal);
  }
  if (timeoutMs !== undefined) {
    checkInteger("timeoutMs", timeoutMs, 1);
  }
}

/** Options for `close`. */
export interface CloseOptions {
  /**
   * Maximum time to wait, in milliseconds. Sends that are still pending after this time reject with `CLOSED`. By
   * default, `close` waits until each message is acknowledged, fails or times out.
   */
  timeoutMs?: number | undefined;
}

export function checkCloseOptions(options: CloseOptions): void {
  checkOptions("the options of close()", options, ["timeoutMs"]);
  if (options.timeoutMs !== undefined) {
    checkInteger("timeoutMs", options.timeoutMs, 0);
  }
}
