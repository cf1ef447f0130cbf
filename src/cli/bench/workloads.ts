import { Buffer } from "node:buffer";
import type { Subscription } from "../../consumer/subscription.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { Producer } from "../../producer/types.ts";
import { createLatencyHistogram, type LatencyHistogram } from "./latency-histogram.ts";

/** The producer and settings for a measurement. */
export interface Workload {
  producer: Producer<Uint8Array | string>;
  /** Payload size in bytes. */
  size: number;
  durationMs: number;
  signal: AbortSignal;
}

/** The number of messages that completed during a measurement, and the duration of that measurement. */
export interface Throughput {
  messages: number;
  ms: number;
}

/** Tracks the numbered messages that the consumer receives. */
export interface ArrivalTracker {
  /** Resolves when the message with the given number arrives or the subscription ends. */
  waitFor(sequence: number): Promise<void>;
  /** Called with the number of each received message. Each measurement can replace this callback. */
  onMessage: (sequence: number) => void;
  /** Resolves when the subscription ends. */
  readonly ended: Promise<void>;
}

/** The minimum payload size in bytes. The first four bytes of each payload hold the message number. */
export const minPayloadBytes = 4;
/** How long to wait after the last send before counting a missing message as lost. */
const lossTimeoutMs = 5_000;

function createPayload(sequence: number, size: number): Uint8Array {
  const payload = Buffer.alloc(size, "danube ");
  payload.writeUInt32BE(sequence);
  return payload;
}

/** Consumes a subscription until it ends, tracking which messages arrive. */
export function watchArrivals(subscription: Subscription): ArrivalTracker {
  const waiters = new Map<number, () => void>();
  let isEnded = false;
  const arrivals = {
    waitFor: (sequence: number) =>
      new Promise<void>((resolve) => {
        if (isEnded) {
          resolve();
        } else {
          waiters.set(sequence, resolve);
        }
      }),
    onMessage: (_: number) => {},
    ended: read(),
  };
  async function read(): Promise<void> {
    try {
      for await (const { bytes } of subscription) {
        const sequence = Buffer.from(bytes.buffer, bytes.byteOffset).readUInt32BE();
        arrivals.onMessage(sequence);
        waiters.get(sequence)?.();
        waiters.delete(sequence);
      }
    } finally {
      isEnded = true;
      for (const resolve of waiters.values()) {
        resolve();
      }
    }
  }
  // The caller awaits `ended` only after its measurements.
  arrivals.ended.catch(() => {});
  return arrivals;
}

/**
 * Sends at full speed with `concurrency` messages in flight. If `arrivals` is set, a message counts as in flight until
 * it is consumed.
 */
export async function measureThroughput(
  { producer, size, durationMs, signal }: Workload,
  concurrency: number,
  arrivals?: ArrivalTracker,
): Promise<Throughput> {
  const startedAt = now();
  let nextSequence = 0;
  let messages = 0;
  const isExpired = () => signal.aborted || now() - startedAt >= durationMs;
  // Not a promise, which would retain every race that it takes part in.
  const lossTimeout = new AbortController();
  delay(() => lossTimeout.abort(), durationMs + lossTimeoutMs);
  async function runSender(): Promise<void> {
    while (!isExpired()) {
      const sequence = nextSequence++;
      const arrived = arrivals?.waitFor(sequence);
      await producer.send(createPayload(sequence, size));
      if (arrived) {
        await unlessAborted(arrived, lossTimeout.signal).catch(() => {});
      }
      messages++;
    }
  }
  await Promise.all(Array.from({ length: concurrency }, runSender));
  return { messages, ms: now() - startedAt };
}

/** The results of a fixed-rate measurement. */
export interface LatencyResult {
  acknowledged: LatencyHistogram;
  received: LatencyHistogram;
  planned: number;
  failed: number;
}

/** Tolerated timer jitter, in milliseconds. A shorter delay before a send is not counted as broker latency. */
const timerJitterMs = 2;
/**
 * Timers that tick less often, such as every 15.6 ms on Windows, would send in bursts and add to the latency.
 *
 * With such timers, the command keeps one core busy to hold its schedule.
 */
const maxTickMs = 5;

/** Returns the shortest time that a timer takes. */
async function measureTickMs(): Promise<number> {
  // The first timer starts between two ticks.
  await sleep(1);
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let i = 0; i < 5; i++) {
    const startedAt = now();
    await sleep(1);
    shortestMs = Math.min(shortestMs, now() - startedAt);
  }
  return shortestMs;
}

/**
 * Sends `rate` messages per second on a fixed schedule, without waiting for acknowledgements. This avoids coordinated
 * omission: a sender that waited for a stalled broker would not measure the messages that the stall delays.
 */
export async function measureLatency(
  { producer, size, durationMs, signal }: Workload,
  rate: number,
  arrivals: ArrivalTracker,
): Promise<LatencyResult> {
  const result: LatencyResult = {
    acknowledged: createLatencyHistogram(),
    received: createLatencyHistogram(),
    planned: 0,
    failed: 0,
  };
  const total = Math.max(1, Math.round((rate * durationMs) / 1_000));
  const dueAt = new Float64Array(total);
  const inFlight = new Set<Promise<void>>();
  const tickMs = await measureTickMs();
  const startedAt = now();
  const scheduleOf = (sequence: number) => startedAt + (sequence * 1_000) / rate;
  const allReceived = new Promise<void>((resolve) => {
    arrivals.onMessage = (sequence) => {
      result.received.add(now() - (dueAt[sequence] as number));
      if (result.received.count === total) {
        resolve();
      }
    };
  });
  const send = (sequence: number) => {
    const scheduledAt = scheduleOf(sequence);
    const time = now();
    const dueTime = time - scheduledAt < timerJitterMs ? time : scheduledAt;
    dueAt[sequence] = dueTime;
    const sent = producer
      .send(createPayload(sequence, size))
      .then(
        () => result.acknowledged.add(now() - dueTime),
        () => void result.failed++,
      )
      .finally(() => inFlight.delete(sent));
    inFlight.add(sent);
  };
  while (result.planned < total && !signal.aborted) {
    const dueCount = Math.min(total, Math.floor(((now() - startedAt) * rate) / 1_000) + 1);
    while (result.planned < dueCount) {
      send(result.planned++);
    }
    const mayOversleep = tickMs > maxTickMs && scheduleOf(result.planned) - now() < 2 * tickMs;
    await (mayOversleep ? nextTurn() : sleep(1));
  }
  await Promise.all(inFlight);
  if (!signal.aborted) {
    await Promise.race([allReceived, arrivals.ended, new Promise<void>((resolve) => delay(resolve, lossTimeoutMs))]);
  }
  arrivals.onMessage = () => {};
  return result;
}
