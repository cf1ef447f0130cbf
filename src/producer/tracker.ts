import type { ProducerHandle } from "./handle.ts";
import type { CloseOptions } from "./options.ts";
import type { ProducerStatus } from "./types.ts";

interface OpenProducer {
  status(): ProducerStatus;
  close(options?: CloseOptions): Promise<void>;
}

/**
 * Tracks the open producers of a client. Uses weak references, because some applications create a producer per request
 * and never close it. The sweeper holds a strong reference to a producer while the producer has pending messages, and
 * for one to two minutes afterwards.
 */
export interface ProducerTracker {
  /** Adds a producer. `releaseAccess` is called when the producer is closed or garbage-collected. */
  add(handle: ProducerHandle, releaseAccess: () => void): void;
  all(): OpenProducer[];
}

interface Reference {
  deref(): OpenProducer | undefined;
}

/** Unregisters a producer. The unused `member` parameter lets the close listener hold a strong reference to it. */
type Cleanup = (member?: OpenProducer) => void;

/**
 * Creates the registry of open producers. If `holdWeakly` is `false` or the runtime has no `FinalizationRegistry`, the
 * registry holds strong references to producers until they are closed.
 */
export function createProducerTracker(holdWeakly: boolean): ProducerTracker {
  const references = new Set<Reference>();
  const finalizers = holdWeakly && globalThis.FinalizationRegistry ? new FinalizationRegistry(runCleanup) : undefined;
  return {
    add({ status, producer: { close }, parts, onClosed }, releaseAccess) {
      const member: OpenProducer = { status, close };
      // Hold exclusive producers strongly, because they must block other producers until they are closed.
      const isWeak = finalizers && parts.options.access !== "exclusive";
      const reference: Reference = isWeak ? new WeakRef(member) : { deref: () => member };
      const releases = [releaseAccess, ...parts.topicProducers.all.map(({ release }) => release)];
      const cleanup = createCleanup(references, reference, releases);
      references.add(reference);
      // The registry would retain a strong reference for ever, through `cleanup`.
      if (isWeak) {
        // The cleanup is idempotent, so it is safe to run again when a closed producer is garbage-collected.
        finalizers.register(member, cleanup);
      }
      onClosed(() => cleanup(member));
    },
    all: () => [...references].flatMap((reference) => reference.deref() ?? []),
  };
}

/** Creates a producer's cleanup callback. Defined outside `add`, where a closure would retain the producer. */
function createCleanup(references: Set<Reference>, reference: Reference, releases: readonly (() => void)[]): Cleanup {
  return () => {
    references.delete(reference);
    for (const release of releases) {
      release();
    }
  };
}

function runCleanup(cleanup: Cleanup): void {
  cleanup();
}
