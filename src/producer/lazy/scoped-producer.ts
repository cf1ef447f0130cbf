import { DanubeError, isDanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { copyOptions } from "../../lib/copy-options.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { countdown, expireAfter } from "../../lib/timeout.ts";
import { attribute } from "../../wire/attributes.ts";
import { resolveAttributes } from "../diagnostics/forwarded-attributes.ts";
import type { MessageId } from "../message.ts";
import {
  type CloseOptions,
  checkSendOptions,
  type ResolvedProducerOptions,
  type SendOptions,
  sendOptionNames,
} from "../options.ts";
import { tooLargeError } from "../pipeline/partition-sender.ts";
import { sendAbortedError } from "../pipeline/queue-entry.ts";
import { createQueueLimit, queueFullError } from "../pipeline/queue-limit.ts";
import { withTaskAttributes } from "../task-attributes.ts";
import type { Producer, ProducerStatus } from "../types.ts";
import type { CapturedPayload } from "./capture-payload.ts";
import type { ClientScope, PendingProducer } from "./client-scope.ts";
import { type CreationAttempt, startCreation } from "./creation.ts";
import { withEncodedPayload } from "./encoded-payload.ts";

/** A lazy producer within one scope. It buffers messages until its producer exists, and then only delegates. */
export type ScopedProducer<T> = Pick<Producer<T>, "send" | "ready" | "flush" | "close">;

export interface ScopedProducerOptions<T> {
  readonly options: ResolvedProducerOptions;
  readonly maxMessageBytes: number;
  create(signal: AbortSignal): Promise<Producer<T>>;
  capture(payload: T): CapturedPayload<T>;
}

export function createScopedProducer<T>(
  { cluster, pending }: ClientScope,
  { options, maxMessageBytes, create, capture }: ScopedProducerOptions<T>,
): ScopedProducer<T> {
  const { topic, name, sendTimeoutMs, maxQueuedMessages: maxMessages, maxQueuedBytes: maxBytes } = options;
  const limit = createQueueLimit({ maxMessages, maxBytes, maxMessageBytes, wouldBeLate: () => false });
  /**
   * One promise per buffered message. It resolves when the producer has the message, or when the message has failed.
   */
  const buffered = new Set<Promise<void>>();
  const pendingProducer: PendingProducer = { status, close };
  let producer: Producer<T> | undefined;
  let creation: CreationAttempt<T> | undefined;
  let latestAttempt = Promise.resolve();
  /** Resolves when the messages buffered so far have left the buffer. Shared, because each send may have a `flush()`. */
  let allRemoved = Promise.resolve();
  let failed = 0;

  function ensureCreation(): CreationAttempt<T> {
    if (!creation) {
      // A canceled attempt may still hold exclusive access to the topic.
      const previous = latestAttempt;
      creation = startCreation({
        options,
        cluster,
        create: (signal) => previous.then(() => create(signal)),
        onEnd(created) {
          producer = created;
          creation = undefined;
        },
      });
      latestAttempt = creation.settled;
    }
    return creation;
  }

  function send(payload: T, sendOptions?: SendOptions): Promise<MessageId> {
    // Buffered messages reach a new producer a microtask later, and must not be overtaken until then.
    return producer && buffered.size === 0 ? producer.send(payload, sendOptions) : buffer(payload, sendOptions);
  }

  function buffer(payload: T, userOptions: SendOptions = {}): Promise<MessageId> {
    const sendOptions = captureOptions(userOptions);
    const captured = capture(payload);
    const { signal, timeoutMs = sendTimeoutMs, ttlMs } = sendOptions;
    if (signal?.aborted) {
      throw sendAbortedError(signal);
    }
    if (captured.size > maxMessageBytes) {
      throw tooLargeError(captured.size, maxMessageBytes);
    }
    if (!limit.tryAcquire(captured.size)) {
      throw queueFullError(topic, limit);
    }
    const queuedAt = now();
    const remainingMs = (ms: number) => Math.round(ms - (now() - queuedAt));
    const created = producer ? Promise.resolve(producer) : ensureCreation().wait({ timeoutMs, signal });

    // The callbacks run in the caller's async context, so that its trace continues.
    return new Promise((resolve, reject) => {
      function forward(target: Producer<T>): void {
        const expiry = ttlMs ? expiryOptions(sendOptions, remainingMs(ttlMs), cluster.events) : undefined;
        const restMs = Math.max(1, remainingMs(timeoutMs));
        const forwarded = { ...sendOptions, timeoutMs: restMs, ...expiry, ...withEncodedPayload(captured.bytes) };
        const onError = (error: unknown) => reject(withWholeTimeout(error, restMs, timeoutMs));
        target.send(captured.payload, forwarded).then(resolve, onError);
        remove();
      }

      function fail(error: unknown): void {
        failed++;
        cluster.events.tally.failed++;
        reject(error);
        remove();
      }

      function remove(): void {
        limit.release(captured.size);
        buffered.delete(removed);
        if (buffered.size === 0) {
          pending.delete(pendingProducer);
        }
      }

      const removed = created.then(forward, fail).catch(fail);
      buffered.add(removed);
      allRemoved = waitForBoth(allRemoved, removed);
      pending.add(pendingProducer);
    });
  }

  async function ready(): Promise<void> {
    if (!producer) {
      // If the creation fails, the next `send` tries again and reports the reason.
      await ensureCreation()
        .wait({ timeoutMs: sendTimeoutMs })
        // The timer of a reservation would outlive `close()`.
        .catch((error) => (isDanubeError(error) && error.code === "CLOSED" ? undefined : limit.ready()));
    }
    // A creation can fail without any I/O, for example in a closed client.
    return producer ? producer.ready() : nextTurn();
  }

  async function flush(): Promise<void> {
    await allRemoved;
    await producer?.flush();
  }

  async function close({ timeoutMs }: CloseOptions = {}): Promise<void> {
    const remainingMs = countdown(timeoutMs);
    const abort = () => creation?.abort(closedBeforeSendError);
    const cancelTimer = timeoutMs === undefined ? undefined : expireAfter(abort, timeoutMs);
    await Promise.all(buffered);
    cancelTimer?.();
    // Releases the callers of `ready()`.
    abort();
    limit.releaseWaiters();
    await producer?.close({ timeoutMs: remainingMs() });
  }

  function closedBeforeSendError(): DanubeError {
    const message = `the producer of ${topic} was closed before the message was sent`;
    return new DanubeError("CLOSED", message, { outcome: "not-sent" });
  }

  function status(): ProducerStatus {
    return {
      topic,
      name,
      queuedMessages: limit.messages(),
      queuedBytes: limit.bytes(),
      acknowledged: 0,
      failed,
      recovering: creation?.recovering() ?? [],
    };
  }

  return { send, ready, flush, close };
}

/** The producer knows only the rest of a buffered message's timeout, but its error should quote the caller's. */
function withWholeTimeout(error: unknown, restMs: number, timeoutMs: number): unknown {
  const quote = `acknowledged within ${restMs} ms`;
  if (!isDanubeError(error) || !error.message.includes(quote)) {
    return error;
  }
  return new DanubeError(error.code, error.message.replace(quote, `acknowledged within ${timeoutMs} ms`), error);
}

/** Returns the options that make a message expire in `ms`. A deadline in the past cannot be expressed as `ttlMs`. */
function expiryOptions(options: SendOptions, ms: number, events: EventLog): SendOptions {
  if (ms > 0) {
    return { ttlMs: ms };
  }
  const attributes = { ...resolveAttributes(options, events), [attribute.deadline]: String(Date.now() + ms) };
  return { ttlMs: undefined, attributes, controlAttributes: "keep" };
}

/** Unlike a closure or `Promise.all`, a chain of these retains neither payloads nor results. */
async function waitForBoth(first: Promise<void>, second: Promise<void>): Promise<void> {
  await first;
  await second;
}

/** Validates the options of `send`, and copies them, because the caller may reuse the objects. */
function captureOptions(options: SendOptions): SendOptions {
  checkSendOptions(options);
  withTaskAttributes(undefined, options);
  return {
    ...copyOptions(options, sendOptionNames),
    ...(options.attributes && { attributes: { ...options.attributes } }),
  };
}
