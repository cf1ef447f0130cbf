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
  wrote(bytes: number, requestBytes: number): number;
  /** Records that the peer has read up to `position`. */
  confirm(position: number): void;
  /** When the peer last confirmed a marker with paced bytes ahead of it. */
  confirmedAt(): number;
  /** Handles a SETTINGS acknowledgement. */
  onAck(): void;
  /** Whether a marker was sent and has not been acknowledged yet. */
  isPending(): boolean;
  /** Whether the send window allows more paced bytes. */
  hasRoom(): boolean;
  /** Number of paced bytes that the peer may have to read before it confirms any. */
  untilConfirmation(): number;
  /** Number of paced bytes between two markers. */
  spacing(): number;
}

export interface MarkersOptions {
  /** Writes an empty SETTINGS frame. */
  write(): void;
  /** Called when the peer acknowledges the initial SETTINGS frame of the connection. */
  onBegin(): void;
  now(): number;
}

interface PlacedMarker extends Marker {
  readAt: number | undefined;
  readonly position: number;
}

interface SentMarker extends PlacedMarker {
  readonly sentAt: number;
  /** Number of unread bytes ahead of the marker when it was sent. */
  readonly ahead: number;
  readonly onRead: (() => void) | undefined;
}

/** Frequent enough that a slow link never looks silent to the keepalive. */
const markersPerWindow = 16;
/** Applies to fast links, which can become slow at any time. */
const maxSpacing = 32_768;
/** Callers of `mark` share a marker for this many milliseconds. */
const shareMs = 100;

export function createMarkers({ write, onBegin, now }: MarkersOptions): Markers {
  const window = createSendWindow();
  const pending = createQueue<SentMarker>();
  // Markers without a frame, which only responses and later markers confirm.
  const unsent: PlacedMarker[] = [];
  let written = 0;
  let read = 0;
  let confirmedAt = Number.NEGATIVE_INFINITY;
  let spacing = spacingFor(window.size());
  let latestSent = expectAck(onBegin);
  let latest: PlacedMarker = latestSent;

  function expectAck(onRead: (() => void) | undefined): SentMarker {
    const marker = { readAt: undefined, position: written, sentAt: now(), ahead: written - read, onRead };
    pending.push(marker);
    return marker;
  }

  function send(onRead?: () => void): Marker {
    latest = latestSent = expectAck(onRead);
    write();
    return latest;
  }

  const hasRoom = () => written - read < window.size();

  function confirm(position: number): void {
    read = Math.max(read, position);
    while (unsent.length > 0 && (unsent[0] as PlacedMarker).position <= read) {
      confirmedAt = now();
      (unsent.shift() as PlacedMarker).readAt = confirmedAt;
    }
  }

  return {
    send,
    mark: () => (latestSent.readAt === undefined && now() - latestSent.sentAt < shareMs ? latestSent : send()),
    latest: () => latest,
    wrote(bytes, requestBytes) {
      written += bytes;
      if (written - Math.max(read, latest.position) < spacing) {
        return written;
      }
      // Each acknowledgement costs both sides a wake-up, so small requests that are far from filling the window rely on
      // their responses.
      if (requestBytes > 2 * spacing || written - read >= window.size() / 4) {
        send();
      } else {
        latest = { readAt: undefined, position: written };
        unsent.push(latest);
      }
      return written;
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
      if (marker.ahead > 0) {
        confirmedAt = marker.readAt;
      }
      window.measured(marker.ahead, marker.readAt - marker.sentAt);
      spacing = spacingFor(window.size());
      if (!hasRoom() && pending.size() === 0) {
        // The window has shrunk below bytes that may never get a response.
        send();
      }
      marker.onRead?.();
    },
    isPending: () => pending.size() > 0,
    hasRoom,
    untilConfirmation: () => Math.min(written - read, 2 * spacing),
    spacing: () => spacing,
  };
}

function spacingFor(windowBytes: number): number {
  return Math.min(maxSpacing, Math.floor(windowBytes / markersPerWindow));
}
