import { tokenTimeoutError } from "../../cluster/auth/token-failure.ts";
import { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import type { Order } from "../options.ts";
import type { QueueEntry } from "./queue-entry.ts";

/** How to keep the queue short, for each ordering mode. */
const backlogFixes: Readonly<Record<Order, string>> = {
  partition:
    'the default ordering allows only one message per round trip; on a reliable topic, and if Danube runs with TOKIO_WORKER_THREADS=1, set "order" to "key" or "none" (non-reliable topics drop concurrent messages; see docs/publishing.md#ordering)',
  key: 'with "order" set to "key", each key allows only one message per round trip; use more keys or raise "maxInFlight"',
  none: '"order" is already "none"; raise "maxInFlight" or add partitions',
};

/** @param isPaced Whether the application already awaits `ready()`. */
export function backlogAdvice(order: Order, isPaced: boolean): string {
  return `${backlogFixes[order]}${isPaced ? "" : ", or await ready() before send()"}`;
}

/** Creates the error for a message whose deadline has passed. Gives `advice` if it spent most of its time in the queue. */
export function timeoutError(entry: QueueEntry, topic: string, advice: string): DanubeError {
  const { sender, outcome, deadline, limitMs } = entry;
  const { progress } = sender;
  const problem = `message to ${topic} was not acknowledged within ${entry.callerLimitMs} ms`;
  const tokenFailure = sender.tokenFailure();
  if (tokenFailure) {
    return tokenTimeoutError(problem, tokenFailure, outcome);
  }
  const queuedAt = Math.max(deadline - limitMs, progress.recoveredAt);
  // Concurrent sends also wait behind each other on a slow link.
  const isOnLink = entry.isDelayed() && progress.advancedAt > queuedAt;
  const queuedMs = (isOnLink ? deadline : outcome === "not-sent" ? progress.advancedAt : entry.dequeuedAt) - queuedAt;
  const failure = sender.currentError() ?? entry.failure;
  if (queuedMs <= limitMs / 2) {
    const cause = failure ?? (queuedAt === progress.recoveredAt ? progress.recoveredFrom : undefined);
    const silence = `no response from the broker${outcome === "unknown" ? "" : " to earlier messages"}`;
    return new DanubeError("TIMEOUT", `${problem}: ${cause?.message ?? silence}`, { cause, outcome });
  }
  // A timeout without a cause is that of an earlier message, not of a call to the broker.
  const cause = failure?.code === "TIMEOUT" && !failure.cause ? undefined : failure;
  if (!cause) {
    // Under a lasting overload, every message reaches the front too late, and only timeouts advance the queue.
    progress.advancedAt = now();
  }
  const wait = `it was queued behind earlier messages for ${Math.min(limitMs, Math.round(queuedMs))} ms`;
  // Behind a long queue, no message is in flight for long enough to tell a blocked partition from an overload.
  const fix =
    progress.acknowledgedAt < queuedAt
      ? `none of them was acknowledged, so the partition is overloaded or blocked; for an overload: ${advice}`
      : advice;
  const message = `${problem}: ${wait}${cause ? `, and then: ${cause.message}` : ""}; ${fix}`;
  return new DanubeError("TIMEOUT", message, { cause, outcome });
}
