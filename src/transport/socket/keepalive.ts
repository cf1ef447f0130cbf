import { clearInterval, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/unref-timer.ts";
import type { Http2Connection } from "../http2/connection.ts";

/** How often is looked. */
const tickMs = 500;

/** With calls under way and nothing heard for so long, to a tick, the peer is asked whether it lives (RFC 9113 §6.7). */
const doubtMs = 1_000;

/** One that has answered that, and no call since, is slow: it is asked again after so long. */
const quietMs = 20_000;

/** More than the five minutes that the strictest servers want by default (gRPC's for Go). */
const longestMs = 320_000;

/** What a broker is left alone for at least, which connections to it come and go under. */
export interface Quiet {
  ms(): number;
  /** The broker said that it was asked too often: twice as long from now on, as gRPC's clients do (its proposal A8). */
  double(): void;
}

/** By URL: those that never complained are not kept. */
export function createQuiets(): (url: string) => Quiet {
  const longer = new Map<string, number>();
  const ms = (url: string) => longer.get(url) ?? quietMs;
  return (url) => ({ ms: () => ms(url), double: () => void longer.set(url, Math.min(longestMs, 2 * ms(url))) });
}

/** What servers of gRPC say when they end a connection for its pings. */
export const tooManyPings = "too_many_pings";

/**
 * What has been written since the peer was heard last, and not been taken, may stand before the question: this much of it takes a tick on a
 * slow line. Brokers take a MiB before they say anything of it.
 */
const bytesATick = 65_536;

/**
 * Without an answer the connection is given up after so many milliseconds more. By ticks, as all times here: when this process was busy or
 * asleep, they come late, but not two of them before what came from the peer meanwhile.
 */
const patienceMs = 10_000;

export interface Watch {
  /** There are calls on the connection again. */
  begin(): void;
  /** For how long calls have waited since the peer was heard last, in milliseconds, to a tick. */
  silentMs(): number;
  stop(): void;
}

export interface Watched extends Pick<Http2Connection<never>, "load" | "ping" | "received" | "sent" | "untaken"> {
  /** Calls that an answer is waited for: not on a stream that is open, nor before the peer takes the call. */
  waiting(): number;
  /** The peer does not answer when it is asked whether it lives. Said again and again until it is heard. */
  onDoubt(): void;
  /** It is heard again. */
  onHeard(): void;
  /** It is gone without a word. */
  onGone(): void;
}

/** Finds out that the peer of a connection is gone, or that what is between has forgotten the connection, though no message says so. */
export function watchOver(peer: Watched, quiet: Pick<Quiet, "ms">): Watch {
  let timer: ReturnType<typeof setInterval> | undefined;
  let heard = peer.received();
  // At the last look, and at the one before the peer was heard last.
  let sent = 0;
  let sentBefore = 0;
  // Only those with calls under way, and those in which one waited: calls that are given up early are waited for together.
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
    // A peer that has complained is not asked early.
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
