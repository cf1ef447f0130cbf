/**
 * Limits the bytes in flight to what a link carries in one round trip plus one second. That keeps the link full, and
 * delays other calls by about a second at most.
 */
export interface SendWindow {
  /** Number of bytes that may be in flight. */
  size(): number;
  /** The shortest time that a confirmation has taken, or 0 before the first one. */
  roundTripMs(): number;
  /** How long the link should need for a full window. `latencyMs` replaces the round trip. */
  targetMs(latencyMs: number): number;
  /** Records that the peer needed `elapsedMs` milliseconds to confirm the `bytes` that were in flight. */
  recordSample(bytes: number, elapsedMs: number, latencyMs?: number): void;
}

/** How long bytes may queue on the link, in milliseconds. */
const queueMs = 1_000;
/** The initial and minimum size. Equal to the initial flow-control window of HTTP/2. */
const minBytes = 65_536;
/** Limits the extrapolation from one measurement, because traffic shapers let a short burst pass at full speed. */
const maxGrowth = 16;

export function createSendWindow(): SendWindow {
  let roundTripMs: number | undefined;
  let size = minBytes;
  const targetMs = (latencyMs: number) => latencyMs + queueMs;

  return {
    size: () => size,
    roundTripMs: () => roundTripMs ?? 0,
    targetMs,
    recordSample(bytes, elapsedMs, latencyMs) {
      roundTripMs = Math.min(roundTripMs ?? elapsedMs, elapsedMs);
      const growth = Math.min(maxGrowth, targetMs(latencyMs ?? roundTripMs) / elapsedMs);
      // A timely confirmation gives only a lower bound, because the link may have been idle for part of the time.
      size = Math.max(growth < 1 ? minBytes : size, Math.floor(bytes * growth));
    },
  };
}
