import type { EventLog } from "../../events.ts";
import type { Target } from "../connections/connection-pool.ts";

/** One broker's response to a lookup. */
export interface LookupResponse {
  queriedBroker: Target;
  type: "connect" | "redirect" | "not-found";
  /** The broker that serves the topic, or the queried broker if the topic was not found. */
  target: Target;
  /** The broker's advertised name. */
  brokerUrl: string;
}

/** The context of one topic lookup. */
export interface LookupContext {
  readonly topic: string;
  readonly signal: AbortSignal;
  readonly seeds: readonly string[];
  /** Sends TopicLookup to one broker. Rejects with `CallFailure`. */
  query(target: Target): Promise<LookupResponse>;
  /** Sends TopicLookup to the first seed that responds. */
  querySeeds(): Promise<LookupResponse>;
  /** The seeds, and every broker discovered through lookups. */
  brokers(): Target[];
  /** Whether the target of a redirect is neither a seed nor a broker that has ever responded to a lookup. */
  mayBeUnroutable(redirect: LookupResponse): boolean;
  readonly hasMapBrokerUrl: boolean;
  readonly warn: EventLog["warn"];
}
