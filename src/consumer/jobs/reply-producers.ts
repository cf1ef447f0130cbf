import { unlessAborted } from "../../lib/abort.ts";
import { forPurpose } from "../../producer/setup/purpose.ts";
import type { CreateProducer, Producer } from "../../producer/types.ts";

/** Maximum number of cached producers, since requests can specify any reply topic. Producers in use are not evicted. */
const maxProducers = 100;

type WithProducer = <T>(topic: string, signal: AbortSignal, use: (producer: Producer) => Promise<T>) => Promise<T>;

/** Caches a producer for each of the most recently used reply topics. The producers never create their topics. */
export function replyProducers(createProducer: CreateProducer): WithProducer {
  /** Producers by reply topic, ordered from least to most recently used. */
  const entries = new Map<string, { readonly producer: Promise<Producer>; users: number }>();

  function closeIdle(): void {
    for (const [topic, { producer, users }] of entries) {
      if (entries.size <= maxProducers) {
        return;
      }
      if (users === 0) {
        entries.delete(topic);
        producer.then(({ close }) => close()).catch(() => {});
      }
    }
  }

  return async (topic, signal, use) => {
    let entry = entries.get(topic);
    if (!entry) {
      const producer = createProducer({ topic, create: false, order: "none", ...forPurpose("replies") });
      const created = { producer, users: 0 };
      created.producer.catch(() => entries.get(topic) === created && entries.delete(topic));
      entry = created;
    }
    entries.delete(topic);
    entries.set(topic, entry);
    entry.users++;
    try {
      return await use(await unlessAborted(entry.producer, signal));
    } finally {
      entry.users--;
      closeIdle();
    }
  };
}
