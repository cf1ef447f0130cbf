import type { BrokerSummary } from "../admin/admin.ts";

/**
 * The key of an internal option of `createProducer`, for the client's own imports and replays. Where another producer
 * stops waiting for its consumers, theirs fail with `BACKLOG_FULL`. It is a registered symbol, because frameworks
 * bundle the package more than once.
 */
export const bulkOption: unique symbol = Symbol.for("@danube-messaging/client/bulk");

export interface BulkOptions {
  /** Replaces the `admin` option, for a command that loads the admin client only if it needs it. */
  listBrokers?(): Promise<BrokerSummary[]>;
}

/** The options that make a producer a bulk sender. */
export interface BulkSender {
  readonly waitForConsumers?: boolean | undefined;
  readonly [bulkOption]?: BulkOptions;
}
