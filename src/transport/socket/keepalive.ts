import { clearInterval, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/timers.ts";
import type { Http2Connection } from "../http2/connection.ts";

/** Interval between keepalive checks (ticks), in milliseconds. */
const tickMs = 500;

/**
 * Milliseconds that a call waits without incoming data before a PING (RFC 9113 §6.7) is sent. Rounded to whole ticks.
 */
const doubtMs = 1_000;

/**
 * Default ping interval in milliseconds. It applies if only idle streams are open, or if the peer has responded to a
 * ping but calls are still waiting.
 */
const quietMs = 20_000;

/**
 * Maximum ping interval. It exceeds the five-minute minimum that the strictest servers, such as grpc-go, enforce by
 * default.
 */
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
 * Assumed throughput of a slow link, in bytes per tick. Used to estimate how long a PING may be queued behind request
 * data that the peer has not acknowledged. Brokers read 1 MiB of data before they acknowledge any of it.
 */
const bytesATick = 65_536;

/**
 * Milliseconds to wait for data, in addition to the ping interval, before the connection is closed. Like all durations
 * in this module, it is counted in ticks instead of wall-clock time. A busy or suspended process therefore does not
 * cause a false timeout: pending data is read before the next tick.
 */
const patienceMs = 10_000;

export interface Watch {
  /** Resumes monitoring when the connection has calls again. */
  begin(): void;
  /**
   * Returns how many milliseconds pending calls have waited since data last arrived from the peer, rounded to whole
   * ticks.
   */
  silentMs(): number;
  stop(): void;
}

export interface Watched
  extends Pick<Http2Connection<never>, "load" | "ping" | "received" | "sent" | "untaken" | "untilConfirmation"> {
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
  // `sent` is the total number of bytes sent as of the last tick. `sentBefore` is the total as of the tick before data
  // last arrived.
  let sent = 0;
  let sentBefore = 0;
  // Number of ticks since data last arrived during which any stream was open (`silentTicks`) or a call was waiting for
  // a response (`waitedTicks`). Canceling a call does not reset these counters.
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
    } else if (silentTicks - askedAt > transferTicks()) {
      peer.onDoubt();
    }
  }

  /** Estimates for how many ticks the client's own data may keep the peer from responding. */
  function transferTicks(): number {
    const recent = Math.min(sent - sentBefore, peer.untaken());
    // Paced data may have been sent long ago, if a fast link has become slow.
    return Math.max(recent, 2 * peer.untilConfirmation()) / bytesATick;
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
