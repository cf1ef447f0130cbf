// Several consumers can share a name. The broker delivers to the consumer that opened its stream last and ends the
// previous stream. The displaced consumer must check that the other consumer is really reading: the other client may
// have died after its Subscribe, or its call may have arrived late.

import { untilAborted } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import {
  type ConsumerRef,
  type ConsumerStream,
  type ConsumerStreamListener,
  streamEndDelayMs,
} from "./consumer-stream.ts";
import type { Driver } from "./interfaces.ts";

/** The state and actions available to a session that has lost its stream, possibly to a competing consumer. */
export interface StreamContention {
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
  /** Whether the broker still knows the consumer, or `undefined` if it does not respond. */
  isKnown(): Promise<boolean | undefined>;
  /**
   * Opens the stream, or resolves with `undefined` on failure. If another consumer is active, that consumer reclaims
   * the stream immediately, without interrupting its handlers.
   */
  takeStream(listener: ConsumerStreamListener): Promise<ConsumerStream | undefined>;
  /** Like `takeStream`, but first replaces the consumer with a new one on the same broker. */
  rejoin(listener: ConsumerStreamListener): Promise<ConsumerStream | undefined>;
  /** Gives up messages that have arrived on a stream from `takeStream` or `rejoin`. */
  discard(messages: readonly DeliveredMessage[]): void;
  /** Yields to another consumer that is active. */
  concede(): void;
  /** Called whenever a standby finds that another consumer is still active. */
  onOtherConsumer(): void;
}

const pollMs = 500;
/** The maximum time a live consumer needs to reclaim its stream, even on a slow connection. */
const reclaimTimeoutMs = 2_000;
/** How long another consumer may hold the stream when it is only probing for an active reader. */
const maxProbeHoldMs = 1_000;
/**
 * Time without an open stream after which a standby takes over. This is longer than a probe by another standby lasts.
 */
const takeoverDelayMs = 3_000;
/** Random jitter, so that standbys do not all take over together. */
const takeoverJitterMs = 2_000;
const withJitter = (ms: number) => ms * (0.5 + Math.random());

/**
 * Why a session should reopen its stream:
 *
 * - `"vacant"`: the owner has kept reporting that no consumer is connected, or none has answered a probe.
 * - `"unknown"`: the broker does not respond, or no longer knows the consumer.
 * - `"uncertain"`: another consumer may still be active.
 */
export type StandbyOutcome = "vacant" | "unknown" | "uncertain";

/** Waits until the session should reopen its stream. */
export async function standBy(driver: Driver, contention: StreamContention): Promise<StandbyOutcome> {
  const isConnected = () => driver.isConnected(contention.consumer.owner, contention.signal);
  const response = await isConnected().catch(() => "none");
  if (response === "none" || !((await contention.isKnown()) || contention.isStandby)) {
    return "unknown";
  }
  if (response !== undefined) {
    return waitWhileConnected(contention, () => isConnected().catch(() => undefined));
  }
  return (await standByWithProbes(driver, contention)) ? "vacant" : "uncertain";
}

/** Waits on standby while the broker reports an open stream. */
async function waitWhileConnected(
  { isStandby, mayBeTaken, isKnown, concede, onOtherConsumer, signal }: StreamContention,
  isConnected: () => Promise<boolean | undefined>,
): Promise<StandbyOutcome> {
  const startedAt = now();
  const takeoverAfterMs = takeoverDelayMs + takeoverJitterMs * Math.random();
  let hasConceded = isStandby;
  let closedMs = 0;
  let hasQueryFailed = false;
  while (!signal.aborted) {
    const response = await isConnected();
    // If the query fails, the other consumer may be active for as long as the broker knows their common ID.
    if (!(response ?? (await isKnown()))) {
      closedMs += pollMs;
      hasQueryFailed ||= response === undefined;
      // A consumer briefly has no stream just after it subscribes.
      const isOpening = mayBeTaken && now() - startedAt < reclaimTimeoutMs;
      if (hasConceded ? closedMs >= takeoverAfterMs : !isOpening) {
        return hasQueryFailed ? "uncertain" : "vacant";
      }
    } else if (mayBeTaken) {
      if (!hasConceded && now() - startedAt >= maxProbeHoldMs) {
        hasConceded = true;
        concede();
      }
      // An earlier or shorter stream may belong to a standby that is following the topic.
      if (hasConceded && closedMs === 0 && now() - startedAt >= takeoverDelayMs) {
        onOtherConsumer();
      }
      closedMs = 0;
      hasQueryFailed = false;
    } else if (!isStandby || now() - startedAt >= takeoverDelayMs) {
      // If the network drops packets, the broker considers a dead stream open until the next write to that stream.
      break;
    }
    // Poll frequently at first, because a probing consumer holds the stream only briefly.
    await sleep(hasConceded ? pollMs : Math.max(streamEndDelayMs, (now() - startedAt) / 4), signal);
  }
  return "uncertain";
}

/**
 * How many times a consumer reclaims its stream before it concedes. Consumers younger than `newConsumerAgeMs` try more
 * often, so that the newest consumer wins. The last attempt is slightly delayed, so that standbys that probe
 * simultaneously do not win.
 */
const maxReclaims = 2;
const maxReclaimsWhenNew = 4;
const newConsumerAgeMs = 10_000;
const finalReclaimDelayMs = 1_000;
/** Delay before a standby first takes the stream to check whether the active consumer is still alive. */
const firstProbeDelayMs = 5_000;
const probeIntervalMs = 60_000;
/** How long a probing standby waits for the active consumer to reclaim the stream. */
const probeTimeoutMs = 4_000;
/**
 * Probe interval while the active consumer is processing a long-running job. Each probe adds two to the delivery count
 * of every unacknowledged message.
 */
const longJobProbeIntervalMs = 300_000;

/**
 * Standby logic for clients that lack the ManageTopic permission. Such clients can only query whether the consumer
 * exists. Resolves with `true` if no consumer has answered a probe.
 */
async function standByWithProbes(driver: Driver, contention: StreamContention): Promise<boolean> {
  const { consumer, isStandby, mayBeTaken, ageMs, losses, isKnown, concede, takeStream, rejoin, signal } = contention;
  if (!isStandby) {
    if (losses <= (ageMs < newConsumerAgeMs ? maxReclaimsWhenNew : maxReclaims)) {
      await sleep(ageMs < newConsumerAgeMs || losses < maxReclaims ? 0 : withJitter(finalReclaimDelayMs), signal);
      return false;
    }
    if (!mayBeTaken) {
      await sleep(reclaimTimeoutMs, signal);
      return false;
    }
    concede();
  }
  let lastProbeAt = now();
  let nextProbeAt = now() + withJitter(firstProbeDelayMs);
  let probedMessage: DeliveredMessage | undefined;
  const takeoverAfterMs = takeoverDelayMs + takeoverJitterMs * Math.random();
  let unknownMs = 0;
  let hasCheckFailed = false;
  while (!signal.aborted) {
    await sleep(pollMs, signal);
    const response = await isKnown();
    unknownMs = response ? 0 : unknownMs + pollMs;
    hasCheckFailed = !response && (hasCheckFailed || response === undefined);
    // The active consumer has closed their common ID, unless the broker has restarted or given up the topic. In those
    // cases, the active consumer may need longer than a probe to return.
    const isGone = unknownMs >= takeoverAfterMs;
    if (isGone && hasCheckFailed) {
      break;
    }
    if (!isGone && (!response || now() < nextProbeAt)) {
      continue;
    }
    nextProbeAt = now() + withJitter(probeIntervalMs);
    const longJob = !isGone && now() - lastProbeAt < longJobProbeIntervalMs && probedMessage;
    if (longJob && (await driver.extend(consumer.owner, longJob, 0, { signal }).catch(() => {})) === "extended") {
      continue;
    }
    const received: DeliveredMessage[] = [];
    const streamEnded = new AbortController();
    const probeStream = await (isGone ? rejoin : takeStream)({
      onMessage: (message) => received.push(message),
      onEnd: () => streamEnded.abort(),
    });
    if (probeStream) {
      await waitFor(untilAborted(streamEnded.signal, signal), probeTimeoutMs);
      contention.discard(received);
      if (!probeStream.result) {
        probeStream.end({ kind: "ended" });
        return true;
      }
      if (probeStream.result.kind === "ended") {
        contention.onOtherConsumer();
      }
    } else if (isGone) {
      break;
    }
    unknownMs = 0;
    lastProbeAt = now();
    probedMessage = received[0];
  }
  return false;
}

/** The time a newer consumer needs to reclaim its stream. */
const stableAfterMs = 300;

/**
 * Buffers the messages of a reclaimed stream until the stream is stable, because another consumer may receive the same
 * messages. `discard` gets them if the stream ends first.
 */
export function bufferUntilStable(
  listener: Required<ConsumerStreamListener>,
  discard: StreamContention["discard"],
): ConsumerStreamListener {
  const buffered: [message: DeliveredMessage, bytes: number][] = [];
  let stopWaiting: (() => void) | undefined;
  return {
    onOpen(stream) {
      listener.onOpen(stream);
      stopWaiting = delay(() => {
        stopWaiting = undefined;
        for (const [message, bytes] of buffered.splice(0)) {
          // Delivering the first message may end the stream.
          if (!stream.result) {
            listener.onMessage(message, bytes);
          }
        }
      }, stableAfterMs);
    },
    onMessage: (message, bytes) => (stopWaiting ? buffered.push([message, bytes]) : listener.onMessage(message, bytes)),
    onEnd(stream, end) {
      stopWaiting?.();
      discard(buffered.splice(0).map(([message]) => message));
      listener.onEnd(stream, end);
    },
  };
}
