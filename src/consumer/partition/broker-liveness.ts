import type { Target } from "../../cluster/connections/connection-pool.ts";
import { now } from "../../lib/time.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { Canceled, DeadlineExceeded, Unavailable } from "../../wire/code.ts";

/** A shorter wait for a response is ordinary latency. */
const lateMs = 1_000;
/** The statuses with which a proxy or a server's timeout ends a call that the broker has not handled. */
const unhandled: readonly (number | undefined)[] = [Canceled, DeadlineExceeded, Unavailable];

/** Whether a call failed because the broker did not respond. */
export function isUnanswered(reason: unknown): reason is CallFailure {
  return (
    reason instanceof CallFailure &&
    (reason.kind === "status" ? unhandled.includes(reason.status) : reason.kind !== "aborted")
  );
}

/**
 * Tracks how long a client's consumers have waited for a broker. They share the record, because health checks are
 * rate-limited, and because one consumer's response may be queued behind the messages of another.
 */
export class BrokerSilence {
  #pending = 0;
  #since = 0;
  #failure: CallFailure | undefined;

  /** Returns the current silence. It has no `failure` while the response may merely be slow. */
  current(): { since: number; failure: CallFailure | undefined } | undefined {
    const isSilent = this.#failure !== undefined || (this.#pending > 0 && now() - this.#since >= lateMs);
    return isSilent ? { since: this.#since, failure: this.#failure } : undefined;
  }

  /** Records the result of a call to the broker. */
  async track<T>(call: Promise<T>): Promise<T> {
    if (this.#pending++ === 0 && !this.#failure) {
      this.#since = now();
    }
    try {
      const response = await call;
      this.onResponse();
      return response;
    } catch (reason) {
      if (isUnanswered(reason)) {
        this.#failure = reason;
      } else if (reason instanceof CallFailure && reason.kind === "status") {
        this.onResponse();
      }
      throw reason;
    } finally {
      this.#pending--;
    }
  }

  /** Called for every response and every message. */
  onResponse(): void {
    this.#failure = undefined;
    if (this.#pending > 0) {
      this.#since = now();
    }
  }
}

const silences = new WeakMap<object, WeakMap<Target, BrokerSilence>>();

export function silenceOf(client: object, target: Target): BrokerSilence {
  const byTarget = silences.get(client) ?? new WeakMap();
  const silence = byTarget.get(target) ?? new BrokerSilence();
  silences.set(client, byTarget.set(target, silence));
  return silence;
}
