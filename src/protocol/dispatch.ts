import { checkInteger, checkOneOf, checkOptions } from "../lib/check.ts";
import { defaultRetention } from "./retention.ts";

/** Whether the broker stores messages until they are acknowledged; see `ProducerOptions.dispatch`. */
export type Dispatch = "reliable" | "non-reliable";

/** Options for {@link reliable}: the retention of a reliable topic on Danube 0.4 and earlier. */
export interface ReliableOptions {
  /** Size of a log segment, in MiB. Retention deletes whole segments. Default: 20. */
  segmentSizeMb?: number | undefined;
  /**
   * Determines when a segment can be deleted: once every subscription has acknowledged it, or once it is
   * `retentionSeconds` old. Default: `"until-acknowledged"`, so that unread messages do not expire.
   */
  retention?: "until-acknowledged" | "until-expired" | undefined;
  /** Retention period of a segment, in seconds. Default: 86,400. */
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
  /** Whether any option was set explicitly. */
  readonly chosen: boolean;
}

const optionNames = ["segmentSizeMb", "retention", "retentionSeconds"] as const satisfies (keyof ReliableOptions)[];

/**
 * Configures reliable dispatch with retention settings for Danube 0.4 and earlier. Later versions set retention in the
 * broker configuration (`storage.local_retention`). They ignore these options, and the client emits the warning
 * `RETENTION_IGNORED`; the topic is still reliable.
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
  const chosen = Object.values(options).some((value) => value !== undefined);
  return { type: "reliable", segmentSizeMb, retention, retentionSeconds, chosen };
}

/** Validates the string form of the `dispatch` option of `createProducer`. Throws `TypeError`. */
export function checkDispatch(dispatch: unknown): asserts dispatch is Dispatch {
  checkOneOf("dispatch", dispatch, ["reliable", "non-reliable"]);
}

/**
 * The purpose of a new topic, which Danube 0.17 or later uses to choose its settings:
 *
 * - `"realtime"`: non-reliable.
 * - `"event_stream"`: reliable. Messages that keep failing move to `{topic}-dlq`.
 * - `"task_queue"`: like `"event_stream"`, but a publish is acknowledged only once the message is on disk.
 * - `"audit_log"`: reliable, and acknowledged once on disk. A message that keeps failing blocks the subscription.
 */
export type Intent = "realtime" | "event_stream" | "task_queue" | "audit_log";

/**
 * Returns the dispatch mode that an intent implies. Throws `TypeError` for an unknown intent or a conflicting dispatch
 * mode.
 */
export function dispatchOfIntent(intent: Intent, given?: Dispatch): Dispatch {
  checkOneOf("intent", intent, ["realtime", "event_stream", "task_queue", "audit_log"]);
  const dispatch = intent === "realtime" ? "non-reliable" : "reliable";
  if (given !== undefined && given !== dispatch) {
    throw new TypeError(
      `"dispatch" conflicts with intent "${intent}", which creates a ${dispatch} topic; omit "dispatch"`,
    );
  }
  return dispatch;
}
