import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { matchesBrokerMessage } from "./errors.ts";

/** Enough for a leader election. */
const maxRetryMs = 10_000;
const retryDelayMs = 250;

/** Repeats an idempotent `write` for a while, as long as the broker's error message matches `pattern`. */
export async function retryWhile<T>(pattern: RegExp, write: () => Promise<T>): Promise<T> {
  const deadline = now() + maxRetryMs;
  for (;;) {
    try {
      return await write();
    } catch (error) {
      if (!matchesBrokerMessage(error, pattern) || now() >= deadline) {
        throw error;
      }
      await sleep(retryDelayMs);
    }
  }
}
