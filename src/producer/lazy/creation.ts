import { tokenTimeoutError } from "../../cluster/auth/token-failure.ts";
import { DanubeError, isDanubeError, withOutcome } from "../../errors.ts";
import { onAbort } from "../../lib/abort.ts";
import { expireAfter } from "../../lib/timeout.ts";
import { cancelWithoutBroker } from "../../provisioning/unattended.ts";
import type { InternalProducer } from "../internal.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { sendAbortedError } from "../pipeline/queue-entry.ts";
import type { ProducerStatus } from "../types.ts";
import type { ClientScope } from "./client-scope.ts";

interface WaitLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** How a wait ends. `error` is a function, so that each call gets its own error. */
type WaitResult<T> = { producer: InternalProducer<T> } | { error(): unknown };

/**
 * One attempt to create a producer, shared by the calls that need it. It continues when they stop waiting, for as long
 * as its brokers respond.
 */
export interface CreationAttempt<T> {
  /** Resolves with the producer. Rejects with the error for a message that was not sent. */
  wait(limits: WaitLimits): Promise<InternalProducer<T>>;
  /** Rejects the waiting calls and cancels the attempt. */
  abort(error: () => DanubeError): void;
  recovering(): ProducerStatus["recovering"];
  /** Resolves when the attempt has succeeded, or has released everything that it acquired. */
  readonly settled: Promise<void>;
}

export interface CreationOptions<T> {
  readonly options: ResolvedProducerOptions;
  readonly cluster: ClientScope["cluster"];
  create(signal: AbortSignal): Promise<InternalProducer<T>>;
  /** Called once, before any waiting call resumes. `producer` is set if the attempt succeeded. */
  onEnd(producer: InternalProducer<T> | undefined): void;
}

export function startCreation<T>({ options, cluster, create, onEnd }: CreationOptions<T>): CreationAttempt<T> {
  const { topic, schema, signal } = options;
  const startedAt = Date.now();
  const watch = cluster.retries.watch(topic, schema.subject);
  const controller = new AbortController();
  const stopListening = onAbort(signal, () => controller.abort(signal?.reason));
  /** The waiting calls, which resume in the order in which they were made. */
  const waiting = new Set<(result: WaitResult<T>) => void>();
  let hasEnded = false;
  let stopChecking: (() => void) | undefined;

  function end(producer?: InternalProducer<T>): void {
    if (!hasEnded) {
      hasEnded = true;
      stopListening?.();
      stopChecking?.();
      watch.stop();
      onEnd(producer);
    }
  }

  function abort(error: () => unknown): void {
    end();
    controller.abort();
    resumeAll({ error });
  }

  function wait({ timeoutMs, signal }: WaitLimits): Promise<InternalProducer<T>> {
    stopChecking?.();
    return new Promise((resolve, reject) => {
      waiting.add(resume);
      const cancelTimer = expireAfter(() => resume({ error: () => timeoutError(timeoutMs) }), timeoutMs);
      const removeListener = signal && onAbort(signal, () => resume({ error: () => sendAbortedError(signal) }));

      function resume(result: WaitResult<T>): void {
        if ("producer" in result) {
          resolve(result.producer);
        } else {
          reject(result.error());
        }
        cancelTimer();
        removeListener?.();
        waiting.delete(resume);
        checkIfAbandoned();
      }
    });
  }

  function resumeAll(result: WaitResult<T>): void {
    for (const resume of [...waiting]) {
      resume(result);
    }
  }

  function checkIfAbandoned(): void {
    if (waiting.size === 0 && !hasEnded) {
      stopChecking = cancelWithoutBroker(cluster.brokers, watch, () => {
        end();
        controller.abort();
      });
    }
  }

  async function onCreated(producer: InternalProducer<T>): Promise<void> {
    if (hasEnded) {
      await producer.close();
    } else {
      end(producer);
      resumeAll({ producer });
    }
  }

  function timeoutError(timeoutMs: number): DanubeError {
    const problem = `message to ${topic} was not sent within ${timeoutMs} ms, because its producer was not created yet`;
    const tokenFailure = cluster.tokenOutage()?.error;
    if (tokenFailure) {
      return tokenTimeoutError(problem, tokenFailure, "not-sent");
    }
    const cause = watch.latestFailure;
    const message = `${problem}: ${cause?.message ?? "no response from the broker"}`;
    return new DanubeError("TIMEOUT", message, { cause, outcome: "not-sent" });
  }

  const settled = create(controller.signal).then(onCreated, (error: unknown) =>
    abort(() => (isDanubeError(error) ? withOutcome(error, "not-sent") : error)),
  );

  return {
    settled,
    wait,
    abort,
    recovering() {
      const error = watch.latestFailure;
      return error ? [{ topic, since: startedAt, error }] : [];
    },
  };
}
