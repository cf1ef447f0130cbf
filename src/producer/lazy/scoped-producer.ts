import { DanubeError, isDanubeError } from "../../errors.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { countdown, expireAfter } from "../../lib/timeout.ts";
import type { CapturedPayload } from "../capture-payload.ts";
import { resolveAttributes } from "../forwarded-attributes.ts";
import type { InternalProducer } from "../internal.ts";
import type { MessageId } from "../message.ts";
import { type CloseOptions, checkSendOptions, type ResolvedProducerOptions, type SendOptions } from "../options.ts";
import { tooLargeError } from "../pipeline/partition-sender.ts";
import { sendAbortedError } from "../pipeline/queue-entry.ts";
import { createQueueLimit, queueFullError } from "../pipeline/queue-limit.ts";
import { withTaskAttributes } from "../task-attributes.ts";
import type { Producer, ProducerStatus } from "../types.ts";
import type { ClientScope, PendingProducer } from "./client-scope.ts";
import { type CreationAttempt, startCreation } from "./creation.ts";

/** A lazy producer within one scope. It buffers messages until its producer exists, and then only delegates. */
export type ScopedProducer<T> = Pick<Producer<T>, "send" | "ready" | "flush" | "close">;

export interface ScopedProducerOptions<T> {
  readonly options: ResolvedProducerOptions;
  readonly maxMessageBytes: number;
  create(signal: AbortSignal): Promise<InternalProducer<T>>;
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
  let producer: InternalProducer<T> | undefined;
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
    return producer && buffered.size === 0 ? producer.send({ payload }, sendOptions) : buffer(payload, sendOptions);
  }

  function buffer(payload: T, userOptions: SendOptions = {}): Promise<MessageId> {
    const sendOptions = captureOptions(userOptions, options.defaultTtlMs);
    const captured = capture(payload);
    const { signal, timeoutMs = sendTimeoutMs } = sendOptions;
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
    const created = producer ? Promise.resolve(producer) : ensureCreation().wait({ timeoutMs, signal });

    // The callbacks run in the caller's async context, so that its trace continues.
    return new Promise((resolve, reject) => {
      function forward(target: InternalProducer<T>): void {
        target.send({ ...captured, waitedMs: Math.round(now() - queuedAt) }, sendOptions).then(resolve, reject);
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

/** Unlike a closure or `Promise.all`, a chain of these retains neither payloads nor results. */
async function waitForBoth(first: Promise<void>, second: Promise<void>): Promise<void> {
  await first;
  await second;
}

/** Validates the options of `send`, and fixes their values: the caller may reuse the objects, and a TTL starts now. */
function captureOptions(options: SendOptions, defaultTtlMs: number | undefined): SendOptions {
  checkSendOptions(options);
  const { key, deduplicationId, timeoutMs, signal } = options;
  const attributes = withTaskAttributes(resolveAttributes(options), options, defaultTtlMs);
  return {
    key,
    deduplicationId,
    timeoutMs,
    signal,
    attributes: attributes && { ...attributes },
    controlAttributes: "keep",
  };
}
