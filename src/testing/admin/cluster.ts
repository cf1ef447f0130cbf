import type { Broker } from "../broker.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import type { TopicRecord } from "../state/metadata.ts";

/** The cluster operations that the admin API needs. */
export interface AdminCluster {
  /** Lists the running brokers. */
  brokers(): { index: number; url: string; adminUrl: string }[];
  /** Whether the brokers listen on all interfaces. */
  readonly listensEverywhere: boolean;
  /** Returns the index of the leader, if a broker is running. */
  leader(): number | undefined;
  /** Indexes of the drained brokers, which are not assigned any topics. */
  readonly drained: Set<number>;
  /** Moves a topic to another broker. */
  unload(record: TopicRecord): Promise<void>;
  /** Unloads a deleted topic. */
  remove(record: TopicRecord): void;
}

export interface AdminServiceOptions {
  /** The broker that receives the requests. */
  broker: Broker;
  clusterContext: ClusterContext;
  cluster: AdminCluster;
  intercept: RpcInterceptor;
}
