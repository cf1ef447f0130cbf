import { isDanubeError } from "../../errors.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { withPurpose } from "../../producer/setup/purpose.ts";
import type { CreateProducer, Producer } from "../../producer/types.ts";

/** Maximum number of cached producers, since requests can specify any reply topic. Producers in use are not evicted. */
const maxProducers = 100;

type WithProducer = <T>(topic: string, signal: AbortSignal, callback: (producer: Producer) => Promise<T>) => Promise<T>;

/** Caches a producer for each of the most recently used reply topics. The producers never create their topics. */
export function createReplyProducerPool(createProducer: CreateProducer): WithProducer {
  /** Producers by reply topic, ordered from least to most recently used. */
  const entries = new Map<string, { readonly producer: Promise<Producer>; refCount: number; isReady: boolean }>();

  function evict(topic: string, producer: Promise<Producer>): void {
    entries.delete(topic);
    producer.then(({ close }) => close()).catch(() => {});
  }

  function closeIdle(): void {
    for (const [topic, { producer, refCount }] of entries) {
      if (entries.size <= maxProducers) {
        return;
      }
      if (refCount === 0) {
        evict(topic, producer);
      }
    }
  }

  const withProducer: WithProducer = async (topic, signal, callback) => {
    let entry = entries.get(topic);
    const wasCached = entry?.isReady;
    if (!entry) {
      const producer = createProducer({ topic, create: false, order: "none", ...withPurpose("replies") });
      const created = { producer, refCount: 0, isReady: false };
      created.producer.then(
        () => (created.isReady = true),
        () => entries.get(topic) === created && entries.delete(topic),
      );
      entry = created;
    }
    entries.delete(topic);
    entries.set(topic, entry);
    entry.refCount++;
    try {
      return await callback(await unlessAborted(entry.producer, signal));
    } catch (error) {
      if (!wasCached || !isDanubeError(error) || !["TOPIC_NOT_FOUND", "TOPIC_CONFLICT"].includes(error.code)) {
        throw error;
      }
      // The topic may have been recreated with other partitions.
      if (entries.get(topic) === entry) {
        evict(topic, entry.producer);
      }
      return await withProducer(topic, signal, callback);
    } finally {
      entry.refCount--;
      closeIdle();
    }
  };
  return withProducer;
}
