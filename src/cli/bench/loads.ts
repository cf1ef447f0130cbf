import { Buffer } from "node:buffer";
import type { Subscription } from "../../consumer/subscription.ts";
import { delay, sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import type { Producer } from "../../producer/producer.ts";
import { createLatencies, type Latencies } from "./latencies.ts";

/** What messages are sent by, and how. */
export interface Load {
  producer: Producer<Uint8Array | string>;
  /** Of a message, in bytes. */
  size: number;
  forMs: number;
  signal: AbortSignal;
}

/** What was done, and in what time. */
export interface Rate {
  messages: number;
  ms: number;
}

/** What a consumer sees of the messages, each of which has a number. */
export interface Arrivals {
  /** Resolves when the message has come, or nothing more will. */
  of(number: number): Promise<void>;
  /** Called for each, until it is replaced. */
  onMessage: (number: number) => void;
  /** Resolves when nothing comes any more. */
  readonly ended: Promise<void>;
}

/** The number of a message. */
export const smallestSize = 4;
/** What has not come so long after the last was sent is lost. */
const patienceMs = 5_000;

function payloadOf(number: number, size: number): Uint8Array {
  const payload = Buffer.alloc(size, "danube ");
  payload.writeUInt32BE(number);
  return payload;
}

/** Reads a subscription to its end. */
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

/** As fast as it goes, `atOnce` messages at a time. With `arrivals`, the next one is sent when one has come. */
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

/** How long messages took that were sent at planned times. */
export interface Timed {
  acknowledged: Latencies;
  received: Latencies;
  planned: number;
  failed: number;
  ms: number;
}

/** Timers are late by so much, in milliseconds. That is no fault of the broker's. */
const timerMs = 2;
/**
 * `rate` messages a second, each at its time, whatever became of those before: while a broker stands still, messages go on becoming
 * late, and who waited for it would not count them.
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
