import type { DanubeError } from "../../errors.ts";
import { withoutPartition } from "../names/topic-name.ts";

/** The record that a pending operation, such as a creation, keeps of the retries that delay it. */
export interface RetryWatch {
  /** The latest failure that was retried since the watch began. */
  latestFailure: DanubeError | undefined;
  /** Must be called when the operation ends. Idempotent. */
  stop(): void;
}

/**
 * Records retried failures on the operations that are waiting. They are matched by name, because operations share
 * their broker calls, and because an application's wrapper may stand between a lazy producer and its creation.
 *
 * The requests of a Worker must not share an instance, because a request can end without stopping its watches.
 */
export class RetryWatches {
  readonly #byName = new Map<string, Set<RetryWatch>>();

  /** Watches a topic with its partitions, and optionally a schema subject. */
  watch(topic: string, subject?: string): RetryWatch {
    const names = subject === undefined ? [topic] : [topic, subject];
    const watch: RetryWatch = {
      latestFailure: undefined,
      stop: () => {
        for (const name of names) {
          const watches = this.#byName.get(name);
          if (watches?.delete(watch) && watches.size === 0) {
            this.#byName.delete(name);
          }
        }
      },
    };
    for (const name of names) {
      this.#byName.set(name, (this.#byName.get(name) ?? new Set<RetryWatch>()).add(watch));
    }
    return watch;
  }

  /** Records a failure that is being retried for a topic, partition or schema subject. */
  record(name: string, error: DanubeError): void {
    // Only topics have partitions: "orders-part-1" is a subject of its own.
    for (const watched of name.startsWith("/") ? [name, withoutPartition(name)] : [name]) {
      for (const watch of this.#byName.get(watched) ?? []) {
        watch.latestFailure = error;
      }
    }
  }
}
