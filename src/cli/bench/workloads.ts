import { Buffer } from "node:buffer";
import type { Subscription } from "../../consumer/subscription.ts";
import { now } from "../../lib/time.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { Producer } from "../../producer/types.ts";
import { createLatencies, type Latencies } from "./latencies.ts";

/** The producer and settings for a measurement. */
export interface Load {
  producer: Producer<Uint8Array | string>;
  /** Payload size in bytes. */
  size: number;
  forMs: number;
  signal: AbortSignal;
}

/** The number of messages that completed during a measurement, and the duration of that measurement. */
export interface Rate {
  messages: number;
  ms: number;
}

/** Tracks the numbered messages that the consumer receives. */
export interface Arrivals {
  /** Resolves when the message with the given number arrives or the subscription ends. */
  of(number: number): Promise<void>;
  /** Called with the number of each received message. Each measurement can replace this callback. */
  onMessage: (number: number) => void;
  /** Resolves when the subscription ends. */
  readonly ended: Promise<void>;
}

/** The minimum payload size in bytes. The first four bytes of each payload hold the message number. */
export const smallestSize = 4;
/** How long to wait after the last send before counting a missing message as lost. */
const patienceMs = 5_000;

function payloadOf(number: number, size: number): Uint8Array {
  const payload = Buffer.alloc(size, "danube ");
  payload.writeUInt32BE(number);
  return payload;
}

/** Consumes a subscription until it ends, tracking which messages arrive. */
export function watchArrivals(subscription: Subscription): Arrivals {
  const waiting = new Map<number, () => void>();
  let isOver = false;
  const arrivals = {
    of: (number: number) =>
      new Promise<void>((resolve) => {
        if (isOver) {
          resolve();
        } else {
          waiting.set(number, resolve);
        }
      }),
    onMessage: (_: number) => {},
    ended: read(),
  };
  async function read(): Promise<void> {
    try {
      for await (const { bytes } of subscription) {
        const number = Buffer.from(bytes.buffer, bytes.byteOffset).readUInt32BE();
        arrivals.onMessage(number);
        waiting.get(number)?.();
        waiting.delete(number);
      }
    } finally {
      isOver = true;
      for (const resolve of waiting.values()) {
        resolve();
      }
    }
  }
  return arrivals;
}

/**
 * Sends at full speed with `atOnce` messages in flight. If `arrivals` is set, a message counts as in flight until it is
 * consumed.
 */
export async function flood(
  { producer, size, forMs, signal }: Load,
  atOnce: number,
  arrivals?: Arrivals,
): Promise<Rate> {
  const startedAt = now();
  let begun = 0;
  let messages = 0;
  const isOver = () => signal.aborted || now() - startedAt >= forMs;
  const isLost = new Promise<void>((resolve) => delay(resolve, forMs + patienceMs));
  async function lane(): Promise<void> {
    while (!isOver()) {
      const number = begun++;
      const arrived = arrivals?.of(number);
      await producer.send(payloadOf(number, size));
      await Promise.race([arrived, isLost]);
      messages++;
    }
  }
  await Promise.all(Array.from({ length: atOnce }, lane));
  return { messages, ms: now() - startedAt };
}

/** The results of a fixed-rate measurement. */
export interface Timed {
  acknowledged: Latencies;
  received: Latencies;
  planned: number;
  failed: number;
  ms: number;
}

/** Tolerated timer jitter, in milliseconds. A shorter delay before a send is not counted as broker latency. */
const timerMs = 2;
/**
 * Sends `rate` messages per second on a fixed schedule, without waiting for acknowledgements. This avoids coordinated
 * omission: a sender that waited for a stalled broker would not measure the messages that the stall delays.
 */
export async function onSchedule(
  { producer, size, forMs, signal }: Load,
  rate: number,
  arrivals: Arrivals,
): Promise<Timed> {
  const timed: Timed = { acknowledged: createLatencies(), received: createLatencies(), planned: 0, failed: 0, ms: 0 };
  const total = Math.max(1, Math.round((rate * forMs) / 1_000));
  const dueAt = new Float64Array(total);
  const underWay = new Set<Promise<void>>();
  const startedAt = now();
  const all = new Promise<void>((resolve) => {
    arrivals.onMessage = (number) => {
      timed.received.add(now() - (dueAt[number] as number));
      if (timed.received.count === total) {
        resolve();
      }
    };
  });
  const send = (number: number) => {
    const planned = startedAt + (number * 1_000) / rate;
    const time = now();
    const due = time - planned < timerMs ? time : planned;
    dueAt[number] = due;
    const sent = producer
      .send(payloadOf(number, size))
      .then(
        () => timed.acknowledged.add(now() - due),
        () => void timed.failed++,
      )
      .finally(() => underWay.delete(sent));
    underWay.add(sent);
  };
  while (timed.planned < total && !signal.aborted) {
    const due = Math.min(total, Math.floor(((now() - startedAt) * rate) / 1_000) + 1);
    while (timed.planned < due) {
      send(timed.planned++);
    }
    await sleep(1);
  }
  await Promise.all(underWay);
  timed.ms = now() - startedAt;
  if (!signal.aborted) {
    await Promise.race([all, arrivals.ended, new Promise<void>((resolve) => delay(resolve, patienceMs))]);
  }
  arrivals.onMessage = () => {};
  return timed;
}
