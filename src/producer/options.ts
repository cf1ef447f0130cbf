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
 * The order in which messages of one topic (or partition) are sent. Brokers give no order to concurrent calls, so what
 * must stay in order is sent one after the other:
 *
 * - `"partition"`: all of them.
 * - `"key"`: those with the same key. Messages without a key count as one key.
 * - `"none"`: none.
 */
export type Order = "partition" | "key" | "none";

/** Whether a message that may have arrived is sent again; see `ProducerOptions.resend`. */
export type Resend = "always" | "never";

/** A subscription that `createProducer` creates. */
export interface ProducerSubscription {
  /** The name that consumers give to `subscribe`. */
  name: string;
  /** That of its consumers. Default `"shared"`, as there. */
  type?: "shared" | "exclusive" | "failover" | "key-shared" | undefined;
}

/** Options of `createProducer`. Only `topic` is required. `T` is the type that `send` takes. */
export interface ProducerOptions<T = Payload> {
  /**
   * `/namespace/topic`, and from Danube 0.17 on also `/namespace/several.v2/parts`. A topic that does not exist is created by
   * the broker, a namespace is not.
   */
  topic: string;
  /**
   * The producer's name, which every message carries. The broker takes two producers with the same name on a topic for
   * one, and remembers the name until the topic is unloaded. Default `"danube-js"`, the same in every process.
   */
  name?: string | undefined;
  /**
   * What `send` takes, and how it is encoded: `text("subject")`, `json<Order>("orders", { schema })`, … The client
   * looks the subject up in the registry once, and registers it if it is missing. Every message carries its id and
   * version. The broker refuses a subject other than the topic's. Default: bytes and strings, unchanged.
   */
  schema?: Schema<T, unknown> | undefined;
  /**
   * The number of partitions. Each is a topic with its own owner, `{topic}-part-0` and so on, and has its own producer,
   * `{name}-0` and so on. `1` is one partition, not none. Another number than the topic's fails with `TOPIC_CONFLICT`.
   * Default: the topic's; a new topic has none.
   */
  partitions?: number | undefined;
  /** Adds partitions if the topic has fewer than `partitions`. Keys then move to other partitions. Default `false`. */
  grow?: boolean | undefined;
  /**
   * Chooses the partition of each message. Default: by the key's hash (FNV-1a, as the Rust, Go and Python clients do),
   * and without a key each partition in turn.
   */
  route?: Route | undefined;
  /**
   * What the broker does with messages. `"reliable"`: it keeps them in the topic's log, on disk within about 5 s, until
   * every subscription has acknowledged them. `"non-reliable"`: it passes them to the consumers that are connected, if
   * there are any. A topic keeps the dispatch that it was created with: another one fails with `DISPATCH_MISMATCH`.
   * `reliable({ … })` is `"reliable"` with settings for brokers up to 0.4. Default: the topic's; a new topic is
   * `"non-reliable"`.
   */
  dispatch?: Dispatch | ReliableDispatch | undefined;
  /**
   * Creates the topic with an intent, if it does not exist. That needs Danube 0.17, and the permission `ManageTopic`.
   * With `false`, a topic that does not exist is `TOPIC_NOT_FOUND`, also when it is deleted later.
   */
  create?: { intent: Intent } | false | undefined;
  /**
   * Subscriptions that are there before the first message, for consumers that are started later. Brokers keep messages for subscriptions that there are, and
   * nothing for one that comes after them. Those that are missing are created; consumers that run are not disturbed. The topic is reliable then.
   *
   * If the topic was there before, it is up to the brokers whether the client can see what is missing: they tell it from Danube 0.17 on, and earlier ones with
   * `admin`. Otherwise there is a warning, `SUBSCRIPTION_MISSING`. An empty array says that nothing has to wait. Not available in the publish-only
   * entry points.
   */
  subscriptions?: readonly ProducerSubscription[] | undefined;
  /** What `connectAdmin` gives, to look for `subscriptions`. */
  admin?: Admin | undefined;
  /**
   * `"exclusive"` asks to be the topic's only producer. Brokers do not enforce it. The client does among
   * its own producers, with `EXCLUSIVE_PRODUCER`. Default `"shared"`.
   */
  access?: Access | undefined;
  /**
   * Which messages arrive in the order of the calls to `send`, also across retries. `"partition"` (default): all, with
   * one message in flight. `"key"`: those with the same key. `"none"`: none.
   */
  order?: Order | undefined;
  /**
   * What happens if it is unknown whether the broker accepted a message: the connection broke before the answer, a
   * proxy answered for the broker, or the attempt timed out. `"always"` (default) sends it again until it is
   * acknowledged, so it may arrive twice (at least once). `"never"` rejects it with `outcome: "unknown"`, so it arrives
   * once or not at all (at most once). The code is `UNAVAILABLE`, which is `retryable` although the message may then
   * arrive twice, or another one if a retry cannot help. With both, messages that were certainly not accepted are sent
   * again.
   */
  resend?: Resend | undefined;
  /**
   * Marks messages, so that `subscribe` gives each to the program once, also if it was sent again because its outcome was unknown. The attribute
   * `x-deduplication-id` is the mark. Default `false`.
   */
  deduplicate?: boolean | undefined;
  /** How many messages of each partition are in flight at once, if `order` allows more than one. Default 256. */
  maxInFlight?: number | undefined;
  /** While this many messages are not settled, `send` rejects with `QUEUE_FULL`. Default 65,536. */
  maxQueuedMessages?: number | undefined;
  /**
   * The same limit in bytes of encoded messages, those in flight included. Default 67,108,864 (64 MiB). `ready()` waits
   * for room for the largest message allowed, so less than a few times `maxMessageBytes` makes it wait more than
   * needed.
   */
  maxQueuedBytes?: number | undefined;
  /** Time limit of `createProducer`, in milliseconds. Default: the client's `createTimeoutMs`. */
  createTimeoutMs?: number | undefined;
  /** Time limit of `send`, in milliseconds. Default: the client's `sendTimeoutMs`. */
  sendTimeoutMs?: number | undefined;
  /** Ends `createProducer` with `CANCELED`. */
  signal?: AbortSignal | undefined;
}

/** Options of `send`. */
export interface SendOptions {
  /** Strings that consumers get with the payload. */
  attributes?: Readonly<Record<string, string>> | undefined;
  /**
   * What happens to a deadline, reply address, correlation ID or task in `attributes`. Use `"drop"` to pass the attributes of a
   * received message on to a new one, and `"keep"` to forward a request. Default: keep them, with the warning
   * `ATTRIBUTES_FORWARDED` if they come from a received message.
   */
  controlAttributes?: "keep" | "drop" | undefined;
  /**
   * The routing key. It decides the partition, and which messages the order `"key"` and KeyShared subscriptions keep
   * together.
   */
  key?: string | undefined;
  /** Cancels the message: `send` rejects with `CANCELED`. The `outcome` tells whether the message may still arrive. */
  signal?: AbortSignal | undefined;
  /** Time limit of this call, in milliseconds. Default: the producer's `sendTimeoutMs`. */
  timeoutMs?: number | undefined;
  /**
   * Your idempotency key, such as the ID of an outbox row: 1 to 256 characters, unique in the topic. It becomes `message.id`.
   * A consuming process discards a message whose ID its subscription has handled among the process's last 50,000.
   */
  deduplicationId?: string | undefined;
  /** Consumers skip the message so many milliseconds after this call. */
  ttlMs?: number | undefined;
  /** The piece of work that the message belongs to, for `danube.cancel`. Use a new id for each. */
  task?: string | undefined;
  /** A message that was received, whose task this one belongs to. If it has none, the task is its `id`. */
  parent?: { readonly id: string; readonly attributes: Readonly<Record<string, string>> } | undefined;
}

/** {@link ProducerOptions} with nothing left open. */
export interface ResolvedProducerOptions {
  topic: string;
  name: string;
  /** Of whatever type: `send` is typed by the options it was made from. */
  schema: Schema<never, unknown>;
  partitions: number | undefined;
  grow: boolean;
  create: ProducerOptions["create"];
  subscriptions: ProducerOptions["subscriptions"];
  admin: Admin | undefined;
  route: Route;
  dispatch: Dispatch | undefined;
  /** For brokers that want it. */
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
    // `checkOptions` rejects missing options, with their names.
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

/** An intent implies its dispatch, and `subscriptions` imply reliable dispatch. */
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
    throw optionError("subscriptions", 'needs dispatch "reliable": brokers keep nothing for those of other topics');
  }
  return { dispatch: subscriptions?.length ? "reliable" : dispatch, retention };
}

function checkSubscriptions(name: string, subscriptions: unknown): void {
  if (!Array.isArray(subscriptions)) {
    throw optionError(name, `must be an array, as [{ name: "billing" }], not ${describe(subscriptions)}`);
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
      throw optionError(name, `has ${describe(subscription.name)} twice`);
    }
    names.add(subscription.name);
  }
}

/** Consumers keep the IDs in memory. */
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

/** `withTaskAttributes` validates `ttlMs`, `task` and `parent`. */
export function checkSendOptions(options: SendOptions): void {
  checkOptions("the options of send()", options, sendOptionNames);
  const { attributes, controlAttributes, key, signal, timeoutMs, deduplicationId } = options;
  if (controlAttributes !== undefined) {
    checkOneOf("controlAttributes", controlAttributes, ["keep", "drop"]);
  }
  if (attributes !== undefined) {
    // What is iterable (a Map, Headers, an array) would lose its entries in silence.
    if (typeof attributes !== "object" || attributes === null || Symbol.iterator in attributes) {
      throw optionError("attributes", "must be a plain object of strings");
    }
    for (const [attribute, value] of Object.entries(attributes)) {
      checkString("attributes: a name", attribute);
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

/** Options of `close`. */
export interface CloseOptions {
  /**
   * After this many milliseconds, messages that are not settled are rejected with `CLOSED`. Default: each message keeps
   * its own time limit.
   */
  timeoutMs?: number | undefined;
}

export function checkCloseOptions(options: CloseOptions): void {
  checkOptions("the options of close()", options, ["timeoutMs"]);
  if (options.timeoutMs !== undefined) {
    checkInteger("timeoutMs", options.timeoutMs, 0);
  }
}
