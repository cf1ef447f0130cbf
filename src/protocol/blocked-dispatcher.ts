import { topicLookup } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { CallFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";

// A workaround for `redelivery-waits-for-publish` and `new-subscription-waits-for-publish`: a subscription of an idle
// topic may execute no command until the next publish. ReportProgress, ExtendVisibility and CancelTaskTree then hang.

const responseTimeoutMs = 3_000;

export interface DispatcherCall {
  readonly target: Target;
  readonly topic: string;
  readonly signal: AbortSignal;
}

/**
 * Runs a subscription command with a short timeout. Resolves with `"blocked"` if the command times out while the broker
 * still responds to other calls.
 */
export async function runUnlessBlocked<T>(
  { brokers, attemptTimeoutMs }: Cluster,
  { target, topic, signal }: DispatcherCall,
  call: (options: { timeoutMs: number; signal: AbortSignal }) => Promise<T>,
): Promise<T | "blocked"> {
  const options = { timeoutMs: Math.min(responseTimeoutMs, attemptTimeoutMs), signal };
  try {
    return await call(options);
  } catch (reason) {
    if (!isTimeout(reason) || signal.aborted) {
      throw reason;
    }
    await brokers.unary(target, topicLookup, { topic }, options);
    return "blocked";
  }
}

/**
 * Whether a call timed out. Also checks the gRPC status, because the broker may enforce the deadline before the client
 * does.
 */
export function isTimeout(reason: unknown): boolean {
  return (
    reason instanceof CallFailure &&
    (reason.kind === "deadline" || reason.status === Code.DeadlineExceeded || reason.status === Code.Canceled)
  );
}
