import { closedError, DanubeError, isDanubeError } from "../errors.ts";
import { type TopicOperation, withDetails } from "../lib/error-details.ts";
import { timeLimit } from "../lib/time-limit.ts";
import type { Cluster } from "./cluster.ts";

/** What ends a call of the user's that waits for brokers. */
export interface CallLimits {
  /** The call, for messages. */
  name: string;
  /** The same as data, for the calls that the CLI words differently. */
  operation?: TopicOperation;
  timeoutMs: number;
  /** Aborted when the client is closed. */
  closing: AbortSignal;
  /** The user's. */
  signal?: AbortSignal | undefined;
}

/**
 * Does `work` within the time of a call and the life of the client. Rejects with `TIMEOUT`, `CLOSED` or `CANCELED` for what ended it, and
 * else with what `work` failed with. The signal that `work` gets is aborted when it is over, so that nothing goes on for it.
 */
export async function withinTime<T>(
  { outages }: Cluster,
  { name, operation, timeoutMs, closing, signal }: CallLimits,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const limit = timeLimit(timeoutMs, closing, signal);
  const over = outages.trying(timeoutMs);
  try {
    return await work(limit.signal);
  } catch (reason) {
    if (signal?.aborted) {
      throw new DanubeError("CANCELED", `${name} was aborted`, { cause: signal.reason });
    }
    if (closing.aborted) {
      throw closedError("the client");
    }
    if (limit.isOver()) {
      const cause = isDanubeError(reason) ? reason : undefined;
      const why = cause?.message ?? "nothing has answered yet";
      throw withDetails(
        new DanubeError("TIMEOUT", `${name}: not done within ${timeoutMs} ms: ${why}`, { cause }),
        operation && { timeout: { operation, ms: timeoutMs } },
      );
    }
    throw reason;
  } finally {
    limit.end();
    over();
  }
}
