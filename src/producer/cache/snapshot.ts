import type { ClientState } from "../../cluster/client-state.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { TopicProducerState } from "../setup/registration.ts";

/** The state of a topic's producers. Sufficient to send a message without a lookup or CreateProducer call. */
export interface TopicProducersState {
  /** Number of partitions, or 0 if the topic is not partitioned. */
  readonly partitions: number;
  readonly producers: readonly TopicProducerState[];
}

/** How long a cached partition count is used if the `partitions` option is not set. Other clients may change it. */
export const partitionCountTtlMs = 60_000;

/** Stores producer state for reuse by later clients. Stale state is detected on the first send. */
export interface ProducerStateStore {
  /** Returns the state stored for these options, if any. Rejects only if `signal` aborts. */
  load(
    cluster: Cluster,
    options: ResolvedProducerOptions,
    signal: AbortSignal,
  ): Promise<TopicProducersState | undefined> | TopicProducersState | undefined;
  /** Stores the state of the producers created with these options. */
  save(options: ResolvedProducerOptions, snapshot: TopicProducersState): void;
}

/** A producer cache created by `cacheIn`. Pass it as `ConnectOptions.cache`. */
export interface ProducerCache {
  /** For internal use by the client. Do not call it. */
  open(options: never, clientState: never): unknown;
}

/** Opens a cache for one client. The casts keep internal types out of the public {@link ProducerCache}. */
export function openCache(cache: ProducerCache, options: ClusterOptions, clientState: ClientState): ProducerStateStore {
  return cache.open(options as never, clientState as never) as ProducerStateStore;
}
