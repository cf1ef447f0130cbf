import { checkInteger, checkOneOf, checkOptions } from "../lib/check.ts";
import { defaultRetention } from "./retention.ts";

/** What happens to messages at the broker; see `ProducerOptions.dispatch`. */
export type Dispatch = "reliable" | "non-reliable";

/** Options of {@link reliable}: how brokers up to 0.4 keep the messages of a reliable topic. */
export interface ReliableOptions {
  /** The size of a segment of the topic's log, in MiB. Whole segments are deleted. Default 20. */
  segmentSizeMb?: number | undefined;
  /**
   * When a segment may be deleted: when every subscription has acknowledged it, or when it is `retentionSeconds` old.
   * Default `"until-acknowledged"`, so that unread messages do not expire.
   */
  retention?: "until-acknowledged" | "until-expired" | undefined;
  /** How old a segment gets, in seconds. Default 86,400. */
  retentionSeconds?: number | undefined;
}

/** Reliable dispatch with the options of older brokers; made by {@link reliable}. */
export interface ReliableDispatch {
  /** Always `"reliable"`. */
  readonly type: "reliable";
  /** See {@link ReliableOptions.segmentSizeMb}. */
  readonly segmentSizeMb: number;
  /** See {@link ReliableOptions.retention}. */
  readonly retention: "until-acknowledged" | "until-expired";
  /** See {@link ReliableOptions.retentionSeconds}. */
  readonly retentionSeconds: number;
  /** Whether any option was given. */
  readonly chosen: boolean;
}

const optionNames = ["segmentSizeMb", "retention", "retentionSeconds"] as const satisfies (keyof ReliableOptions)[];

/**
 * Reliable dispatch, with the retention settings of brokers up to 0.4. Later brokers have retention in their own
 * configuration (`storage.local_retention`). They ignore these options, with the warning `RETENTION_IGNORED`, and the
 * topic is reliable all the same.
 *
 * Throws `TypeError` for wrong options.
 *
 * @example
 * ```ts
 * dispatch: reliable({ segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 })
 * ```
 */
export function reliable(options: ReliableOptions = {}): ReliableDispatch {
  checkOptions("the options of reliable()", options, optionNames);
  const {
    segmentSizeMb = defaultRetention.segmentSizeMb,
    retention = defaultRetention.retention,
    retentionSeconds = defaultRetention.retentionSeconds,
  } = options;
  checkInteger("segmentSizeMb", segmentSizeMb, 1);
  checkOneOf("retention", retention, ["until-acknowledged", "until-expired"]);
  checkInteger("retentionSeconds", retentionSeconds, 1);
  const chosen = Object.values(options).some((value) => value !== undefined);
  return { type: "reliable", segmentSizeMb, retention, retentionSeconds, chosen };
}

/** Checks the `dispatch` option of `createProducer` where it is a word. Throws `TypeError`. */
export function checkDispatch(dispatch: unknown): asserts dispatch is Dispatch {
  checkOneOf("dispatch", dispatch, ["reliable", "non-reliable"]);
}

/**
 * What a new topic is for, by which Danube 0.17 and later choose its settings. `"realtime"` is non-reliable. `"event_stream"` and `"task_queue"` move
 * messages that keep failing to `{topic}-dlq`; `"audit_log"` stops at them. The last two acknowledge a message when it is on disk.
 */
export type Intent = "realtime" | "event_stream" | "task_queue" | "audit_log";

/** The dispatch of topics with this intent. Throws `TypeError` for an unknown intent, and for another dispatch beside it. */
export function dispatchOfIntent(intent: Intent, given?: Dispatch): Dispatch {
  checkOneOf("intent", intent, ["realtime", "event_stream", "task_queue", "audit_log"]);
  const dispatch = intent === "realtime" ? "non-reliable" : "reliable";
  if (given !== undefined && given !== dispatch) {
    throw new TypeError(`the intent "${intent}" makes a ${dispatch} topic: leave "dispatch" out`);
  }
  return dispatch;
}
