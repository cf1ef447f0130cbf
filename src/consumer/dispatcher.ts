import { DanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { EndSignal } from "../lib/end-signal.ts";
import { expireAfter } from "../lib/expiry.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import { errorText } from "../lib/user-callbacks.ts";
import { callAs } from "./caller-context.ts";
import type { DeadLetters } from "./dead-letters.ts";
import { type Delivery, type DeliverySource, publicId } from "./delivery.ts";
import { type InFlightListener, InFlightMessage } from "./in-flight-message.ts";
import type { NackOptions } from "./message.ts";
import { Reader } from "./reader.ts";
import { ReceiveQueue } from "./receive-queue.ts";
import type { ReadOptions } from "./subscription.ts";
import { skipExpired } from "./tasks/deadlines.ts";
import type { Tasks } from "./tasks/tasks.ts";

export const defaultRetries = 3;
/** Messages of a non-reliable topic, whose broker does not wait for its consumers. */
const maxBuffered = 10_000;

export function retryDelayMs(attempt: number): number {
  return Math.min(30_000, 100 * 2 ** (attempt - 1)) * (1 - Math.random() / 2);
}

/** The subscription, as its dispatcher sees it. */
export interface DispatcherHost<T> {
  readonly events: EventLog;
  readonly tasks: Tasks;
  readonly options: { readonly topic: string; readonly ack: "auto" | "manual" };
  readonly deadLetters?: DeadLetters<T> | undefined;
  /** A reader begins; `isAgain`: after `stop()`. Throws where it must not. */
  onBegin(isAgain: boolean): void;
}

/** Hands the messages of a subscription to its one reader, a loop or `run`, and knows which of them the program has. */
export class Dispatcher<T> implements InFlightListener<T> {
  readonly host: DispatcherHost<T>;
  readonly queue: ReceiveQueue = new ReceiveQueue();
  inFlight: Set<InFlightMessage<T>> = new Set();
  readonly counts = { handled: 0, deadLettered: 0, setAside: 0, dropped: 0, expired: 0 };
  decode: InFlightListener<T>["decode"];
  reader: Reader | undefined;
  /** `"pending"`: it ends the reader, or the next one if there is none. `"spent"`: it has done so. `"draining"`, `"drained"`: see `drain`. */
  #stop: "pending" | "spent" | "draining" | "drained" | undefined;
  #stopping = new EndSignal();
  failure: DanubeError | undefined;
  /** What the latest `run` has rejected with, until the next reader begins. */
  runFailure: { readonly error: unknown; readonly at: number } | undefined;
  /** When each message has last failed. */
  failedAt: WeakMap<Delivery, number> | undefined;
  #refusals: WeakMap<Delivery, number> | undefined;
  #exempt: readonly object[] | undefined;
  #whenIdle: (() => void)[] | undefined;

  constructor(host: DispatcherHost<T>) {
    this.host = host;
  }

  push(delivery: Delivery): void {
    const { source } = delivery;
    this.queue.push(delivery);
    while (!source.isReliable() && this.queue.size() > (source.isBehind() ? 0 : maxBuffered)) {
      const oldest = this.queue.shift();
      oldest?.source.forget(oldest);
      this.counts.dropped++;
      const words = `${source.topic} is non-reliable, and its messages come faster than they are handled: the oldest are dropped`;
      this.host.events.warn("MESSAGES_DROPPED", words);
    }
  }

  /** Drops the lost messages that wait, and aborts the handlers of the others if it is certain. */
  lose(source: DeliverySource, isCertain: boolean): void {
    const isLost = (delivery: Delivery) => delivery.isLost && delivery.source === source;
    for (const delivery of this.queue.remove(isLost)) {
      source.forget(delivery);
    }
    this.abort((delivery) => isCertain && isLost(delivery));
  }

  /** There will be no further message. */
  fail(error: DanubeError): void {
    this.failure ??= error;
    this.queue.wake();
  }

  /** `end` must follow. `onEnd`: the reader is to take no further message. */
  begin(options: ReadOptions, onEnd?: () => void): Reader {
    this.host.onBegin(this.#stop === "spent");
    if (this.reader) {
      const how = '"concurrency" of run() handles several messages at once';
      throw new TypeError(`the subscription is being read already; ${how}`);
    }
    this.runFailure = undefined;
    this.reader = new Reader(options, () => {
      onEnd?.();
      this.queue.wake();
    });
    if (this.#stop === "pending") {
      this.reader.end();
    } else if (this.#stop === "spent") {
      this.#stop = undefined;
      this.#stopping = new EndSignal();
    }
    return this.reader;
  }

  /** `hasFailed`: the reader reports an error instead of its reason. */
  end(hasFailed = false): void {
    const { reason, cleanups = [] } = this.reader ?? {};
    for (const cleanup of cleanups) {
      cleanup?.();
    }
    this.reader = undefined;
    // A reader that ends for a reason of its own does not report a stop(), so the next one has to.
    if (this.#stop && !hasFailed && reason !== "time" && reason !== "signal") {
      this.#stop = "spent";
    }
    this.#look();
  }

  /** The next message; `undefined` when the reader is to end. Rejects when the subscription has failed. */
  async take(): Promise<Delivery | undefined> {
    while (!this.reader?.reason) {
      if (this.failure) {
        throw this.failure;
      }
      const delivery = this.shift();
      if (delivery || this.#stop === "drained") {
        return delivery;
      }
      await this.queue.changed();
    }
    return undefined;
  }

  /** The next message that waits, and whose time is not over. */
  shift(): Delivery | undefined {
    for (;;) {
      const delivery = this.queue.shift();
      if (!delivery || !skipExpired(delivery, this.host.events, this.counts)) {
        return delivery;
      }
    }
  }

  hand(delivery: Delivery): InFlightMessage<T> {
    delivery.attempts++;
    const one = new InFlightMessage(delivery, this, this.host.tasks);
    // As the ledger does with its map.
    if (delivery.place % 1_024 === 0) {
      this.inFlight = new Set(this.inFlight);
    }
    this.inFlight.add(one);
    return one;
  }

  /** The program has gone on from the message without an error. */
  finish(one: InFlightMessage<T>): void {
    one.finish(this.host.options.ack === "auto" ? "ack" : undefined);
  }

  tellFailed(delivery: Delivery, cause: unknown, type: "handler-failed" | "dead-lettered" = "handler-failed"): void {
    this.failedAt ??= new WeakMap();
    this.failedAt.set(delivery, now());
    const id = publicId(delivery);
    const error = new DanubeError("HANDLER_FAILED", `message ${id}: ${errorText(cause)}`, { cause });
    const kind = type === "dead-lettered" ? { type } : { type, attempt: delivery.attempts };
    this.host.events.emit({ ...kind, topic: delivery.source.topic, id, error });
  }

  /**
   * Reports the error to the message's requester, and passes the message to the dead letters. `"open"`: it is still to be handled.
   * `"aborted"`: the same, because `stop()`, `close()` or another consumer has ended the attempt.
   */
  async giveUp(one: InFlightMessage<T>, error: unknown): Promise<"settled" | "open" | "aborted"> {
    const { deadLetters, events, tasks } = this.host;
    const { delivery } = one;
    // A fresh copy of the message, with a signal of its own: `handlerTimeoutMs` may have aborted that of `one`.
    const last = new InFlightMessage(delivery, this, tasks);
    last.outcome = "failed";
    const { signal } = last.controller;
    this.inFlight.add(last);
    try {
      const request = await tasks.replies.fail(delivery, signal, error);
      signal.throwIfAborted();
      if (deadLetters) {
        await callAs({ messages: [last] }, () => deadLetters.take(last.message, delivery, error, signal));
        this.tellFailed(delivery, error, "dead-lettered");
        this.onAck(one, "deadLettered");
      } else if (request) {
        // Set aside, the requests of one caller would fill the window, and stop the service for all.
        delivery.source.handled(delivery);
        if (request === "unanswered") {
          const problem = `request ${publicId(delivery)} failed, and its requester could not be notified (${errorText(error)})`;
          events.warn("REQUEST_DROPPED", `${problem}; it was acknowledged: set "deadLetter" to keep such requests`);
        }
      }
    } catch (reason) {
      if (!signal.aborted) {
        const words = `message ${publicId(delivery)} could not be handled, and could not be given to "deadLetter" either`;
        events.warn("DEAD_LETTER_FAILED", `${words}: ${errorText(reason)}`);
      }
    }
    this.inFlight.delete(last);
    this.#look();
    return delivery.isHandled ? "settled" : signal.aborted ? "aborted" : "open";
  }

  onAck({ delivery, message }: InFlightMessage<T>, as: "handled" | "deadLettered" = "handled"): void {
    if (!delivery.isHandled) {
      this.counts[as]++;
      // By this object, `Telemetry` knows which message is acknowledged.
      delivery.message.attributes = message.attributes;
      delivery.source.handled(delivery);
    }
  }

  onThrough(one: InFlightMessage<T>): void {
    this.inFlight.delete(one);
    if (one.outcome === "left") {
      this.queue.putBack(one.delivery);
    } else if (typeof one.outcome === "object") {
      void this.#refused(one, one.outcome);
    }
    if (this.#whenIdle) {
      // Not at once: `run` may give it to the dead letters, which is also waited for.
      queueMicrotask(() => this.#look());
    }
  }

  /** Ends the reader. `isAsked`: by the program, so that it ends the next one if there is none. */
  stop(isAsked = true): void {
    this.#stop = isAsked || this.#stop !== "spent" ? "pending" : "spent";
    this.#stopping.end();
    this.reader?.end();
    this.#look();
  }

  /** Ends the reader when `last` has resolved and the queue is empty. */
  drain(last: Promise<unknown>): void {
    this.#stop = "draining";
    void last.then(() => {
      if (this.#stop === "draining") {
        this.#stop = "drained";
      }
      this.queue.wake();
    });
  }

  isStopped(): boolean {
    return this.#stopping.isOver;
  }

  abort(which: (delivery: Delivery) => boolean = () => true): void {
    for (const one of [...this.inFlight]) {
      if (which(one.delivery)) {
        one.controller.abort();
      }
    }
  }

  /** Unless the reader has ended by then. */
  abortAfter(ms: number): void {
    const abort = () => {
      this.stop();
      this.abort();
    };
    this.reader?.cleanups.push(expireAfter(ms, abort));
  }

  /** Resolves when the program is through with its messages, and a reader that drains the queue has ended. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle = [...(this.#whenIdle ?? []), resolve];
      this.#look();
    });
  }

  /** `idle` does not wait for these: their handlers wait for the end of the subscription. */
  exempt(messages: readonly object[]): void {
    this.#exempt = [...(this.#exempt ?? []), ...messages];
    this.#look();
  }

  #look(): void {
    const isDraining = this.reader && !this.isStopped() && this.inFlight.size === 0;
    if (!isDraining && [...this.inFlight].every((one) => this.#exempt?.includes(one))) {
      for (const resolve of this.#whenIdle?.splice(0) ?? []) {
        resolve();
      }
    }
  }

  /** The program has called `nack()` in a loop, or after its handler. */
  async #refused(one: InFlightMessage<T>, { delayMs, reason = "nack() was called" }: NackOptions): Promise<void> {
    const { delivery } = one;
    this.tellFailed(delivery, new Error(reason));
    this.#refusals ??= new WeakMap();
    const count = (this.#refusals.get(delivery) ?? 0) + 1;
    this.#refusals.set(delivery, count);
    // Nothing is awaited without need: the next message must not overtake one without a delay.
    const isLastTry = this.host.deadLetters && count > defaultRetries && !delivery.isLost;
    if (isLastTry && (await this.giveUp(one, new Error(reason))) === "settled") {
      return;
    }
    if (delayMs !== 0) {
      await this.#stopping.during((signal) => sleep(delayMs ?? retryDelayMs(delivery.attempts), signal));
    }
    this.queue.putBack(delivery);
  }
}
