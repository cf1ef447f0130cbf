// Servers defend against rapid reset attacks (CVE-2023-44487) by closing the connection, which fails every call on it.
// h2, which brokers use, tolerates 20 reset streams that it has not yet accepted; a brief broker pause easily exceeds
// that. nghttp2 tolerates a burst of 1,000 and then 33 per second. Envoy tolerates less than half of the first 500
// streams.

/** Maximum number of reset streams that the peer may not have accepted yet. */
const mostUntaken = 16;
/** Rate limit for resets: an initial burst, then a rate per second. */
const burst = 200;
const perSecond = 30;
/** Maximum number of pending resets. A larger backlog means that the peer is unresponsive, so pacing is pointless. */
const mostWaiting = 10_000;
/**
 * Milliseconds after which the peer is assumed to have accepted streams that it has read. Also the retry interval for
 * pending resets.
 */
const settleMs = 1_000;

/** Paces RST_STREAM frames for canceled streams. A stream whose response arrives first needs no reset. */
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
  /** Runs a function after `ms` milliseconds without keeping the process alive. Returns a function that cancels it. */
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
  // Streams covered by the pending SETTINGS probe, streams that the peer has read, and when that was confirmed.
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
      // Avoid PING: some servers (grpc-go) close the connection after a few pings.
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

  /** Schedules a retry of the pending resets, because no further frame may arrive to trigger one. */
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
