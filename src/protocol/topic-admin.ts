import { type ExplainConsumerStallResponse, getTopicTimeRange } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Ask } from "../wire/rpc.ts";

// Interprets responses of the admin API, which Danube 0.17 and later serve on the client port.

/**
 * Whether a subscription keeps messages, by what the call gives; `undefined` where that does not tell. Brokers name one again for each thing that they have of it,
 * and of one that has had no consumer they have a failure policy at most. Names are cut off at a slash.
 */
export function isKept(listed: readonly string[], subscription: string): boolean | undefined {
  return subscription.includes("/") ? undefined : listed.filter((one) => one === subscription).length > 1;
}

/** What a broker says of a subscription in one partition. */
export interface BrokerDiagnosis {
  /** `"caught_up"`, `"no_active_consumers"`, `"backlogged_or_stalled"` or `"subscription_not_found"`. */
  status: string;
  /** The consumers whose streams are open. */
  consumers: number;
  /** Messages behind the position that the broker has stored, which it does every 10 s. Before the first time, 0.17 counts all. */
  backlog: number;
  /** Of these, the broker's estimate of those that consumers have. */
  open: number;
  /** In the broker's words. */
  diagnosis: string;
  /** The broker's advice. */
  suggestions: string[];
}

export function toDiagnosis(response: ExplainConsumerStallResponse): BrokerDiagnosis {
  return {
    status: response.status,
    consumers: Number(response.consumerCount),
    backlog: Number(response.backlog),
    open: Number(response.inFlightCount),
    diagnosis: response.diagnosis,
    suggestions: response.suggestions,
  };
}

/** The offsets and publish times of the oldest and newest message that a topic or partition keeps. */
interface StoredRange {
  hasMessages: boolean;
  first: number;
  last: number;
  firstAt: number;
  lastAt: number;
}

export async function timeRangeOf(ask: Ask, name: string): Promise<StoredRange> {
  const response = await ask(getTopicTimeRange, { name });
  return {
    hasMessages: response.hasMessages,
    first: Number(response.minOffset),
    last: Number(response.maxOffset),
    firstAt: Number(response.earliestPublishTime),
    lastAt: Number(response.latestPublishTime),
  };
}
