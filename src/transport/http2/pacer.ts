import { createSendWindow } from "../../lib/send-window.ts";
import type { Marker } from "./markers.ts";

/**
 * Tracks how many of the paced bytes the peer has read, and limits the rest to the send window. Responses confirm most
 * bytes, and markers are requested only where responses are too rare. A working peer can withhold both, so a full
 * window opens by itself after a while.
 */
export interface Pacer {
  /** Whether a request may send more. `isStarted` is whether it has sent anything yet. */
  maySend(isStarted: boolean): boolean;
  /** Records written bytes. `awaitsPeer` is whether their request now waits for a response or flow-control credit. */
  recordWrite(bytes: number, awaitsPeer: boolean): void;
  /** Number of bytes written. */
  position(): number;
  /** The latest of the checkpoints, which are a few KiB apart. */
  checkpoint(): Marker;
  /** Records that the peer has read up to `position`. */
  confirm(position: number): void;
  /** Records that the peer has read more, but not how much. */
  recordProgress(): void;
  onMarkerSent(): void;
  onMarkerAck(): void;
  /** When the peer was last seen to read paced bytes. */
  progressAt(): number;
  /** How long a slow link may need to carry the bytes that the peer must read before it responds. */
  transferMs(): number;
  /** The time until which such a transfer explains why the peer is silent. */
  transferEndsAt(): number;
  stop(): void;
}

export interface PacerOptions {
  /** Sends a marker, unless one is in flight. Omitted if the peer does not tolerate markers. */
  requestMarker: (() => void) | undefined;
  /** Sends a PING, whose acknowledgement confirms the bytes so far. Called at most once. */
  ping(): void;
  /** Called when the window has opened by itself. */
  onCapacity(): void;
  delay(callback: () => void, ms: number): () => void;
  now(): number;
}

interface Checkpoint extends Marker {
  readAt: number | undefined;
  readonly position: number;
  readonly sentAt: number;
  /** Number of bytes that were in flight when the checkpoint was written. */
  readonly bytesAhead: number;
}

/** The distance between checkpoints is this fraction of the window, up to `maxSpacing` bytes. */
const checkpointsPerWindow = 16;
const maxSpacing = 32_768;
/** A full window is checked at this interval. The wait is counted in ticks, so that a suspended process adds nothing. */
const tickMs = 250;
/** A full window opens once the peer has been silent for this much longer than a slow link explains. */
const patienceMs = 1_500;
/** A response that takes this many times as long as the window should last may be late because of the broker. */
const lateFactor = 1.5;
/** A longer round trip is mostly transfer time. A window that grew with it would make other calls time out. */
const maxMarkerRoundTripMs = 3_000;

/** Link rates in bytes per millisecond: 256 and 64 kbit/s. */
const slowRate = 32;
const slowestRate = 8;

/** Assumes `rate` for up to 15 s, and otherwise 1 Mbit/s, so that large messages do not hide a dead link for long. */
function slowTransferMs(bytes: number, rate: number): number {
  return Math.max(Math.min(bytes / rate, 15_000), bytes / 128);
}

export function createPacer({ requestMarker, ping, onCapacity, delay, now }: PacerOptions): Pacer {
  const window = createSendWindow();
  const minWindowBytes = window.size();
  const unconfirmed: Checkpoint[] = [];
  let written = 0;
  let read = 0;
  // The bytes that no longer count against the window: those that were read, and those that the pacer gave up on.
  let released = 0;
  // The latest position at which the peer is expected to send something.
  let signalPosition = 0;
  let latest: Checkpoint = { ...newCheckpoint(), readAt: Number.NEGATIVE_INFINITY };
  // The marker in flight. The first one is the initial SETTINGS frame, which measures the round trip.
  let marker: Checkpoint | undefined = newCheckpoint();
  // The shortest round trip of a marker. A peer may take longer for markers than for anything else.
  let markerRoundTripMs: number | undefined;
  let progressAt = Number.NEGATIVE_INFINITY;
  // When a request last wrote a frame other than its final one.
  let partialWriteAt = Number.NEGATIVE_INFINITY;
  // `slowRate` detects a dead link sooner, but applies only while confirmations show that the link reaches it.
  let assumedRate = slowestRate;
  let hasPinged = false;
  let silentMs = 0;
  let stopTimer: (() => void) | undefined;

  function newCheckpoint(): Checkpoint {
    return { readAt: undefined, position: written, sentAt: now(), bytesAhead: written - released };
  }

  const spacing = () => Math.min(maxSpacing, window.size() / checkpointsPerWindow);
  const hasCapacity = () => written - released < window.size();
  /** A marker that was overtaken or given up on shows that the peer withholds acknowledgements. */
  const reliesOnMarkers = () => requestMarker !== undefined && !(marker && marker.position < released);
  /** A marker covers half of the window, and each half must last for a round trip. */
  const latencyMs = () => (markerRoundTripMs === undefined ? window.roundTripMs() : 2 * markerRoundTripMs);
  /** The slowest link carries the quarter window before the first PING as quickly as a slow link carries the whole. */
  const currentRate = () => (hasPinged && read === 0 ? slowRate : assumedRate);
  const transferMs = (rate = currentRate()) => slowTransferMs((unconfirmed[0]?.position ?? written) - read, rate);

  /** On the slowest links, the window would open before the first marker or response has arrived. */
  function pingIfDue(): void {
    if (!hasPinged && read === 0 && written >= minWindowBytes / 4) {
      hasPinged = true;
      ping();
    }
  }

  function markIfDue(): void {
    if (written - Math.max(signalPosition, released) >= window.size() / 2) {
      requestMarker?.();
    }
  }

  function recordProgress(): void {
    progressAt = now();
    silentMs = 0;
  }

  function recordRate(bytes: number, elapsedMs: number): void {
    assumedRate = bytes >= slowRate * elapsedMs ? slowRate : slowestRate;
  }

  /** Returns the last checkpoint that was confirmed, if any. */
  function advance(position: number): Checkpoint | undefined {
    // Small steps count once they pass a checkpoint, so that most responses do not read the clock.
    if (position - read >= spacing()) {
      recordProgress();
    }
    read = Math.max(read, position);
    released = Math.max(released, read);
    let confirmed: Checkpoint | undefined;
    while (unconfirmed.length > 0 && (unconfirmed[0] as Checkpoint).position <= read) {
      confirmed = unconfirmed.shift() as Checkpoint;
      recordProgress();
      confirmed.readAt = progressAt;
    }
    return confirmed;
  }

  function tick(): void {
    stopTimer = undefined;
    if (hasCapacity()) {
      return;
    }
    silentMs += tickMs;
    const overdueMs = silentMs - window.roundTripMs();
    // A peer that has confirmed nothing may never do so, and gets less time.
    if (overdueMs >= patienceMs + transferMs(read === 0 ? slowRate : assumedRate)) {
      released = written;
      onCapacity();
      return;
    }
    if (overdueMs > tickMs && (marker?.position ?? read) < written) {
      requestMarker?.();
    }
    stopTimer = delay(tick, tickMs);
  }

  return {
    maySend(isStarted) {
      // Without markers, nothing confirms a part of a request.
      if (hasCapacity() || (isStarted && !reliesOnMarkers())) {
        return true;
      }
      if (!stopTimer) {
        silentMs = 0;
        stopTimer = delay(tick, tickMs);
      }
      return false;
    },
    recordWrite(bytes, awaitsPeer) {
      written += bytes;
      if (!awaitsPeer) {
        partialWriteAt = now();
        pingIfDue();
        markIfDue();
        return;
      }
      signalPosition = written;
      if (written - latest.position >= spacing()) {
        latest = newCheckpoint();
        unconfirmed.push(latest);
      }
    },
    position: () => written,
    checkpoint: () => latest,
    confirm(position) {
      const checkpoint = advance(position);
      if (!checkpoint) {
        return;
      }
      const elapsedMs = progressAt - checkpoint.sentAt;
      recordRate(checkpoint.bytesAhead, elapsedMs);
      const targetMs = window.targetMs(latencyMs());
      if (elapsedMs <= targetMs || !reliesOnMarkers()) {
        window.recordSample(checkpoint.bytesAhead, elapsedMs, latencyMs());
      } else if (elapsedMs > lateFactor * targetMs) {
        // Only a marker tells a slow link from a slow broker.
        requestMarker?.();
      }
    },
    recordProgress,
    onMarkerSent() {
      marker = newCheckpoint();
      signalPosition = written;
    },
    onMarkerAck() {
      if (!marker) {
        return;
      }
      const { position, sentAt, bytesAhead } = marker;
      const elapsedMs = now() - sentAt;
      marker = undefined;
      if (position === 0) {
        window.recordSample(0, elapsedMs);
      } else if (position > read) {
        if (bytesAhead <= minWindowBytes) {
          markerRoundTripMs = Math.min(markerRoundTripMs ?? maxMarkerRoundTripMs, elapsedMs);
        }
        advance(position);
        recordRate(bytesAhead, elapsedMs);
        window.recordSample(bytesAhead, elapsedMs, latencyMs());
      }
    },
    progressAt: () => progressAt,
    transferMs,
    transferEndsAt: () => Math.max(progressAt, unconfirmed[0]?.sentAt ?? partialWriteAt) + transferMs(),
    stop: () => stopTimer?.(),
  };
}
