import type { ClientState } from "../cluster/client-state.ts";
import type { ClusterOptions } from "../cluster/options.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import type { TopicProducerState } from "./topic-producer.ts";

/** The producers of a topic: with them, nothing has to be asked before the first message. */
export interface TopicProducersState {
  /** 0 for a plain topic. */
  readonly partitions: number;
  readonly producers: readonly TopicProducerState[];
}

/** Partitions may be added by others, and who does not say how many there are wants all of them. */
export const partitionsTrustMs = 60_000;

/** What is known of producers from before. It may be old: what is wrong in it, messages find out, as they do of any producer. */
export interface ProducerStateStore {
  /** The producers that such options have led to, if that is known. Never rejects, but with the reason of `signal`. */
  load(
    options: ResolvedProducerOptions,
    signal: AbortSignal,
  ): Promise<TopicProducersState | undefined> | TopicProducersState | undefined;
  /** They have led to these. */
  save(options: ResolvedProducerOptions, saved: TopicProducersState): void;
}

/** The result of `cacheIn`, for `ConnectOptions.cache`. */
export interface ProducerCache {
  /** Internal. */
  open(options: never, knowledge: never): unknown;
}

/** Opens a cache for one client. The casts keep internal types out of the public {@link ProducerCache}. */
export function openCache(cache: ProducerCache, options: ClusterOptions, clientState: ClientState): ProducerStateStore {
  return cache.open(options as never, clientState as never) as ProducerStateStore;
}
