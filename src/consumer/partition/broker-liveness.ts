import type { LastResponse } from "../../cluster/connections/last-response.ts";
import { isBrokerLost } from "../../cluster/errors/disruption.ts";
import { now } from "../../lib/time.ts";
import type { CallFailure } from "../../transport/call-failure.ts";

/** A shorter wait for a response is ordinary latency. */
const slowResponseMs = 1_000;

/**
 * Tracks the calls for which a client's consumers are waiting. They share it, because health checks are rate-limited.
 * Any response ends a silence, because one consumer's response may be queued behind the messages of another.
 */
export class BrokerLiveness {
  readonly #lastResponse: LastResponse;
  #pending = 0;
  #waitingSince = 0;
  #failure: { reason: CallFailure; at: number } | undefined;

  constructor(lastResponse: LastResponse) {
    this.#lastResponse = lastResponse;
  }

  /** Returns the current silence. It has no `failure` while the response may merely be slow. */
  current(): { since: number; failure: CallFailure | undefined } | undefined {
    const since = Math.max(this.#waitingSince, this.#lastResponse.at);
    const failure = this.#failure && this.#failure.at >= since ? this.#failure.reason : undefined;
    return failure || (this.#pending > 0 && now() - since >= slowResponseMs) ? { since, failure } : undefined;
  }

  async track<T>(call: Promise<T>): Promise<T> {
    if (this.#pending === 0 && !this.current()) {
      this.#waitingSince = now();
    }
    this.#pending++;
    try {
      return await call;
    } catch (reason) {
      if (isBrokerLost(reason)) {
        this.#failure = { reason: reason as CallFailure, at: now() };
      }
      throw reason;
    } finally {
      this.#pending--;
    }
  }
}

const livenessByClient = new WeakMap<object, WeakMap<LastResponse, BrokerLiveness>>();

export function livenessOf(client: object, lastResponse: LastResponse): BrokerLiveness {
  const byBroker = livenessByClient.get(client) ?? new WeakMap();
  const liveness = byBroker.get(lastResponse) ?? new BrokerLiveness(lastResponse);
  livenessByClient.set(client, byBroker.set(lastResponse, liveness));
  return liveness;
}
