import type { Cluster } from "../cluster/cluster.ts";
import { unlessAborted } from "../lib/abort.ts";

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
  const result = topicCreations.lock(key, signal, async () => !hasWaited && create().then(() => true));
  hasWaited = true;
  brokers.keepOpenUntil(result);
  return unlessAborted(result, signal);
}
