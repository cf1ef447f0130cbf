import { DanubeError, isDanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { briefFailureText, causeCodes, failureText } from "../../lib/failure-text.ts";
import { now } from "../../lib/time.ts";
import { errorLabel } from "../../lib/user-callbacks.ts";
import type { DeadLetterPublisher } from "../dead-letters/publisher.ts";
import { type Delivery, publicId } from "../delivery.ts";
import { maxCrashes } from "../jobs/crash-guard.ts";
import type { TaskServices } from "../jobs/services.ts";
import type { NackOptions } from "../message.ts";
import { runAsCaller } from "./caller-context.ts";
import { checkResult } from "./check-result.ts";
import { type InFlightListener, InFlightMessage, type RetryingRun } from "./in-flight-message.ts";
import { backoffMs, defaultRetries, retryDelayMs } from "./retry-delay.ts";

const deadLetterRetryMs = 10_000;
/** A `deadLetter` function that always throws would otherwise stall its worker behind healthy probes. */
const maxDeadLetterFailures = 4;

/** The dispatcher, as the handling of failures needs it. */
export interface FailureHost<T> extends InFlightListener<T> {
  readonly config: {
    readonly events: EventLog;
    readonly tasks: TaskServices;
    readonly deadLetters: DeadLetterPublisher<T>;
  };
  readonly isClosed: boolean;
  onAck(attempt: InFlightMessage<T>, counter?: "deadLettered"): void;
  drop(delivery: Delivery, warning: string): void;
  requeue(delivery: Delivery): void;
  /** Counts an attempt as in flight during `work`, so that a shutdown waits for it, and can abort it. */
  keepInFlight<R>(attempt: InFlightMessage<T>, work: () => Promise<R>): Promise<R>;
  /** Resolves after `ms`, or when the dispatcher stops. */
  delayRetry(ms: number): Promise<void>;
}

/** When a message last failed, and the name and codes of that failure. */
export interface LatestFailure {
  readonly at: number;
  readonly label: string;
}

/**
 * The result of one attempt to be rid of a message:
 *
 * - `"settled"`: it was dead-lettered or dropped.
 * - `"interrupted"`: `stop()`, `close()` or a takeover came first.
 * - `"unwritten"`: its dead letter has failed.
 * - `"outage"`: the same, but only because a broker is unavailable.
 * - `"no destination"`: it must stay unacknowledged.
 */
type Disposal = "settled" | "interrupted" | "unwritten" | "outage" | "no destination";

/** Decides what follows a failed attempt: a retry, a dead letter, or the end of `run`. */
export class Failures<T> {
  readonly latest: WeakMap<Delivery, LatestFailure> = new WeakMap();
  /** Number of times that `run` has left a message unacknowledged. */
  setAsideCount = 0;
  readonly #host: FailureHost<T>;
  readonly #nackCounts = new WeakMap<Delivery, number>();
  readonly #deadLetterFailures = new WeakMap<Delivery, { count: number; at: number }>();

  constructor(host: FailureHost<T>) {
    this.#host = host;
  }

  report(delivery: Delivery, cause: unknown, type: "handler-failed" | "dead-lettered" = "handler-failed"): void {
    this.latest.set(delivery, { at: now(), label: errorLabel(cause) + causeCodes(cause) });
    const id = publicId(delivery);
    const error = new DanubeError("HANDLER_FAILED", `message ${id}: ${failureText(cause)}`, { cause });
    const kind = type === "dead-lettered" ? { type } : { type, attempt: delivery.attempts };
    this.#host.config.events.emit({ ...kind, topic: delivery.source.topic, id, error });
  }

  /**
   * Follows up the `count`th failure of a message in `run`. Resolves with `"retry"` after the delay, and with
   * `"requeue"` if the message is left for the next reader.
   *
   * @param requestedDelayMs The delay that the application has passed to `nack`.
   */
  async resolve(
    attempt: InFlightMessage<T>,
    error: unknown,
    count: number,
    requestedDelayMs: number | undefined,
    run: RetryingRun,
  ): Promise<"retry" | "settled" | "requeue"> {
    // If the reply topic is unreachable, a retry would repeat the work and fail to reply again.
    const isFutile = attempt.tasks.replies.isUnreachable(attempt.delivery);
    const delayMs = !isFutile && retryDelayMs(run.retries ?? defaultRetries, error, count);
    if (delayMs === false) {
      return this.#giveUp(attempt, error, run);
    }
    return (await run.wait(requestedDelayMs ?? delayMs)) ? "retry" : "requeue";
  }

  /** Dead-letters a message that has ended too many processes, without starting it. Never rejects. */
  async resolveFatal(delivery: Delivery, run?: RetryingRun): Promise<"settled" | "requeue"> {
    delivery.attempts = Math.max(delivery.attempts, maxCrashes);
    const attempt = new InFlightMessage(delivery, this.#host, this.#host.config.tasks);
    const problem = `the process ended ${maxCrashes} times while handling this message: it crashed or was killed, possibly for a cause that lies elsewhere`;
    const error = new DanubeError("HANDLER_FAILED", problem);
    if (run) {
      return this.#giveUp(attempt, error, run);
    }
    if ((await this.#dispose(attempt, error)) === "settled") {
      return "settled";
    }
    await this.#host.delayRetry(deadLetterRetryMs);
    return "requeue";
  }

  /** Follows up a `nack()` that was called in a loop, or after the handler of a `run` has returned. Never rejects. */
  async resolveNack(
    attempt: InFlightMessage<T>,
    { delayMs, reason = "nack() was called" }: NackOptions,
  ): Promise<void> {
    const host = this.#host;
    const { delivery, run } = attempt;
    const { deadLetters } = host.config;
    // An application that postpones a message expects it back, unless it has set "deadLetter".
    const isCounted = delayMs === undefined || deadLetters.isExplicit;
    const error = new Error(reason);
    delivery.isPostponed = delayMs !== undefined;
    this.report(delivery, error);
    const count = (this.#nackCounts.get(delivery) ?? 0) + (isCounted ? 1 : 0);
    this.#nackCounts.set(delivery, count);
    const runDelayMs = isCounted && run?.retries !== undefined ? retryDelayMs(run.retries, error, count) : undefined;
    // Avoid unnecessary awaits: the next message must not overtake one that was nacked with no delay.
    const isExhausted =
      runDelayMs === undefined
        ? isCounted &&
          count > defaultRetries &&
          (deadLetters.isExplicit || ((await deadLetters.findDestination(delivery.source)) && !host.isClosed))
        : runDelayMs === false;
    if (isExhausted && !delivery.isLost) {
      const outcome = await (run ? this.#giveUp(attempt, error, run) : this.#dispose(attempt, error));
      if (outcome === "settled") {
        return;
      }
      if (run) {
        this.#nackCounts.delete(delivery);
        return host.requeue(delivery);
      }
    }
    const waitMs = delayMs ?? runDelayMs ?? backoffMs(delivery.attempts);
    if (waitMs) {
      await host.delayRetry(waitMs);
    }
    host.requeue(delivery);
  }

  /** Settles a message that has exhausted the retries of `run`, or else ends that run, so that no later one overtakes it. */
  async #giveUp(attempt: InFlightMessage<T>, error: unknown, run: RetryingRun): Promise<"settled" | "requeue"> {
    const { delivery } = attempt;
    const { deadLetters } = this.#host.config;
    for (;;) {
      const disposal = await this.#dispose(attempt, error);
      if (disposal === "settled" || disposal === "interrupted" || delivery.isLost) {
        return disposal === "settled" ? "settled" : "requeue";
      }
      if (disposal === "no destination" || (disposal === "unwritten" && this.#isLastFailure(delivery))) {
        this.#deadLetterFailures.delete(delivery);
        this.setAsideCount++;
        run.fail(setAsideError(delivery, error, disposal === "unwritten" ? deadLetters : undefined));
        return "requeue";
      }
      if (!(await run.wait(deadLetterRetryMs))) {
        return "requeue";
      }
      deadLetters.forgetRejections();
    }
  }

  /** Counts a failed dead letter. Both the count and the interval outlast a run, which can be much shorter. */
  #isLastFailure(delivery: Delivery): boolean {
    const latest = this.#deadLetterFailures.get(delivery);
    // A timer can fire slightly early.
    if (latest && now() - latest.at < 0.9 * deadLetterRetryMs) {
      return false;
    }
    const count = (latest?.count ?? 0) + 1;
    this.#deadLetterFailures.set(delivery, { count, at: now() });
    return count === maxDeadLetterFailures;
  }

  /** Reports the error to the message's requester, and dead-letters the message, or drops it where that is allowed. */
  #dispose(attempt: InFlightMessage<T>, error: unknown): Promise<Disposal> {
    const host = this.#host;
    const { deadLetters, events, tasks } = host.config;
    const { delivery } = attempt;
    const { source } = delivery;
    // A new attempt has a fresh signal, whereas `handlerTimeoutMs` may have aborted that of the failed one.
    const finalAttempt = new InFlightMessage(delivery, host, tasks);
    finalAttempt.outcome = "failed";
    const { signal } = finalAttempt.controller;

    return host.keepInFlight(finalAttempt, async () => {
      // An error's message may quote credentials, and every requester of the reply topic can read the reply.
      const replyOutcome = await tasks.replies.fail(
        delivery,
        signal,
        attempt.nackReason || errorLabel(error) || "Error",
      );
      const isBrokerDown = await this.#deadLetter(attempt, finalAttempt, error).then(
        () => false,
        (reason) => {
          this.#warnOfDeadLetter(finalAttempt, reason);
          // A function may rethrow the handler's error, such as its timeout.
          return isDanubeError(reason) && reason.retryable && reason !== error;
        },
      );
      if (!delivery.isHandled && !replyOutcome && !deadLetters.hasDestination(source)) {
        await source.resolveDispatch(signal);
      }
      if (delivery.isHandled || signal.aborted) {
        return delivery.isHandled ? "settled" : "interrupted";
      }
      if (replyOutcome && !deadLetters.hasDestination(source)) {
        // One requester's failures must not stop the service for the others.
        source.markHandled(delivery);
        if (replyOutcome === "not-notified") {
          const problem = `request ${publicId(delivery)} failed (${briefFailureText(error)}) and was dropped without notifying the requester`;
          events.warn("REQUEST_DROPPED", `${problem}; set "deadLetter" to keep failed requests`);
        }
        return "settled";
      }
      if (deadLetters.hasDestination(source) || deadLetters.isInDoubt(source)) {
        return isBrokerDown || source.expectsAck(delivery) === undefined ? "outage" : "unwritten";
      }
      if (source.dispatch !== "non-reliable") {
        return "no destination";
      }
      const problem = `message ${publicId(delivery)} of non-reliable topic ${source.topic} failed after ${delivery.attempts} attempt(s) and was dropped`;
      host.drop(delivery, `${problem}: ${briefFailureText(error)}; set "deadLetter" to keep failed messages`);
      return "settled";
    });
  }

  /** Does nothing if the message has no destination. */
  async #deadLetter(attempt: InFlightMessage<T>, finalAttempt: InFlightMessage<T>, error: unknown): Promise<void> {
    const { deadLetters } = this.#host.config;
    const { delivery, message, controller } = finalAttempt;
    const { signal } = controller;
    signal.throwIfAborted();
    if (deadLetters.isExplicit || (await unlessAborted(deadLetters.findDestination(delivery.source), signal))) {
      const publish = () => deadLetters.publish(message, delivery, error, signal);
      checkResult(await runAsCaller({ messages: [finalAttempt] }, publish), "the function");
      this.report(delivery, error, "dead-lettered");
      this.#host.onAck(attempt, "deadLettered");
    }
  }

  #warnOfDeadLetter({ delivery, controller }: InFlightMessage<T>, reason: unknown): void {
    const { deadLetters, events } = this.#host.config;
    if (!controller.signal.aborted) {
      const destination = deadLetters.isExplicit ? '"deadLetter"' : "the dead-letter topic of its failure policy";
      const problem = `cannot pass failed message ${publicId(delivery)} to ${destination}`;
      events.warn("DEAD_LETTER_FAILED", `${problem}: ${briefFailureText(reason)}`);
    }
  }
}

/** @param failed The destination, if its failures have ended the run. */
function setAsideError(delivery: Delivery, cause: unknown, failed: { isExplicit: boolean } | undefined): DanubeError {
  const problem = `message ${publicId(delivery)} of ${delivery.source.topic} failed after ${delivery.attempts} attempt(s), and stays unacknowledged`;
  const option = 'to continue after such a message, set "deadLetter" in subscribe()';
  const obstacle = failed?.isExplicit
    ? 'fix "deadLetter"'
    : `the failure policy could not be read, or its topic could not be written; ${option}`;
  const fix = failed ? `it could not be dead-lettered in ${maxDeadLetterFailures} attempts; ${obstacle}` : option;
  return new DanubeError("HANDLER_FAILED", `${problem}: ${briefFailureText(cause)}; ${fix}`, { cause });
}
