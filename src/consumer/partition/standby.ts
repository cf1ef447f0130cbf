// Several consumers can have one name. The broker gives the messages to the one that opened its stream last, and ends the stream of the one before.
// That one has to see whether another consumer reads it: the other client may have died after its Subscribe, or its call may have arrived late.

import { untilAborted } from "../../lib/on-abort.ts";
import { delay, sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/wait-for.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type ConsumerRef, type ConsumerStream, type ConsumerStreamListener, endedMs } from "./consumer-stream.ts";
import type { Driver } from "./ports.ts";

/** A session that has lost its stream. */
export interface Contest {
  readonly consumer: ConsumerRef;
  readonly signal: AbortSignal;
  /** It stands by already, and its program knows it. */
  readonly isStandby: boolean;
  /** Another consumer may have the stream. */
  readonly mayBeTaken: boolean;
  /** How long ago the program has subscribed. */
  readonly ageMs: number;
  /** How often in a row it has lost a stream that it had for a moment only, this time included. */
  readonly losses: number;
  /** Opens the stream. A consumer that had it takes it back at once, and its handlers go on meanwhile. `undefined` where that fails. */
  take(listener: ConsumerStreamListener): Promise<ConsumerStream | undefined>;
  /** Another consumer has the messages, or seems to. */
  concede(isCertain: boolean): void;
}

const pollMs = 500;
/** How long a consumer that is there needs at most to take its stream back, also on a slow line. */
const returnMs = 2_000;
/** How long the stream may be away when another consumer only looks whether it is read. */
export const borrowedMs = 1_000;
/** A standby takes over after this long without a stream: later than a consumer that has only checked. */
const goneMs = 3_000;
/** Random jitter, so that standbys do not all take over together. */
const spreadMs = 2_000;
const about = (ms: number) => ms * (0.5 + Math.random());

/** Resolves when the session is to open a stream again, with whether the broker has known its consumer. */
export async function standBy(driver: Driver, contest: Contest): Promise<boolean> {
  const { consumer, signal } = contest;
  const isConnected = () => driver.isConnected(consumer.owner, signal);
  const isKnown = () => driver.isAlive(consumer, signal).catch(() => false);
  const answer = await isConnected().catch(() => "none");
  if (answer === "none" || !((await isKnown()) || contest.isStandby)) {
    return false;
  }
  // Without an answer, the other consumer may still be there: only a broker that no longer knows ours ends the wait.
  const isOpen = async () => (await isConnected().catch(() => undefined)) ?? (await isKnown());
  await (answer === undefined ? claim(driver, contest, isKnown) : watch(contest, isOpen));
  return true;
}

/**
 * Stands by for as long as the broker says that a stream is open. `isRead`: for brokers that may say so wrongly. It is told for how long they had said
 * no before, and whether the session has conceded for certain.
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
      // A consumer that has subscribed has no stream for a moment.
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
    } else if (now() - since >= goneMs) {
      // A broker that does not see a connection end (a network that drops packets) takes the stream for open until it sends something.
      return;
    }
    // At first often: a consumer that only looks is gone in a moment.
    await sleep(isDoubted ? pollMs : Math.max(endedMs, (now() - since) / 4), signal);
  }
}

/**
 * So often a consumer takes its stream back before it concedes, and one that is younger than `newMs`: so the one that came last wins. Standbys that
 * ask at the same moment do not, since the last time is a little later.
 */
const claims = 2;
const claimsOfNew = 4;
const newMs = 10_000;
const laterMs = 1_000;
/** When a standby first takes the stream to check whether the other consumer is still there. */
const askFirstMs = 5_000;
const askEveryMs = 60_000;
/** How long it waits for the other consumer to react. */
const answerMs = 4_000;
/** Each time counts as two deliveries of the open messages. So one message that takes long is a reason to ask less often. */
const askPatientlyMs = 300_000;

/** Stands by without the right ManageTopic: the broker only says whether it knows the consumer. */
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
  // Unknown for long: the topic has moved, and the consumer that has the messages has followed it.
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

/** The time that a consumer which has come later needs to take its stream back. */
const settledMs = 300;

/** Passes on the messages of a stream that was taken back only when it stays. Otherwise another consumer gets the same ones. */
export function onceSettled(listener: Required<ConsumerStreamListener>): ConsumerStreamListener {
  const held: [message: DeliveredMessage, bytes: number][] = [];
  let stopWaiting: (() => void) | undefined;
  return {
    onOpen(stream) {
      listener.onOpen(stream);
      stopWaiting = delay(() => {
        stopWaiting = undefined;
        for (const [message, bytes] of held.splice(0)) {
          // The first one may be the reason to end it.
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
