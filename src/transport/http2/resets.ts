// Servers defend against rapid reset attacks (CVE-2023-44487) by closing the connection, which fails every call on it.
// The h2 library, which brokers use, allows 20 resets of streams that it has not yet accepted. A brief pause of the
// broker is enough to exceed that limit. nghttp2 allows a burst of 1,000 resets and then 33 per second. Envoy allows
// fewer than half of the first 500 streams to be reset.

/** Maximum number of reset streams that the peer may not have accepted yet. */
const mostUntaken = 16;
/** Rate limit for resets. After an initial burst, `perSecond` resets are allowed per second. */
const burst = 200;
const perSecond = 30;
/** Maximum number of pending resets. A larger backlog means that the peer is unresponsive, so pacing is pointless. */
const mostWaiting = 10_000;
/**
 * Milliseconds after which a stream that the peer has read is assumed to be accepted. This is also the retry interval
 * for pending resets.
 */
const settleMs = 1_000;

/**
 * Rate-limits the RST_STREAM frames of canceled streams. If a stream's response completes while its reset is pending,
 * no reset is sent.
 */
export interface Resets<S> {
  /** Resets a stream as soon as the limits allow. */
  add(stream: S): void;
  /** Records a response. Servers accept streams in order, so all earlier streams have been accepted. */
  onAnswer(stream: { readonly id: number }): void;
  /** Records that the peer has read our SETTINGS frame and all earlier frames (§6.5.3). */
  onSettingsAck(): void;
  /** Sends the pending resets that the limits now allow. */
  next(): void;
  /** Removes a closed stream. */
  delete(stream: S): void;
  /** Number of pending resets. */
  size(): number;
  /** Discards all pending resets when the connection ends. */
  clear(): void;
}

export interface ResetsOptions<S> {
  reset(stream: S): void;
  /** Sends an empty SETTINGS frame, whose acknowledgement shows that the peer has read all earlier frames. */
  ask(): void;
  /** Returns the time in milliseconds since an arbitrary origin. */
  now(): number;
  /**
   * Runs `work` after `ms` milliseconds without keeping the process alive. Returns a function that cancels the timer.
   */
  delay(work: () => void, ms: number): () => void;
}

export function createResets<S extends { readonly id: number }>(options: ResetsOptions<S>): Resets<S> {
  const { reset, ask, now, delay } = options;
  const waiting = new Set<S>();
  let allowed = burst;
  let since = now();
  let lastAnswered = 0;
  // Reset streams that the peer may not have accepted yet.
  let untaken: number[] = [];
  // `asked` holds the streams that were reset before the pending SETTINGS probe was sent. `read` holds the streams that
  // the last probe confirmed as read, and `readAt` is the time of that confirmation.
  let asked: number[] | undefined;
  let read: number[] = [];
  let readAt = 0;
  // The first acknowledgement is for the initial SETTINGS of the connection.
  let begun = false;
  let stopLooking: (() => void) | undefined;

  function mayReset({ id }: S): boolean {
    const at = now();
    allowed = Math.min(burst, allowed + ((at - since) / 1_000) * perSecond);
    since = at;
    return allowed >= 1 && (id <= lastAnswered || hasRoom(at));
  }

  function hasRoom(at: number): boolean {
    if (untaken.length >= mostUntaken) {
      const settled = at - readAt >= settleMs ? read : [];
      untaken = untaken.filter((id) => id > lastAnswered && !settled.includes(id));
    }
    if (untaken.length < mostUntaken) {
      return true;
    }
    if (!asked && untaken.some((id) => !read.includes(id))) {
      // Probe with SETTINGS instead of PING, because some servers, such as grpc-go, close the connection after a few
      // pings.
      asked = [...untaken];
      ask();
    }
    return false;
  }

  function next(): void {
    if (waiting.size === 0) {
      return;
    }
    for (const stream of waiting) {
      if (waiting.size <= mostWaiting && !mayReset(stream)) {
        lookAgain();
        return;
      }
      allowed = Math.max(0, allowed - 1);
      if (stream.id > lastAnswered && untaken.length < mostUntaken) {
        untaken.push(stream.id);
      }
      waiting.delete(stream);
      reset(stream);
    }
  }

  /** Schedules a retry of the pending resets. Incoming frames also trigger a retry, but none may arrive. */
  function lookAgain(): void {
    stopLooking ??= delay(() => {
      stopLooking = undefined;
      next();
    }, settleMs);
  }

  return {
    add(stream) {
      waiting.add(stream);
      next();
    },
    onAnswer({ id }) {
      if (id > lastAnswered) {
        lastAnswered = id;
      }
    },
    onSettingsAck() {
      if (begun && asked) {
        read = asked;
        readAt = now();
        asked = undefined;
      }
      begun = true;
    },
    next,
    delete(stream) {
      if (waiting.size > 0) {
        waiting.delete(stream);
      }
    },
    size: () => waiting.size,
    clear() {
      waiting.clear();
      stopLooking?.();
    },
  };
}
