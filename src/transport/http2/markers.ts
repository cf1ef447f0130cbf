/** A position in the outgoing bytes. */
export interface Marker {
  /** When the peer confirmed that it has read up to this position. */
  readonly readAt: number | undefined;
}

/**
 * Asks the peer how far it has read. A marker is an empty SETTINGS frame, which the peer acknowledges once it has read
 * all earlier frames (§6.5.3). PING would work too, but some servers, such as grpc-go, close the connection after a few
 * pings.
 *
 * Acknowledgements carry no ID, and Go's `net/http` merges them, so only one marker is in flight at a time. A peer that
 * ignores a marker therefore gets no more. Callers must not wait for an acknowledgement without a time limit.
 */
export interface Markers {
  /** Returns a marker that follows all frames so far. It is sent once the one in flight has been acknowledged. */
  mark(): Marker;
  /** Sends a marker, unless one is in flight. */
  sendIfIdle(): void;
  /** Handles a SETTINGS acknowledgement. */
  onAck(): void;
  /** Whether a marker is in flight, or was acknowledged within the last second. */
  isRecent(): boolean;
}

export interface MarkersOptions {
  /** Writes an empty SETTINGS frame. If omitted, markers are never sent or acknowledged. */
  write: (() => void) | undefined;
  now(): number;
}

const recentMs = 1_000;

export function createMarkers({ write, now }: MarkersOptions): Markers {
  const newMarker = (): { readAt: number | undefined } => ({ readAt: undefined });
  // The first acknowledgement is for the initial SETTINGS frame of the connection.
  const initial = newMarker();
  let latest = initial;
  let next: typeof latest | undefined;

  function sendIfIdle(): void {
    if (write && latest.readAt !== undefined) {
      latest = next ?? newMarker();
      next = undefined;
      write();
    }
  }

  return {
    mark() {
      next ??= newMarker();
      const marker = next;
      sendIfIdle();
      return marker;
    },
    sendIfIdle,
    onAck() {
      latest.readAt ??= now();
      if (next) {
        sendIfIdle();
      }
    },
    isRecent: () => latest !== initial && (latest.readAt === undefined || now() - latest.readAt < recentMs),
  };
}
