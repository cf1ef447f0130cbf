import { createQueue } from "../../lib/queue.ts";
import { createSendWindow } from "../../lib/send-window.ts";

/** A position in the outgoing bytes. */
export interface Marker {
  /** When the peer confirmed that it has read up to this position. */
  readonly readAt: number | undefined;
}

/**
 * Tracks how far the peer has read. A marker is an empty SETTINGS frame, which the peer acknowledges once it has read
 * all earlier frames (§6.5.3). PING would work too, but some servers, such as grpc-go, close the connection after a few
 * pings. WINDOW_UPDATE would not: brokers send one only every 512 KiB.
 */
export interface Markers {
  /** Sends a marker. `onRead` is called when the peer acknowledges it. */
  send(onRead?: () => void): Marker;
  /** Like `send`, but callers that ask at about the same time share a marker. */
  mark(): Marker;
  /** The most recent marker. */
  latest(): Marker;
  /** Records paced bytes that were written, and sends a marker if one is due. Returns the position after the bytes. */
  wrote(bytes: number): number;
  /** Records that the peer has read up to `position`, which a response proves. */
  read(position: number): void;
  /** Handles a SETTINGS acknowledgement. Returns whether paced bytes were ahead of its marker. */
  onAck(): boolean;
  /** Whether a marker has not been acknowledged yet. */
  isPending(): boolean;
  /** Whether the {@link createSendWindow send window} allows more paced bytes. */
  hasRoom(): boolean;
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

interface SentMarker extends Marker {
  readAt: number | undefined;
  readonly sentAt: number;
  readonly position: number;
  /** Number of unread bytes ahead of the marker when it was sent. */
  readonly ahead: number;
  readonly onRead: (() => void) | undefined;
}

/** Frequent enough that a slow link never looks silent to the keepalive. */
const markersPerWindow = 16;
/** Applies to fast links, which can become slow at any time. */
const maxSpacing = 32_768;
const shareMs = 100;

export function createMarkers({ write, onBegin, now }: MarkersOptions): Markers {
  const window = createSendWindow();
  const pending = createQueue<SentMarker>();
  let written = 0;
  let read = 0;
  let latest = add(onBegin);

  function add(onRead: (() => void) | undefined): SentMarker {
    const marker = { readAt: undefined, sentAt: now(), position: written, ahead: written - read, onRead };
    pending.push(marker);
    return marker;
  }

  function send(onRead?: () => void): Marker {
    latest = add(onRead);
    write();
    return latest;
  }

  const spacing = () => Math.min(maxSpacing, Math.floor(window.size() / markersPerWindow));

  return {
    send,
    mark: () => (latest.readAt === undefined && now() - latest.sentAt < shareMs ? latest : send()),
    latest: () => latest,
    wrote(bytes) {
      written += bytes;
      if (written - Math.max(read, latest.position) >= spacing()) {
        send();
      }
      return written;
    },
    read(position) {
      read = Math.max(read, position);
    },
    onAck() {
      const marker = pending.shift();
      if (marker) {
        marker.readAt = now();
        read = Math.max(read, marker.position);
        window.measured(marker.ahead, marker.readAt - marker.sentAt);
        marker.onRead?.();
      }
      return marker !== undefined && marker.ahead > 0;
    },
    isPending: () => pending.size() > 0,
    hasRoom: () => written - read < window.size(),
    spacing,
  };
}
