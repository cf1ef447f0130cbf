import type { Target } from "../../cluster/connections/connection-pool.ts";
import { now } from "../../lib/time.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { Canceled, DeadlineExceeded, Unavailable } from "../../wire/code.ts";

/** A shorter wait for a response is ordinary latency. */
const slowResponseMs = 1_000;
/** The statuses with which a proxy or a server's timeout ends a call that the broker has not handled. */
const noResponseStatuses: readonly (number | undefined)[] = [Canceled, DeadlineExceeded, Unavailable];

/** Whether a call failed because the broker did not respond. */
export function isNoResponseFailure(reason: unknown): reason is CallFailure {
  return (
    reason instanceof CallFailure &&
    (reason.kind === "status" ? noResponseStatuses.includes(reason.status) : reason.kind !== "aborted")
  );
}

/**
 * Tracks how long a client's consumers have waited for a broker. They share the record, because health checks are
 * rate-limited, and because one consumer's response may be queued behind the messages of another.
 */
export class BrokerLiveness {
  #pending = 0;
  #since = 0;
  #failure: CallFailure | undefined;

  /** Returns the current silence. It has no `failure` while the response may merely be slow. */
  current(): { since: number; failure: CallFailure | undefined } | undefined {
    const isUnresponsive = this.#failure !== undefined || (this.#pending > 0 && now() - this.#since >= slowResponseMs);
    return isUnresponsive ? { since: this.#since, failure: this.#failure } : undefined;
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
      if (isNoResponseFailure(reason)) {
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

const livenessByClient = new WeakMap<object, WeakMap<Target, BrokerLiveness>>();

export function livenessOf(client: object, target: Target): BrokerLiveness {
  const byTarget = livenessByClient.get(client) ?? new WeakMap();
  const liveness = byTarget.get(target) ?? new BrokerLiveness();
  livenessByClient.set(client, byTarget.set(target, liveness));
  return liveness;
}
