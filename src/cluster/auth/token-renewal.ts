import { closedError, type DanubeError } from "../../errors.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { isTokenFailure } from "./token-failure.ts";

/** A series of token requests, none of which has succeeded. */
export interface TokenOutage {
  /** The start of the first request, on the monotonic clock. */
  readonly since: number;
  /** The failure of the latest request that ended. Absent if the token service did not respond. */
  error: DanubeError | undefined;
}

/** Requests tokens, one request at a time. */
export interface TokenRenewal {
  /** Resolves with a new token. Concurrent callers share one request. */
  renew(signal?: AbortSignal): Promise<string>;
  /** Whether `renew` would have to wait before its request, because earlier requests have failed. */
  isPaused(): boolean;
  outage(): Readonly<TokenOutage> | undefined;
}

export interface TokenRenewalOptions {
  /** Timeout of one token request. Default: 10,000. */
  attemptTimeoutMs?: number | undefined;
  /** Aborted when the client has closed. Rejects the callers that are waiting for a token. */
  closed?: AbortSignal | undefined;
}

/**
 * After this many consecutive failures, requests are `pauseMs` apart. Every pending send and acknowledgement retries on
 * its own schedule, and together they would flood a token service that is trying to recover.
 */
const failuresBeforePause = 3;
const pauseMs = 250;

export function createTokenRenewal(
  request: (signal: AbortSignal) => Promise<string>,
  { attemptTimeoutMs = 10_000, closed }: TokenRenewalOptions,
): TokenRenewal {
  const shareRequest = singleFlight<"token", string>();
  let outage: TokenOutage | undefined;
  let failures = 0;
  let failedAt = 0;
  const remainingPauseMs = (): number => (failures < failuresBeforePause ? 0 : failedAt + pauseMs - now());

  /** A request that has timed out still ends the outage if it succeeds later. */
  async function requestAndReset(signal: AbortSignal): Promise<string> {
    const token = await request(signal);
    outage = undefined;
    failures = 0;
    return token;
  }

  async function attempt(signal: AbortSignal): Promise<string> {
    if (remainingPauseMs() > 0) {
      await sleep(remainingPauseMs(), signal);
      signal.throwIfAborted();
    }
    outage ??= { since: now(), error: undefined };
    const current = outage;
    // The callers' timeouts are not enough: while their waits overlap, a request that hangs is never abandoned.
    const limit = timeLimit(attemptTimeoutMs, signal, closed);
    try {
      return await unlessAborted(requestAndReset(limit.signal), limit.signal);
    } catch (reason) {
      if (closed?.aborted) {
        throw closedError("the client");
      }
      if (limit.isExpired()) {
        current.error = undefined;
        throw new CallFailure("unreachable", "timed out waiting for a token");
      }
      if (isTokenFailure(reason)) {
        current.error = reason;
        failures++;
        failedAt = now();
      }
      throw reason;
    } finally {
      limit.end();
    }
  }

  return {
    renew: (signal) => shareRequest("token", attempt, signal),
    isPaused: () => remainingPauseMs() > 0,
    outage: () => outage,
  };
}
