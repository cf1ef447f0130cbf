import { clearInterval, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/unref-timer.ts";
import type { Http2Connection } from "../http2/connection.ts";

/** Interval between keepalive checks (ticks), in milliseconds. */
const tickMs = 500;

/** Milliseconds that calls wait without any data before a PING (RFC 9113 §6.7) is sent, to the nearest tick. */
const doubtMs = 1_000;

/** Default ping interval, used for idle streams and for a slow peer that responded to a ping but to no call since. */
const quietMs = 20_000;

/** Maximum ping interval. Exceeds the five minutes that the strictest servers (grpc-go) require by default. */
const longestMs = 320_000;

/** The ping interval of a broker, which persists across connections. */
export interface Quiet {
  ms(): number;
  /** Doubles the interval after the broker reports too many pings, as gRPC clients do (gRFC A8). */
  double(): void;
}

/** Creates a store of ping intervals by URL. It holds entries only for brokers that reported too many pings. */
export function createQuiets(): (url: string) => Quiet {
  const longer = new Map<string, number>();
  const ms = (url: string) => longer.get(url) ?? quietMs;
  return (url) => ({ ms: () => ms(url), double: () => void longer.set(url, Math.min(longestMs, 2 * ms(url))) });
}

/** The GOAWAY debug data that gRPC servers send when a client pings too often. */
export const tooManyPings = "too_many_pings";

/**
 * Assumed throughput of a slow link, in bytes per tick. Unacknowledged data written since the peer last sent anything
 * may be queued ahead of the PING, and brokers read 1 MiB before they acknowledge any of it.
 */
const bytesATick = 65_536;

/**
 * Milliseconds without a response, in addition to the ping interval, after which the connection is closed. Like all
 * durations here, it is counted in ticks: if the process was busy or suspended, a tick is late, but pending data is
 * read before the next one.
 */
const patienceMs = 10_000;

export interface Watch {
  /** Resumes monitoring when the connection has calls again. */
  begin(): void;
  /** Milliseconds that calls have waited since data last arrived from the peer, to the nearest tick. */
  silentMs(): number;
  stop(): void;
}

export interface Watched extends Pick<Http2Connection<never>, "load" | "ping" | "received" | "sent" | "untaken"> {
  /** Number of calls waiting for a response, excluding open streams and queued calls. */
  waiting(): number;
  /** Called repeatedly while a ping is unanswered, until data arrives. */
  onDoubt(): void;
  /** Called when data has arrived from the peer. */
  onHeard(): void;
  /** Called when the peer is considered dead. */
  onGone(): void;
}

/** Detects a dead peer, or a connection that a middlebox has silently dropped. */
export function watchOver(peer: Watched, quiet: Pick<Quiet, "ms">): Watch {
  let timer: ReturnType<typeof setInterval> | undefined;
  let heard = peer.received();
  // Bytes sent as of the last tick, and as of the tick before data last arrived.
  let sent = 0;
  let sentBefore = 0;
  // Ticks with calls in flight, and ticks with a call waiting. They accumulate across calls that are canceled early.
  let silentTicks = 0;
  let waitedTicks = 0;
  let askedAt: number | undefined;
  let slow = false;

  function look(): void {
    if (peer.received() !== heard) {
      heard = peer.received();
      sentBefore = sent;
      silentTicks = waitedTicks = 0;
      slow = askedAt !== undefined;
      askedAt = undefined;
      peer.onHeard();
    }
    sent = peer.sent();
    if (peer.load() === 0) {
      stop();
      return;
    }
    silentTicks++;
    if (peer.waiting()) {
      waitedTicks++;
    } else {
      slow = false;
    }
    const longMs = quiet.ms();
    // Do not ping early if the peer has reported too many pings.
    const askMs = slow || longMs > quietMs ? longMs : doubtMs;
    if (askedAt === undefined) {
      if (waitedTicks * tickMs >= askMs || silentTicks * tickMs >= longMs) {
        askedAt = silentTicks;
        peer.ping();
      }
    } else if (silentTicks * tickMs >= longMs + patienceMs) {
      stop();
      peer.onGone();
    } else if (silentTicks - askedAt > Math.min(sent - sentBefore, peer.untaken()) / bytesATick) {
      peer.onDoubt();
    }
  }

  function stop(): void {
    clearInterval(timer);
    timer = undefined;
  }

  function begin(): void {
    if (timer === undefined) {
      slow = false;
      timer = setInterval(look, tickMs);
      unrefTimer(timer);
    }
  }

  begin();
  return { begin, silentMs: () => waitedTicks * tickMs, stop };
}
