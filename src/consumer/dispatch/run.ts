import { DanubeError, isDanubeError } from "../../errors.ts";
import { checkFunction, checkInteger, checkOneOf } from "../../lib/check.ts";
import { createInFlightWindow, type InFlightItem } from "../../lib/in-flight.ts";
import { sleep } from "../../lib/timers.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { type Delivery, publicId } from "../delivery.ts";
import type { Handler, RunOptions, RunResult } from "../subscription.ts";
import { callHandler } from "./call-handler.ts";
import { type Dispatcher, defaultRetries, retryDelayMs } from "./dispatcher.ts";
import { checkReadOptions, type ReaderInfo } from "./reader.ts";

/** Limits how many messages may wait for a handler while `run` reads ahead to find messages with other keys. */
const maxWaiting = 1_000;

/** A message that was taken from the queue to be passed to a handler. */
type Task = InFlightItem & { readonly delivery: Delivery };

/**
 * Called after each message is taken from the queue, with the number of running handlers and the messages that are
 * waiting for a handler.
 */
export type OnTaken = (running: number, waiting: ReadonlySet<Task>) => void;

/** See `Subscription.run`. */
export async function run<T>(
  dispatcher: Dispatcher<T>,
  handler: Handler<T>,
  options: RunOptions = {},
  onTaken?: OnTaken,
): Promise<RunResult> {
  checkFunction("handler", handler);
  checkReadOptions("run", options, ["concurrency", "order", "retries", "handlerTimeoutMs"]);
  const { concurrency = 1, order = "key", limit = Number.POSITIVE_INFINITY, retries = defaultRetries } = options;
  checkInteger("concurrency", concurrency, 1);
  checkOneOf("order", order, ["key", "partition", "none"]);
  checkInteger("retries", typeof retries === "function" ? 0 : retries, 0);
  const { handlerTimeoutMs } = options;
  if (handlerTimeoutMs !== undefined) {
    checkInteger("handlerTimeoutMs", handlerTimeoutMs, 1);
  }
  const { events, deadLetters } = dispatcher.config;
  const over = new AbortController();
  const waiting = new Set<Task>();
  let parked: Delivery[] = [];
  // A parked message is acknowledged once a duplicate has superseded it.
  const stillParked = () => parked.filter(({ isHandled }) => !isHandled);
  let taken = 0;
  let running = 0;
  let handled = 0;
  let failed = 0;
  let failure: unknown;
  let whenDone: (() => void) | undefined;
  const oneDone = () => new Promise<void>((resolve) => (whenDone = resolve));

  const window = createInFlightWindow<Task>({
    order: order === "none" ? "none" : "key",
    maxInFlight: concurrency,
    keyOf: ({ delivery }) => `${delivery.source.partition} ${(order === "key" && delivery.message.routingKey) || ""}`,
    start(task) {
      waiting.delete(task);
      running++;
      void handle(task.delivery).finally(() => {
        running--;
        window.done(task);
        whenDone?.();
      });
    },
  });

  /** Calls the handler until it succeeds, retries are exhausted, the run ends, or another consumer takes over. */
  async function handle(delivery: Delivery): Promise<void> {
    if (dispatcher.skipIfExpired(delivery)) {
      return void taken--;
    }
    for (let attempt = 1; !delivery.isLost && !reader.reason; attempt++) {
      const one = dispatcher.startAttempt(delivery);
      const thrown = await callHandler(dispatcher, handler, one, handlerTimeoutMs);
      try {
        const nack = typeof one.outcome === "object" ? one.outcome : undefined;
        if (one.outcome === "ack" || !(nack || thrown)) {
          handled++;
          return dispatcher.finish(one);
        }
        const error = thrown ? thrown.error : new Error(nack?.reason ?? "the handler called nack()");
        one.finish("failed");
        dispatcher.tellFailed(delivery, error);
        if (delivery.isLost || (reader.reason && one.controller.signal.aborted)) {
          // The attempt was interrupted, so do not retry or dead-letter the message.
          break;
        }
        // Do not retry if the reply topic is unreachable: a retry would repeat the work and fail to reply again.
        const delayMs = !one.tasks.replies.isUnreachable(delivery) && delayOf(retries, error, attempt);
        if (delayMs === false) {
          const outcome = await dispatcher.giveUp(one, error);
          if (outcome === "aborted") {
            break;
          }
          failed++;
          return outcome === "settled" ? undefined : park(delivery, error);
        }
        await sleep(nack?.delayMs ?? delayMs, over.signal);
      } finally {
        // A timed-out handler keeps its slot and key, so that it does not overlap its retry or the next message.
        if (thrown?.stopped) {
          await thrown.stopped;
        }
      }
    }
    dispatcher.requeue(delivery);
  }

  /**
   * Parks a message so that other messages can be processed. The parked message stays unacknowledged and is redelivered
   * after a restart.
   */
  function park(delivery: Delivery, cause: unknown): void {
    const { source, attempts } = delivery;
    dispatcher.park(delivery);
    parked = [...stillParked(), delivery];
    const remedy = deadLetters ? "" : '; set "deadLetter" in subscribe() to send failed messages to another topic';
    const words = `message ${publicId(delivery)} failed after ${attempts} attempt(s) and is parked until the next run`;
    events.warn("MESSAGE_SET_ASIDE", `${words}: ${errorText(cause)}${remedy}`);
    const count = parked.filter((one) => one.source === source).length;
    if (count >= source.window() / 2) {
      const message = `${count} messages from ${source.topic} failed and are parked, filling at least half of the delivery window`;
      failure ??= new DanubeError("HANDLER_FAILED", `${message}: ${errorText(cause)}`, { cause });
      reader.end();
    }
  }

  const info: ReaderInfo = {
    concurrency,
    hasHandlerTimeout: handlerTimeoutMs !== undefined,
    waitingForKey: () =>
      order === "key" && running < concurrency ? Array.from(waiting, ({ delivery }) => delivery) : [],
    parked: stillParked,
  };
  const reader = dispatcher.startReader(options, info, () => {
    over.abort();
    // Requeue the messages whose handler has not started, so that the next reader receives them.
    for (const task of waiting) {
      if (window.remove(task) && waiting.delete(task)) {
        dispatcher.requeue(task.delivery);
      }
    }
  });
  try {
    while ((taken < limit || running > 0) && !reader.reason) {
      const delivery = taken < limit && waiting.size < maxWaiting ? await dispatcher.take() : undefined;
      if (delivery && reader.reason) {
        dispatcher.requeue(delivery);
      } else if (delivery) {
        const task: Task = { delivery };
        taken++;
        waiting.add(task);
        window.add(task);
        onTaken?.(running, waiting);
      } else if (running > 0) {
        // While a key-shared subscription is draining, more messages may arrive until its handlers have finished.
        await oneDone();
      } else {
        reader.end();
      }
    }
  } catch (error) {
    failure = error;
  }
  while (running > 0) {
    await oneDone();
  }
  for (const delivery of stillParked()) {
    dispatcher.unpark(delivery);
  }
  dispatcher.endReader(failure);
  if (failure) {
    throw failure;
  }
  return { handled, failed, reason: reader.reason ?? "limit" };
}

function delayOf(retries: NonNullable<RunOptions["retries"]>, error: unknown, attempt: number): number | false {
  // Retrying cannot fix a payload that the schema cannot decode.
  if (isDanubeError(error) && error.code === "SCHEMA_REJECTED") {
    return false;
  }
  if (typeof retries === "number") {
    return attempt <= retries && retryDelayMs(attempt);
  }
  try {
    const delayMs = syncResult(retries(error, attempt));
    return typeof delayMs === "number" && delayMs >= 0 && delayMs;
  } catch {
    return false;
  }
}
