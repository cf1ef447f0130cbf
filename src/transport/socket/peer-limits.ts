import { now } from "../../lib/time.ts";

/** The control frames that a peer tolerates, as learned from the connections that it has closed. */
export interface PeerLimits {
  pingIntervalMs(): number;
  /** Doubles the interval after the peer reports too many pings, as gRPC clients do (gRFC A8). */
  doublePingInterval(): void;
  allowsMarkers(): boolean;
  /** Stops sending markers on new connections. `isCertain` is false if the network may be to blame. */
  stopMarkers(isCertain: boolean): void;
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

/** How long markers stay off after a connection ended during one, without an error code. */
const markerPauseMs = 30 * 60_000;

/** Creates a store of limits by URL. It holds entries only for peers that have closed a connection. */
export function createPeerLimits(): (url: string) => PeerLimits {
  const pingIntervals = new Map<string, number>();
  const markersResumeAt = new Map<string, number>();
  return (url) => {
    const pingIntervalMs = () => pingIntervals.get(url) ?? defaultPingIntervalMs;
    return {
      pingIntervalMs,
      doublePingInterval: () => void pingIntervals.set(url, Math.min(maxPingIntervalMs, 2 * pingIntervalMs())),
      allowsMarkers: () => now() >= (markersResumeAt.get(url) ?? 0),
      stopMarkers(isCertain) {
        const resumeAt = isCertain ? Number.POSITIVE_INFINITY : now() + markerPauseMs;
        markersResumeAt.set(url, Math.max(resumeAt, markersResumeAt.get(url) ?? 0));
      },
    };
  };
}
