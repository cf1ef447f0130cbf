import { clearInterval, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/timers.ts";
import type { Http2Connection } from "../http2/connection.ts";
import { defaultPingIntervalMs } from "./peer-limits.ts";

/** Interval between keepalive checks (ticks), in milliseconds. */
const tickMs = 500;

/**
 * Milliseconds that a call waits without incoming data before a PING (RFC 9113 §6.7) is sent. Rounded to whole ticks.
 */
const earlyPingMs = 1_000;

/** The GOAWAY debug data that gRPC servers send when a client pings too often. */
export const tooManyPings = "too_many_pings";

/**
 * Assumed throughput of a slow link, in bytes per tick. Used to estimate how long a PING may be queued behind request
 * data that the peer has not acknowledged. Brokers read 1 MiB of data before they acknowledge any of it.
 */
const bytesPerTick = 65_536;

/**
 * Milliseconds to wait for data, in addition to the ping interval, before the connection is closed. Like all durations
 * in this module, it is counted in ticks instead of wall-clock time. A busy or suspended process therefore does not
 * cause a false timeout: pending data is read before the next tick.
 */
const pingTimeoutMs = 10_000;

export interface Keepalive {
  /** Resumes monitoring when the connection has calls again. */
  begin(): void;
  /**
   * Returns how many milliseconds pending calls have waited since data last arrived from the peer, rounded to whole
   * ticks. Returns 0 while a transfer explains the silence.
   */
  silentMs(): number;
  stop(): void;
}

export interface KeepaliveTarget
  extends Pick<
    Http2Connection<never>,
    "streamCount" | "ping" | "chunksReceived" | "bytesSent" | "unreadBytes" | "transferMs"
  > {
  /** Number of calls waiting for a response, excluding open streams and queued calls. */
  pendingCalls(): number;
  /** Called repeatedly while a ping is unanswered, until data arrives. */
  onUnresponsive(): void;
  /** Called when data has arrived from the peer. */
  onActivity(): void;
  /** Called when the peer is considered dead. */
  onDead(): void;
}

/** Detects a dead peer, or a connection that a middlebox has silently dropped. */
export function startKeepalive(peer: KeepaliveTarget, pingIntervalMs: () => number): Keepalive {
  let timer: ReturnType<typeof setInterval> | undefined;
  let chunksReceived = peer.chunksReceived();
  // `bytesSent` is the total number of bytes sent as of the last tick. `sentBefore` is the total as of the tick before
  // data last arrived.
  let sent = 0;
  let sentBefore = 0;
  // Number of ticks since data last arrived during which any stream was open (`silentTicks`) or a call was waiting for
  // a response (`waitedTicks`). Canceling a call does not reset these counters.
  let silentTicks = 0;
  let waitedTicks = 0;
  let pingedAtTick: number | undefined;
  // How long the PING may be queued behind paced data, which may have been sent long ago if the link has become slow.
  let pingTransferMs = 0;
  let isPeerSlow = false;

  function tick(): void {
    if (peer.chunksReceived() !== chunksReceived) {
      chunksReceived = peer.chunksReceived();
      sentBefore = sent;
      silentTicks = waitedTicks = 0;
      isPeerSlow = pingedAtTick !== undefined;
      pingedAtTick = undefined;
      peer.onActivity();
    }
    sent = peer.bytesSent();
    if (peer.streamCount() === 0) {
      stop();
      return;
    }
    silentTicks++;
    if (peer.pendingCalls()) {
      waitedTicks++;
    } else {
      isPeerSlow = false;
    }
    const intervalMs = pingIntervalMs();
    // Do not ping early if the peer has reported too many pings.
    const pingDelayMs = isPeerSlow || intervalMs > defaultPingIntervalMs ? intervalMs : earlyPingMs;
    if (pingedAtTick === undefined) {
      if (waitedTicks * tickMs >= pingDelayMs || silentTicks * tickMs >= intervalMs) {
        pingedAtTick = silentTicks;
        pingTransferMs = peer.transferMs();
        peer.ping();
      }
    } else if (silentTicks * tickMs >= Math.max(intervalMs, pingTransferMs) + pingTimeoutMs) {
      stop();
      peer.onDead();
    } else if (silentTicks - pingedAtTick > transferTicks()) {
      peer.onUnresponsive();
    }
  }

  /** Estimates for how many ticks the client's own data may keep the peer from responding. */
  function transferTicks(): number {
    const recentBytes = Math.min(sent - sentBefore, peer.unreadBytes());
    return Math.max(recentBytes / bytesPerTick, pingTransferMs / tickMs);
  }

  function stop(): void {
    clearInterval(timer);
    timer = undefined;
  }

  function begin(): void {
    if (timer === undefined) {
      isPeerSlow = false;
      timer = setInterval(tick, tickMs);
      unrefTimer(timer);
    }
  }

  begin();
  return { begin, silentMs: () => (waitedTicks * tickMs > peer.transferMs() ? waitedTicks * tickMs : 0), stop };
}
