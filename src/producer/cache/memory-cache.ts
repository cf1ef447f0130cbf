import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import type { Schema } from "../../schema/schema.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { BrokerProducer } from "../setup/registration.ts";
import { partitionCountTtlMs, type TopicProducersState } from "./snapshot.ts";

/** Caches the producers created by earlier requests of a Worker, so that `createProducer` can skip its broker calls. */
export interface ProducerMemoryCache {
  find(options: ResolvedProducerOptions): TopicProducersState | undefined;
  add(options: ResolvedProducerOptions, state: TopicProducersState): void;
}

interface Entry {
  readonly state: TopicProducersState;
  readonly addedAt: number;
  /** The broker-side producers at the time this entry was added. Used to detect that a producer has been recreated. */
  readonly originalProducers: readonly (BrokerProducer | undefined)[];
}

/** Maximum number of cached producers per schema. Evicted entries are recreated on use. */
const maxEntries = 1_000;

export function createProducerMemoryCache(): ProducerMemoryCache {
  // Keyed by schema identity, because schemas that look equal may encode differently.
  const bySchema = new WeakMap<Schema<never, unknown>, Map<string, Entry>>();
  return {
    find(options) {
      const entry = bySchema.get(options.schema)?.get(keyOf(options));
      return entry && isValid(entry, options) ? entry.state : undefined;
    },
    add(options, state) {
      const entries = bySchema.get(options.schema) ?? new Map<string, Entry>();
      bySchema.set(options.schema, entries);
      const originalProducers = state.producers.map(({ current }) => current);
      setBounded(entries, keyOf(options), { state, addedAt: now(), originalProducers }, maxEntries);
    },
  };
}

function keyOf({ topic, name, partitions, dispatch, access, subscriptions, create }: ResolvedProducerOptions): string {
  return JSON.stringify([topic, name, partitions, dispatch, access, subscriptions, create]);
}

function isValid({ state, addedAt, originalProducers }: Entry, options: ResolvedProducerOptions): boolean {
  const mayHaveGrown =
    options.partitions === undefined && state.partitions > 0 && now() - addedAt >= partitionCountTtlMs;
  // Recreating a producer may also have recreated its topic, in which case the topic's subscriptions are gone.
  const mustBeOriginal = Boolean(options.subscriptions?.length);
  const hasChanged = state.producers.some(({ current, isRemoved }, i) =>
    current ? mustBeOriginal && current !== originalProducers[i] : isRemoved,
  );
  const mayHaveMoved = options.create === false && shouldFollowMoves(state);
  // One lost broker would delay a new setup, or block it unless `create` is false, and so the sends to the other brokers.
  return !mayHaveGrown && !hasChanged && !mayHaveMoved && state.producers.some(({ current }) => current);
}

/**
 * Partitions often move together, and each would fail a send whose timeout is too short to follow it. One setup follows
 * them all. It is not worthwhile while a partition is unavailable for another reason, because it would try that one too.
 */
function shouldFollowMoves({ producers }: TopicProducersState): boolean {
  return (
    producers.length > 1 &&
    producers.some(({ hasMissedMove }) => hasMissedMove) &&
    producers.every(({ current, hasMissedMove }) => current || hasMissedMove)
  );
}
