import type { Version } from "../protocol/features.ts";
import type { Loss } from "./bug-reports.ts";
import type { Dispatch } from "./consumers/subscription.ts";
import type { AcceptedCredentials } from "./credentials.ts";
import type { Failures } from "./errors.ts";
import type { ClusterMetadata, TopicRecord } from "./metadata.ts";
import type { TopicNames } from "./topic-names.ts";
import type { BrokerOptions, PublishOptions } from "./types.ts";

/** The state and services shared by the brokers of a cluster. */
export interface Shared {
  readonly metadata: ClusterMetadata;
  readonly options: BrokerOptions;
  readonly standalone: boolean;
  /** The Danube version to emulate. */
  readonly version: Version;
  readonly failures: Failures;
  readonly topicNames: TopicNames;
  readonly credentials: AcceptedCredentials;
  readonly dispatch: Dispatch;
  /** Assigns a new topic to the standalone broker, or to the broker that the cluster leader would choose. */
  serve(record: TopicRecord): void;
  readonly onLoss: ((loss: Loss) => void) | undefined;
  /** Publishes a message without a producer. Resolves when the message is accepted. */
  publish(topic: string, payload: Uint8Array, options: PublishOptions): Promise<void>;
}
