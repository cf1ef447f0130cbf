import { type DanubeError, isDanubeError } from "../errors.ts";
import { unlessAborted } from "../lib/abort.ts";
import type { Producer } from "../producer/types.ts";

/** Maximum number of cached producers, since requests can specify any reply topic. Producers in use are not evicted. */
const maxProducers = 100;

interface Entry<P> {
  readonly producer: Promise<Producer<P>>;
  refCount: number;
  isReady: boolean;
}

/** Caches the most recently used producers of replies or dead letters. */
export class ProducerPool<P> {
  /** Ordered from least to most recently used. */
  readonly #entries = new Map<string, Entry<P>>();
  readonly #staleCodes: readonly DanubeError["code"][];

  /** @param staleCodes The errors of a producer whose topic may have been recreated with other partitions. */
  constructor(staleCodes: readonly DanubeError["code"][]) {
    this.#staleCodes = staleCodes;
  }

  /** Calls `send` with the producer for `key`, and again with a new one if a cached producer was stale. */
  async use<T>(
    key: string,
    create: () => Entry<P>["producer"],
    signal: AbortSignal,
    send: (producer: Producer<P>) => Promise<T>,
  ): Promise<T> {
    const entry = this.#entries.get(key) ?? this.#createEntry(key, create());
    const wasCached = entry.isReady;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.refCount++;
    try {
      return await send(await unlessAborted(entry.producer, signal));
    } catch (error) {
      if (!wasCached || !isDanubeError(error) || !this.#staleCodes.includes(error.code)) {
        throw error;
      }
      if (this.#entries.get(key) === entry) {
        this.#entries.delete(key);
      }
      return await this.use(key, create, signal, send);
    } finally {
      // A stale producer stays open for the callers that have yet to send with it, so that they retry too.
      if (--entry.refCount === 0 && this.#entries.get(key) !== entry) {
        void closeEntry(entry);
      }
      this.#closeIdle();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#entries].map(([key, entry]) => this.#evict(key, entry)));
  }

  #createEntry(key: string, producer: Entry<P>["producer"]): Entry<P> {
    const entry = { producer, refCount: 0, isReady: false };
    producer.then(
      () => (entry.isReady = true),
      () => this.#entries.get(key) === entry && this.#entries.delete(key),
    );
    return entry;
  }

  #evict(key: string, entry: Entry<P>): Promise<void> {
    this.#entries.delete(key);
    return closeEntry(entry);
  }

  #closeIdle(): void {
    for (const [key, entry] of this.#entries) {
      if (this.#entries.size <= maxProducers) {
        return;
      }
      if (entry.refCount === 0) {
        void this.#evict(key, entry);
      }
    }
  }
}

function closeEntry<P>({ producer }: Entry<P>): Promise<void> {
  return producer.then(({ close }) => close()).catch(() => {});
}
