import type { DispatchSettings } from "../consumers/subscription.ts";
import type { BrokerOptions, PublishOptions } from "../types.ts";
import type { ClusterObserver } from "./fault-effects.ts";
import type { ClusterMetadata, TopicRecord } from "./metadata.ts";

/** The state and services shared by the brokers of a cluster. */
export interface ClusterContext {
  readonly metadata: ClusterMetadata;
  readonly options: BrokerOptions;
  readonly standalone: boolean;
  readonly dispatch: DispatchSettings;
  /** Assigns a new topic to the standalone broker, or to the broker that the cluster leader would choose. */
  assignTopic(record: TopicRecord): void;
  readonly observer: ClusterObserver | undefined;
  /** Whether accepted messages are kept for `messages()`. */
  readonly recordsMessages: boolean;
  /** Publishes a message without a producer. Resolves when the message is accepted. */
  publish(topic: string, payload: Uint8Array, options: PublishOptions): Promise<void>;
}
