// Several consumers can share a name. The broker delivers to the consumer that opened its stream last and ends the
// previous stream. The displaced consumer must check that the other consumer is really reading: the other client may
// have died after its Subscribe, or its call may have arrived late.

import { untilAborted } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type ConsumerRef, type ConsumerStream, type ConsumerStreamListener, endedMs } from "./consumer-stream.ts";
import type { Driver } from "./ports.ts";

/** The state and actions available to a session that has lost its stream, possibly to a competing consumer. */
export interface Contest {
  readonly consumer: ConsumerRef;
  readonly signal: AbortSignal;
  /** Whether the session is already on standby and the application has been notified. */
  readonly isStandby: boolean;
  /** Whether another consumer may have taken the stream. */
  readonly mayBeTaken: boolean;
  /** Time since the application subscribed. */
  readonly ageMs: number;
  /** Number of consecutive streams lost shortly after opening, including this one. */
  readonly losses: number;
  /**
   * Opens the stream, or resolves with `undefined` on failure. If another consumer is active, that consumer reclaims
   * the stream immediately, without interrupting its handlers.
   */
  take(listener: ConsumerStreamListener): Promise<ConsumerStream | undefined>;
  /** Yields to another consumer that is, or appears to be, active. */
  concede(isCertain: boolean): void;
}

const pollMs = 500;
/** The maximum time a live consumer needs to reclaim its stream, even on a slow connection. */
const returnMs = 2_000;
/** How long another consumer may hold the stream when it is only probing for an active reader. */
export const borrowedMs = 1_000;
/**
 * Time without an open stream after which a standby takes over. This is longer than a probe by another standby lasts.
 */
const goneMs = 3_000;
/** Random jitter, so that standbys do not all take over together. */
const spreadMs = 2_000;
const about = (ms: number) => ms * (0.5 + Math.random());

/**
 * Waits until the session should reopen its stream. Resolves with whether the broker still knew the session's consumer.
 */
export async function standBy(driver: Driver, contest: Contest): Promise<boolean> {
  const { consumer, signal } = contest;
  const isConnected = () => driver.isConnected(consumer.owner, signal);
  const isKnown = () => driver.isAlive(consumer, signal).catch(() => false);
  const answer = await isConnected().catch(() => "none");
  if (answer === "none" || !((await isKnown()) || contest.isStandby)) {
    return false;
  }
  // If the query fails, the other consumer may still be active. Stop waiting only if the broker no longer knows this
  // session's consumer.
  const isOpen = async () => (await isConnected().catch(() => undefined)) ?? (await isKnown());
  await (answer === undefined ? claim(driver, contest, isKnown) : watch(contest, isOpen));
  return true;
}

/**
 * Waits on standby while the broker reports an open stream. For brokers whose report may be wrong, the `isRead`
 * callback verifies that a consumer is really reading. The callback receives how long the stream was previously
 * reported closed, and whether the session has conceded with certainty.
 */
export async function watch(
  { isStandby, mayBeTaken, concede, signal }: Contest,
  isOpen: () => Promise<boolean | undefined>,
  isRead?: (closedMs: number, isCertain: boolean) => Promise<boolean>,
): Promise<void> {
  const since = now();
  const goneAfterMs = goneMs + spreadMs * Math.random();
  let isDoubted = isStandby;
  let isCertain = isStandby;
  let closedMs = 0;
  while (!signal.aborted) {
    if (!(await isOpen())) {
      closedMs += pollMs;
      // A consumer briefly has no stream just after it subscribes.
      const isOpening = !isRead && mayBeTaken && now() - since < returnMs;
      if (isDoubted ? closedMs >= (isCertain ? goneAfterMs : returnMs) : !isOpening) {
        return;
      }
    } else if (mayBeTaken) {
      if (!isDoubted && now() - since >= borrowedMs) {
        isDoubted = true;
        concede(false);
      }
      if ((!isRead || (await isRead(closedMs, isCertain))) && isDoubted && !isCertain) {
        isCertain = true;
        concede(true);
      }
      closedMs = 0;
    } else if (!isStandby || now() - since >= goneMs) {
      // If the network drops packets, the broker considers a dead stream open until the next write to that stream.
      return;
    }
    // Poll frequently at first, because a probing consumer holds the stream only briefly.
    await sleep(isDoubted ? pollMs : Math.max(endedMs, (now() - since) / 4), signal);
  }
}

/**
 * How many times a consumer reclaims its stream before it concedes. Consumers younger than `newMs` try more often, so
 * that the newest consumer wins. The last attempt is slightly delayed, so that standbys that probe simultaneously do
 * not win.
 */
const claims = 2;
const claimsOfNew = 4;
const newMs = 10_000;
const laterMs = 1_000;
/** Delay before a standby first takes the stream to check whether the active consumer is still alive. */
const askFirstMs = 5_000;
const askEveryMs = 60_000;
/** How long a probing standby waits for the active consumer to reclaim the stream. */
const answerMs = 4_000;
/**
 * Probe interval while the active consumer is processing a long-running job. Each probe adds two to the delivery count
 * of every unacknowledged message.
 */
const askPatientlyMs = 300_000;

/**
 * Standby logic for clients that lack the ManageTopic permission. Such clients can only query whether the consumer
 * exists.
 */
async function claim(driver: Driver, contest: Contest, isKnown: () => Promise<boolean>): Promise<void> {
  const { consumer, isStandby, mayBeTaken, ageMs, losses, concede, take, signal } = contest;
  if (!isStandby) {
    if (losses <= (ageMs < newMs ? claimsOfNew : claims)) {
      return sleep(ageMs < newMs || losses < claims ? 0 : about(laterMs), signal);
    }
    if (!mayBeTaken) {
      return sleep(returnMs, signal);
    }
    concede(true);
  }
  let askedAt = now();
  let askAt = now() + about(askFirstMs);
  let seen: DeliveredMessage | undefined;
  const goneAfterMs = goneMs + spreadMs * Math.random();
  // If the broker still does not know the consumer after `goneAfterMs`, the topic has moved and the active consumer has
  // followed it.
  for (let unknownMs = 0; unknownMs < goneAfterMs && !signal.aborted; ) {
    await sleep(pollMs, signal);
    unknownMs = (await isKnown()) ? 0 : unknownMs + pollMs;
    if (unknownMs > 0 || now() < askAt) {
      continue;
    }
    askAt = now() + about(askEveryMs);
    const long = now() - askedAt < askPatientlyMs && seen;
    if (long && (await driver.extend(consumer.owner, long, 0, { signal }).catch(() => {})) === "extended") {
      continue;
    }
    const came: DeliveredMessage[] = [];
    const over = new AbortController();
    const taken = await take({ onMessage: (message) => came.push(message), onOver: () => over.abort() });
    if (taken) {
      await waitFor(untilAborted(over.signal, signal), answerMs);
      if (!taken.result) {
        return taken.end({ why: "ended" });
      }
    }
    askedAt = now();
    seen = came[0];
  }
}

/** The time a newer consumer needs to reclaim its stream. */
const settledMs = 300;

/**
 * Buffers the messages of a reclaimed stream until the stream is stable, because another consumer may receive the same
 * messages.
 */
export function onceSettled(listener: Required<ConsumerStreamListener>): ConsumerStreamListener {
  const held: [message: DeliveredMessage, bytes: number][] = [];
  let stopWaiting: (() => void) | undefined;
  return {
    onOpen(stream) {
      listener.onOpen(stream);
      stopWaiting = delay(() => {
        stopWaiting = undefined;
        for (const [message, bytes] of held.splice(0)) {
          // Delivering the first message may end the stream.
          if (!stream.result) {
            listener.onMessage(message, bytes);
          }
        }
      }, settledMs);
    },
    onMessage: (message, bytes) => (stopWaiting ? held.push([message, bytes]) : listener.onMessage(message, bytes)),
    onOver(stream, end) {
      stopWaiting?.();
      listener.onOver(stream, end);
    },
  };
}
