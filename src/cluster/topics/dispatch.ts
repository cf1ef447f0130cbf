import { checkInteger, checkOneOf, checkOptions } from "../../lib/check.ts";
import { defaultRetention } from "./retention.ts";

/**
 * Whether the broker stores unacknowledged messages. Danube 0.17 and earlier keep a backlog of only 256 per subscription
 * and partition. See `ProducerOptions.dispatch`.
 */
export type Dispatch = "reliable" | "non-reliable";

/** What a consumer knows about the dispatch of its topic. */
export type DispatchState = Dispatch | "unknown";

/** Options for {@link reliable}. They configure the retention of a reliable topic on Danube 0.4 and earlier. */
export interface ReliableOptions {
  /** Size of a log segment, in MiB. The broker deletes old messages one segment at a time. Default: 20. */
  segmentSizeMb?: number | undefined;
  /**
   * Determines when the broker can delete a log segment:
   *
   * - `"until-acknowledged"`: after every subscription has acknowledged its messages. Unread messages do not expire.
   * - `"until-expired"`: after `retentionSeconds` have passed.
   *
   * Default: `"until-acknowledged"`.
   */
  retention?: "until-acknowledged" | "until-expired" | undefined;
  /** Retention period of a log segment, in seconds. Default: 86,400. */
  retentionSeconds?: number | undefined;
}

/** Reliable dispatch with retention settings for Danube 0.4 and earlier. Returned by {@link reliable}. */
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
 * Configures reliable dispatch with retention settings. The settings apply only to Danube 0.4 and earlier.
 *
 * Later versions ignore the settings and use `storage.local_retention` from the broker configuration. On those
 * versions, the client emits the `RETENTION_IGNORED` warning. The topic is still reliable.
 *
 * @throws `TypeError` if an option is invalid.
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
  const hasOptions = Object.values(options).some((value) => value !== undefined);
  return hasOptions ? { type: "reliable", segmentSizeMb, retention, retentionSeconds } : defaultRetention;
}

/** Validates the string form of the `dispatch` option of `createProducer`. Throws `TypeError`. */
export function checkDispatch(dispatch: unknown): asserts dispatch is Dispatch {
  checkOneOf("dispatch", dispatch, ["reliable", "non-reliable"]);
}

/**
 * The purpose of a new topic. The broker chooses the topic's settings based on this value. Requires Danube 0.17 or
 * later.
 *
 * - `"realtime"`: a non-reliable topic.
 * - `"event_stream"`: a reliable topic. Messages that fail repeatedly are moved to `{topic}-dlq`.
 * - `"task_queue"`: like `"event_stream"`, but the broker writes each message to disk before acknowledging it.
 * - `"audit_log"`: a reliable topic. The broker writes each message to disk before acknowledging it. A message that
 *   fails repeatedly blocks the subscription.
 */
export type Intent = "realtime" | "event_stream" | "task_queue" | "audit_log";

/**
 * Returns the dispatch mode that an intent implies. Throws `TypeError` for an unknown intent or a conflicting dispatch
 * mode.
 */
export function dispatchOfIntent(intent: Intent, requested?: Dispatch): Dispatch {
  checkOneOf("intent", intent, ["realtime", "event_stream", "task_queue", "audit_log"]);
  const dispatch = intent === "realtime" ? "non-reliable" : "reliable";
  if (requested !== undefined && requested !== dispatch) {
    throw new TypeError(
      `"dispatch" conflicts with intent "${intent}", which creates a ${dispatch} topic; omit "dispatch"`,
    );
  }
  return dispatch;
}
