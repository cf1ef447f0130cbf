import { checkArguments } from "../../lib/arguments.ts";
import { checkInteger, checkOneOf, checkOptions } from "../../lib/check.ts";

/** Whether the broker stores unacknowledged messages. See `ProducerOptions.dispatch`. */
export type Dispatch = "reliable" | "non-reliable";

/** What a consumer knows about the dispatch of its topic. */
export type DispatchState = Dispatch | "unknown";

/** Options for {@link reliable}. */
export interface ReliableOptions {
  /**
   * Size of a log segment, in MiB. It is accepted as in Danube's producer examples, but brokers now set the size for the
   * whole cluster. Default: 20.
   */
  segmentSizeMb?: number | undefined;
  /**
   * How long the producer's messages wait for a subscription:
   *
   * - `"until-acknowledged"`: unread messages do not expire.
   * - `"until-expired"`: each message has a time to live of `retentionSeconds`, unless `send` gives it another one.
   *   Subscriptions skip it after that, even if it is unread.
   *
   * Default: `"until-acknowledged"`.
   */
  retention?: "until-acknowledged" | "until-expired" | undefined;
  /** The time to live of `"until-expired"`, in seconds. Default: 86,400. */
  retentionSeconds?: number | undefined;
}

/** Reliable dispatch with retention settings. Returned by {@link reliable}. */
export interface ReliableDispatch {
  /** Always `"reliable"`. */
  readonly type: "reliable";
  /** See {@link ReliableOptions.segmentSizeMb}. */
  readonly segmentSizeMb: number;
  /** See {@link ReliableOptions.retention}. */
  readonly retention: "until-acknowledged" | "until-expired";
  /** See {@link ReliableOptions.retentionSeconds}. */
  readonly retentionSeconds: number;
}

const optionNames = ["segmentSizeMb", "retention", "retentionSeconds"] as const satisfies (keyof ReliableOptions)[];

/**
 * Configures reliable dispatch with a retention. It applies to the messages of this producer, not to the topic, and
 * does not free any storage.
 *
 * @throws `TypeError` if an option is invalid.
 *
 * @example
 * ```ts
 * dispatch: reliable({ segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 })
 * ```
 */
export function reliable(options: ReliableOptions = {}): ReliableDispatch {
  checkArguments("reliable(options)", 1, arguments);
  checkOptions("the options of reliable()", options, optionNames);
  const { segmentSizeMb = 20, retention = "until-acknowledged", retentionSeconds = 86_400 } = options;
  checkInteger("segmentSizeMb", segmentSizeMb, 1);
  checkOneOf("retention", retention, ["until-acknowledged", "until-expired"]);
  checkInteger("retentionSeconds", retentionSeconds, 1);
  return { type: "reliable", segmentSizeMb, retention, retentionSeconds };
}

/** Returns the time to live that a retention gives messages. Validates it, because it may not come from `reliable`. */
export function ttlOfRetention(dispatch: ReliableDispatch): number | undefined {
  checkOptions('"dispatch"', dispatch, ["type", ...optionNames]);
  const { type: _, ...options } = dispatch;
  const { retention, retentionSeconds } = reliable(options);
  return retention === "until-expired" ? 1_000 * retentionSeconds : undefined;
}

/** Validates the string form of the `dispatch` option of `createProducer`. Throws `TypeError`. */
export function checkDispatch(dispatch: unknown): asserts dispatch is Dispatch {
  checkOneOf("dispatch", dispatch, ["reliable", "non-reliable"]);
}

/**
 * The purpose of a new topic. The broker chooses the topic's settings based on this value.
 *
 * - `"realtime"`: a non-reliable topic.
 * - `"event_stream"`: a reliable topic. Messages that fail repeatedly are moved to `{topic}-dlq`.
 * - `"task_queue"`: like `"event_stream"`, but the broker writes each message to disk before acknowledging it.
 * - `"audit_log"`: a reliable topic. The broker writes each message to disk before acknowledging it. A message that
 *   fails repeatedly blocks the subscription.
 */
export type Intent = "realtime" | "event_stream" | "task_queue" | "audit_log";

export const intents: readonly Intent[] = ["realtime", "event_stream", "task_queue", "audit_log"];

interface Redeliveries {
  readonly maxRedeliveryCount: number;
  readonly baseRedeliveryDelayMs: number;
}

/** The parts of a failure policy that brokers derive from an intent. Without one, they are those of `task_queue`. */
export const redeliveriesOfIntents: Partial<Record<Intent, Redeliveries>> = {
  event_stream: { maxRedeliveryCount: 3, baseRedeliveryDelayMs: 500 },
  task_queue: { maxRedeliveryCount: 5, baseRedeliveryDelayMs: 1_000 },
  audit_log: { maxRedeliveryCount: 10, baseRedeliveryDelayMs: 500 },
};

/**
 * Returns the dispatch mode that an intent implies. Throws `TypeError` for an unknown intent or a conflicting dispatch
 * mode.
 */
export function dispatchOfIntent(intent: Intent, requested?: Dispatch): Dispatch {
  checkOneOf("intent", intent, intents);
  const dispatch = intent === "realtime" ? "non-reliable" : "reliable";
  if (requested !== undefined && requested !== dispatch) {
    throw new TypeError(
      `"dispatch" conflicts with intent "${intent}", which creates a ${dispatch} topic; omit "dispatch"`,
    );
  }
  return dispatch;
}
