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
  /**
   * Sends TopicLookup to one broker. `topic` defaults to the topic being looked up. Rejects with `CallFailure`.
   */
  query(target: Target, topic?: string): Promise<LookupResponse>;
  /** Returns the topic names that start with `prefix`, or `undefined` if the broker does not list them. */
  listTopics(target: Target, prefix: string): Promise<string[] | undefined>;
  /** The seeds, and every broker discovered through lookups. */
  brokers(): Target[];
  /** Whether the target of a redirect is neither a seed nor a broker that has ever responded to a lookup. */
  mayBeUnroutable(redirect: LookupResponse): boolean;
  /** Whether the topic is new, and the target of a redirect has claimed it in an earlier lookup. */
  hasClaimedNewTopic(redirect: LookupResponse): boolean;
  /** Reports that the topic is assigned to a broker that had not loaded it. */
  onUnloaded(): void;
  /** Waits between two polls of an owner that is loading the topic. */
  waitForLoad(ms: number): Promise<void>;
  readonly hasMapBrokerUrl: boolean;
  readonly warn: EventLog["warn"];
}
