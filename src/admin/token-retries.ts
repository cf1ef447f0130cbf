import { isTokenFailure } from "../cluster/token-failure.ts";
import { exponentialBackoff } from "../lib/backoff.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";

/**
 * Repeats an admin request while the token function fails, for up to `timeoutMs`. No other failure is retried, because
 * the request may have been applied.
 */
export async function retryTokenFailures<T>(
  attempt: () => Promise<T>,
  timeoutMs: number,
  closing: AbortSignal,
): Promise<T> {
  const backoff = exponentialBackoff({ maxMs: 500 });
  const deadline = now() + timeoutMs;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (reason) {
      if (!isTokenFailure(reason)) {
        throw reason;
      }
      await sleep(Math.max(0, Math.min(backoff(failures), Math.ceil(deadline - now()))), closing);
      if (now() >= deadline || closing.aborted) {
        throw reason;
      }
    }
  }
}
