import { now } from "../../lib/time.ts";
import type { Http2Connection } from "../http2/connection.ts";

/** The control frames that a peer tolerates, as learned from the connections that it has closed. */
export interface PeerLimits {
  pingIntervalMs(): number;
  /** Doubles the interval after the peer reports too many pings, as gRPC clients do (gRFC A8). */
  doublePingInterval(): void;
  allowsMarkers(): boolean;
  /** Stops sending markers on new connections. */
  stopMarkers(): void;
  /** Records that the peer or the network ended a connection. Pauses markers if several in a row end during one. */
  recordClose(connection: Pick<Http2Connection<never>, "firstMarkerAt" | "hasRecentMarker">): void;
}

/**
 * Default ping interval in milliseconds. It applies if only idle streams are open, or if the peer has responded to a
 * ping but calls are still waiting.
 */
export const defaultPingIntervalMs = 20_000;

/**
 * Maximum ping interval. It exceeds the five-minute minimum that the strictest servers, such as grpc-go, enforce by
 * default.
 */
const maxPingIntervalMs = 320_000;

/** An upload nearly always has a marker in flight, so a single close during one says nothing about the peer. */
const closesBeforePause = 3;
/** A connection that outlives its first marker by this long shows that the peer tolerates markers. */
const toleratedAfterMs = 60_000;
const markerPauseMs = 30 * 60_000;

/** Creates a store of limits by URL. It holds entries only for peers that have closed a connection. */
export function createPeerLimits(): (url: string) => PeerLimits {
  const pingIntervals = new Map<string, number>();
  const markersResumeAt = new Map<string, number>();
  const closesInARow = new Map<string, { count: number; latestAt: number }>();
  return (url) => {
    const pingIntervalMs = () => pingIntervals.get(url) ?? defaultPingIntervalMs;
    return {
      pingIntervalMs,
      doublePingInterval: () => void pingIntervals.set(url, Math.min(maxPingIntervalMs, 2 * pingIntervalMs())),
      allowsMarkers: () => now() >= (markersResumeAt.get(url) ?? 0),
      stopMarkers: () => void markersResumeAt.set(url, Number.POSITIVE_INFINITY),
      recordClose({ firstMarkerAt, hasRecentMarker }) {
        const markedAt = firstMarkerAt();
        const previous = closesInARow.get(url);
        // One network failure ends all connections to an address, and counts once.
        if (markedAt === undefined || (previous && markedAt <= previous.latestAt)) {
          return;
        }
        const isSuspect = hasRecentMarker() && now() - markedAt < toleratedAfterMs;
        const count = isSuspect ? (previous?.count ?? 0) + 1 : 0;
        closesInARow.set(url, { count: count % closesBeforePause, latestAt: now() });
        if (count === closesBeforePause) {
          markersResumeAt.set(url, Math.max(now() + markerPauseMs, markersResumeAt.get(url) ?? 0));
        }
      },
    };
  };
}
