import type { Marker } from "./markers.ts";

// Servers defend against rapid reset attacks (CVE-2023-44487) by closing the connection, which fails every call on it.
// The h2 library, which brokers use, allows 20 resets of streams that it has not yet accepted. A brief pause of the
// broker is enough to exceed that limit. nghttp2 allows a burst of 1,000 resets and then 33 per second. Envoy allows
// fewer than half of the first 500 streams to be reset.

/** Maximum number of reset streams that the peer may not have accepted yet. */
const maxUnaccepted = 16;
/** Rate limit for resets. After an initial burst, `perSecond` resets are allowed per second. */
const burst = 200;
const perSecond = 30;
/** Maximum number of pending resets. A larger backlog means that the peer is unresponsive, so pacing is pointless. */
const maxPending = 10_000;
/**
 * Milliseconds after which a stream that the peer has read is assumed to be accepted. This is also the retry interval
 * for pending resets.
 */
const settleMs = 1_000;
/** How long to wait for a marker. Streams with a pending reset hold slots that new calls may need. */
const markerTimeoutMs = 10_000;

/**
 * Rate-limits the RST_STREAM frames of canceled streams. If a stream's response completes while its reset is pending,
 * no reset is sent.
 */
export interface ResetLimiter<S> {
  /** Resets a stream as soon as the limits allow. */
  add(stream: S): void;
  /** Records a response. Servers accept streams in order, so all earlier streams have been accepted. */
  onResponse(stream: { readonly id: number }): void;
  /** Sends the pending resets that the limits now allow. */
  flush(): void;
  /** Removes a closed stream. */
  delete(stream: S): void;
  /** Number of pending resets. */
  size(): number;
  /** Discards all pending resets when the connection ends. */
  clear(): void;
}

export interface ResetLimiterOptions<S> {
  reset(stream: S): void;
  /** Returns a marker that follows all frames so far. */
  mark(): Marker;
  /** Returns the time in milliseconds since an arbitrary origin. */
  now(): number;
  /**
   * Runs `callback` after `ms` milliseconds without keeping the process alive. Returns a function that cancels the
   * timer.
   */
  delay(callback: () => void, ms: number): () => void;
}

export function createResetLimiter<S extends { readonly id: number }>(
  options: ResetLimiterOptions<S>,
): ResetLimiter<S> {
  const { reset, mark, now, delay } = options;
  const waiting = new Set<S>();
  let tokens = burst;
  let refilledAt = now();
  let lastRespondedId = 0;
  // Reset streams that the peer may not have accepted yet.
  let unacceptedIds: number[] = [];
  // Asks whether the peer has read the resets of these streams.
  let probe: { marker: Marker; ids: number[]; sentAt: number } | undefined;
  let cancelRetry: (() => void) | undefined;

  function mayReset({ id }: S): boolean {
    const currentTime = now();
    tokens = Math.min(burst, tokens + ((currentTime - refilledAt) / 1_000) * perSecond);
    refilledAt = currentTime;
    return tokens >= 1 && (id <= lastRespondedId || hasCapacity(currentTime));
  }

  function hasCapacity(currentTime: number): boolean {
    if (probe && currentTime >= (probe.marker.readAt ?? probe.sentAt + markerTimeoutMs) + settleMs) {
      const { ids } = probe;
      unacceptedIds = unacceptedIds.filter((id) => !ids.includes(id));
      probe = undefined;
    }
    if (unacceptedIds.length >= maxUnaccepted) {
      unacceptedIds = unacceptedIds.filter((id) => id > lastRespondedId);
    }
    if (unacceptedIds.length < maxUnaccepted) {
      return true;
    }
    probe ??= { marker: mark(), ids: [...unacceptedIds], sentAt: currentTime };
    return false;
  }

  function flush(): void {
    if (waiting.size === 0) {
      return;
    }
    for (const stream of waiting) {
      if (waiting.size <= maxPending && !mayReset(stream)) {
        scheduleRetry();
        return;
      }
      tokens = Math.max(0, tokens - 1);
      if (stream.id > lastRespondedId && unacceptedIds.length < maxUnaccepted) {
        unacceptedIds.push(stream.id);
      }
      waiting.delete(stream);
      reset(stream);
    }
  }

  /** Schedules a retry of the pending resets. Incoming frames also trigger a retry, but none may arrive. */
  function scheduleRetry(): void {
    cancelRetry ??= delay(() => {
      cancelRetry = undefined;
      flush();
    }, settleMs);
  }

  return {
    add(stream) {
      waiting.add(stream);
      flush();
    },
    onResponse({ id }) {
      if (id > lastRespondedId) {
        lastRespondedId = id;
      }
    },
    flush,
    delete(stream) {
      if (waiting.size > 0) {
        waiting.delete(stream);
      }
    },
    size: () => waiting.size,
    clear() {
      waiting.clear();
      cancelRetry?.();
    },
  };
}
