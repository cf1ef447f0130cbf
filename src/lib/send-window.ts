/**
 * Limits the bytes in flight to what a link carries in one round trip plus one second. That keeps the link full, and
 * delays other calls by about a second at most.
 */
export interface SendWindow {
  /** Number of bytes that may be in flight. */
  size(): number;
  /** Records that the peer needed `elapsedMs` milliseconds to confirm the `bytes` that were in flight. */
  recordSample(bytes: number, elapsedMs: number): void;
}

/** How long bytes may queue on the link, in milliseconds. */
const queueMs = 1_000;
/** The initial and minimum size. Equal to the initial flow-control window of HTTP/2. */
const minBytes = 65_536;
/** Limits the extrapolation from one measurement, because traffic shapers let a short burst pass at full speed. */
const maxGrowth = 16;

export function createSendWindow(): SendWindow {
  let roundTripMs = Number.POSITIVE_INFINITY;
  let size = minBytes;

  return {
    size: () => size,
    recordSample(bytes, elapsedMs) {
      roundTripMs = Math.min(roundTripMs, elapsedMs);
      const targetMs = roundTripMs + queueMs;
      const estimatedBytes = bytes * Math.min(maxGrowth, targetMs / elapsedMs);
      // A timely confirmation gives only a lower bound, because the link may have been idle for part of the time.
      size = Math.max(elapsedMs > targetMs ? minBytes : size, estimatedBytes);
    },
  };
}
