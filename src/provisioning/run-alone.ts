import type { Cluster } from "../cluster/cluster.ts";
import { unlessAborted } from "../lib/abort.ts";
import { sleep } from "../lib/timers.ts";

const pollMs = 20;

/**
 * Runs `create` under a lock of the client. If the lock is taken, only waits for it and resolves with `false`, because
 * its holder has probably created the same thing. An abort rejects at once, but the client stays open until `create` ends.
 */
export function runAlone(
  { topicCreations, brokers }: Cluster,
  key: string,
  signal: AbortSignal,
  create: () => Promise<void>,
): Promise<boolean> {
  signal.throwIfAborted();
  let hasWaited = false;
  const result = topicCreations.lock(key, signal, async () => {
    // Another request of a Worker may hold the key. Polls, because a promise of that request may never settle.
    while (topicCreations.isHeld(key) && !signal.aborted) {
      hasWaited = true;
      await sleep(pollMs, signal);
    }
    if (hasWaited) {
      return false;
    }
    const release = topicCreations.hold(key);
    await create().finally(release);
    return true;
  });
  hasWaited = true;
  brokers.keepOpenUntil(result);
  return unlessAborted(result, signal);
}
