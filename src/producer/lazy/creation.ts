import { tokenTimeoutError } from "../../cluster/auth/token-failure.ts";
import { DanubeError, isDanubeError, withOutcome } from "../../errors.ts";
import { onAbort } from "../../lib/abort.ts";
import { watchRetries } from "../diagnostics/retry-watcher.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { cancelWithoutBroker } from "../setup/unattended-setup.ts";
import type { Producer, ProducerStatus } from "../types.ts";
import type { ClientScope } from "./client-scope.ts";
import { createWaitingCalls, type WaitLimits } from "./waiting-calls.ts";

/**
 * One attempt to create a producer, shared by the calls that need it. It continues when they stop waiting, for as long
 * as its brokers respond.
 */
export interface CreationAttempt<T> {
  /** Resolves with the producer. Rejects with the error for a message that was not sent. */
  wait(limits: WaitLimits): Promise<Producer<T>>;
  /** Rejects the waiting calls and cancels the attempt. */
  abort(error: () => DanubeError): void;
  recovering(): ProducerStatus["recovering"];
  /** Resolves when the attempt has succeeded, or has released everything that it acquired. */
  readonly settled: Promise<void>;
}

export interface CreationOptions<T> {
  readonly options: ResolvedProducerOptions;
  readonly cluster: ClientScope["cluster"];
  create(signal: AbortSignal): Promise<Producer<T>>;
  /** Called once, before any waiting call resumes. `producer` is set if the attempt succeeded. */
  onEnd(producer: Producer<T> | undefined): void;
}

export function startCreation<T>({ options, cluster, create, onEnd }: CreationOptions<T>): CreationAttempt<T> {
  const { topic, schema, signal } = options;
  const startedAt = Date.now();
  const latestFailure = watchRetries(cluster.events, topic, schema.subject);
  const controller = new AbortController();
  const stopListening = onAbort(signal, () => controller.abort(signal?.reason));
  const calls = createWaitingCalls<Producer<T>>({ timeoutError, onEmpty: onAbandoned });
  let hasEnded = false;
  let stopChecking: (() => void) | undefined;

  function end(producer?: Producer<T>): void {
    if (!hasEnded) {
      hasEnded = true;
      stopListening?.();
      stopChecking?.();
      onEnd(producer);
    }
  }

  function abort(error: () => unknown): void {
    end();
    controller.abort();
    calls.rejectAll(error);
  }

  function onAbandoned(): void {
    if (!hasEnded) {
      stopChecking = cancelWithoutBroker(cluster.brokers, latestFailure, () => {
        end();
        controller.abort();
      });
    }
  }

  async function onCreated(producer: Producer<T>): Promise<void> {
    if (hasEnded) {
      await producer.close();
    } else {
      end(producer);
      calls.resolveAll(producer);
    }
  }

  function timeoutError(timeoutMs: number): DanubeError {
    const problem = `message to ${topic} was not sent within ${timeoutMs} ms, because its producer was not created yet`;
    const tokenFailure = cluster.tokenOutage()?.error;
    if (tokenFailure) {
      return tokenTimeoutError(problem, tokenFailure, "not-sent");
    }
    const cause = latestFailure();
    const message = `${problem}: ${cause?.message ?? "no response from the broker"}`;
    return new DanubeError("TIMEOUT", message, { cause, outcome: "not-sent" });
  }

  const settled = create(controller.signal).then(onCreated, (error: unknown) =>
    abort(() => (isDanubeError(error) ? withOutcome(error, "not-sent") : error)),
  );

  return {
    settled,
    wait(limits) {
      stopChecking?.();
      return calls.wait(limits);
    },
    abort,
    recovering() {
      const error = latestFailure();
      return error ? [{ topic, since: startedAt, error }] : [];
    },
  };
}
