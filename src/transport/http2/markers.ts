import { createQueue } from "../../lib/queue.ts";
import { createSendWindow } from "../../lib/send-window.ts";

/** A position in the outgoing bytes. */
export interface Marker {
  /** When the peer confirmed that it has read up to this position. */
  readonly readAt: number | undefined;
}

/**
 * Tracks how far the peer has read. A response confirms all bytes up to the end of its request. Where responses are too
 * rare, a marker is sent as an empty SETTINGS frame, which the peer acknowledges once it has read all earlier frames
 * (§6.5.3). PING would work too, but some servers, such as grpc-go, close the connection after a few pings.
 * WINDOW_UPDATE would not, because brokers send it too rarely.
 */
export interface Markers {
  /** Sends a marker. `onRead` is called when the peer acknowledges it. */
  send(onRead?: () => void): Marker;
  /** Like `send`, but callers that ask at about the same time share a marker. */
  mark(): Marker;
  /** The most recent marker. */
  latest(): Marker;
  /**
   * Records paced bytes that were written as part of a request of `requestBytes`, and sets a marker if one is due.
   * Returns the position after the bytes.
   */
  recordWrite(bytes: number, requestBytes: number): number;
  /** Records that the peer has read up to `position`. */
  confirm(position: number): void;
  /** When the peer last confirmed a marker with paced bytes ahead of it. */
  confirmedAt(): number;
  /** Handles a SETTINGS acknowledgement. */
  onAck(): void;
  /** Whether a marker was sent and has not been acknowledged yet. */
  isPending(): boolean;
  /** Whether the send window allows more paced bytes. */
  hasCapacity(): boolean;
  /** Number of paced bytes that the peer may have to read before it confirms any. */
  bytesUntilConfirmation(): number;
  /** Number of paced bytes between two markers. */
  spacing(): number;
}

export interface MarkersOptions {
  /** Writes an empty SETTINGS frame. */
  write(): void;
  /** Called when the peer acknowledges the initial SETTINGS frame of the connection. */
  onInitialAck(): void;
  now(): number;
}

interface PositionedMarker extends Marker {
  readAt: number | undefined;
  readonly position: number;
}

interface SentMarker extends PositionedMarker {
  readonly sentAt: number;
  /** Number of unread bytes ahead of the marker when it was sent. */
  readonly bytesAhead: number;
  readonly onRead: (() => void) | undefined;
}

/** Frequent enough that a slow link never looks silent to the keepalive. */
const markersPerWindow = 16;
/** Applies to fast links, which can become slow at any time. */
const maxSpacing = 32_768;
/** Callers of `mark` share a marker for this many milliseconds. */
const shareMs = 100;

export function createMarkers({ write, onInitialAck, now }: MarkersOptions): Markers {
  const window = createSendWindow();
  const pending = createQueue<SentMarker>();
  // Markers without a frame, which only responses and later markers confirm.
  const unsent: PositionedMarker[] = [];
  let bytesWritten = 0;
  let bytesRead = 0;
  let confirmedAt = Number.NEGATIVE_INFINITY;
  let spacing = spacingFor(window.size());
  let latestSent = expectAck(onInitialAck);
  let latest: PositionedMarker = latestSent;

  function expectAck(onRead: (() => void) | undefined): SentMarker {
    const marker = {
      readAt: undefined,
      position: bytesWritten,
      sentAt: now(),
      bytesAhead: bytesWritten - bytesRead,
      onRead,
    };
    pending.push(marker);
    return marker;
  }

  function send(onRead?: () => void): Marker {
    latest = latestSent = expectAck(onRead);
    write();
    return latest;
  }

  const hasCapacity = () => bytesWritten - bytesRead < window.size();

  function confirm(position: number): void {
    bytesRead = Math.max(bytesRead, position);
    while (unsent.length > 0 && (unsent[0] as PositionedMarker).position <= bytesRead) {
      confirmedAt = now();
      (unsent.shift() as PositionedMarker).readAt = confirmedAt;
    }
  }

  return {
    send,
    mark: () => (latestSent.readAt === undefined && now() - latestSent.sentAt < shareMs ? latestSent : send()),
    latest: () => latest,
    recordWrite(bytes, requestBytes) {
      bytesWritten += bytes;
      if (bytesWritten - Math.max(bytesRead, latest.position) < spacing) {
        return bytesWritten;
      }
      // Each acknowledgement costs both sides a wake-up, so small requests that are far from filling the window rely on
      // their responses.
      if (requestBytes > 2 * spacing || bytesWritten - bytesRead >= window.size() / 4) {
        send();
      } else {
        latest = { readAt: undefined, position: bytesWritten };
        unsent.push(latest);
      }
      return bytesWritten;
    },
    confirm,
    confirmedAt: () => confirmedAt,
    onAck() {
      const marker = pending.shift();
      if (!marker) {
        return;
      }
      marker.readAt = now();
      confirm(marker.position);
      if (marker.bytesAhead > 0) {
        confirmedAt = marker.readAt;
      }
      window.recordSample(marker.bytesAhead, marker.readAt - marker.sentAt);
      spacing = spacingFor(window.size());
      if (!hasCapacity() && pending.size() === 0) {
        // The window has shrunk below bytes that may never get a response.
        send();
      }
      marker.onRead?.();
    },
    isPending: () => pending.size() > 0,
    hasCapacity,
    bytesUntilConfirmation: () => Math.min(bytesWritten - bytesRead, 2 * spacing),
    spacing: () => spacing,
  };
}

function spacingFor(windowBytes: number): number {
  return Math.min(maxSpacing, Math.floor(windowBytes / markersPerWindow));
}
