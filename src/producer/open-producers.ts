import type { CloseOptions } from "./options.ts";
import type { ProducerStatus } from "./producer.ts";
import type { ProducerHandle } from "./producer-handle.ts";

interface OpenProducer {
  status(): ProducerStatus;
  close(options?: CloseOptions): Promise<void>;
}

/**
 * The open producers of a client, held weakly: some applications create one for each request and close none. The
 * sweeper keeps a producer alive while it has messages, and for a minute or two afterwards.
 */
export interface OpenProducers {
  /** `releaseAccess` is called when the producer is closed or garbage-collected. */
  add(handle: ProducerHandle, releaseAccess: () => void): void;
  all(): OpenProducer[];
}

interface Reference {
  deref(): OpenProducer | undefined;
}

/** The unused parameter lets a producer keep its entry alive, through the listener that passes it. */
type Cleanup = (member?: OpenProducer) => void;

/** With `holdWeakly` false, or without `FinalizationRegistry`, producers stay until they are closed. */
export function createOpenProducers(holdWeakly: boolean): OpenProducers {
  const members = new Set<Reference>();
  const collected = holdWeakly && globalThis.FinalizationRegistry ? new FinalizationRegistry(runCleanup) : undefined;
  return {
    add({ status, producer: { close }, parts, onClosed }, releaseAccess) {
      const member: OpenProducer = { status, close };
      // An exclusive producer keeps others out until it is closed.
      const isWeak = collected && parts.options.access !== "exclusive";
      const reference: Reference = isWeak ? new WeakRef(member) : { deref: () => member };
      const releases = [releaseAccess, ...parts.topicProducers.all.map(({ leave }) => leave)];
      const cleanup = createCleanup(members, reference, releases);
      members.add(reference);
      // A closed producer is cleaned up again when it is collected, which does nothing.
      collected?.register(member, cleanup);
      onClosed(() => cleanup(member));
    },
    all: () => [...members].flatMap((reference) => reference.deref() ?? []),
  };
}

/** A top-level function, because a closure created in `add` would keep the producer alive. */
function createCleanup(members: Set<Reference>, reference: Reference, releases: readonly (() => void)[]): Cleanup {
  return () => {
    members.delete(reference);
    for (const release of releases) {
      release();
    }
  };
}

function runCleanup(cleanup: Cleanup): void {
  cleanup();
}
