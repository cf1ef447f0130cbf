import { targetKey } from "../../../cluster/connection-pool.ts";
import type { Owner } from "../../../cluster/ownership.ts";
import { DanubeError } from "../../../errors.ts";
import { withDetails } from "../../../lib/error-details.ts";
import { sleep } from "../../../lib/sleep.ts";
import { isTimeout } from "../../../protocol/blocked-dispatcher.ts";
import { type ConsumerRef, isNotFound } from "../consumer-stream.ts";
import type { SessionView, Suspicion } from "../ports.ts";
import type { Rule } from "./rule.ts";

/** Interval between checks of a blocked subscription. */
const pollMs = 1_000;

/**
 * On Danube 0.17 and earlier, a subscription that waits for a message executes no commands. Once 32 commands are
 * queued, Subscribe hangs, locks the topic, and leaves a consumer that prevents the subscription's deletion. On an idle
 * topic, the next publish ends the wait. If the cursor is past the end of the log, nothing does.
 *
 * The session therefore sends no Subscribe to a blocked subscription. It reopens its stream by consumer ID if it has
 * one. Otherwise, it reports the stall and waits.
 */
export class NewSubscriptionWaitsForPublish implements Rule {
  suspicion: Suspicion | undefined;
  readonly isBlocking = true;
  #hasTimedOut = false;
  /** Whether the broker has rejected the ID of the session's previous consumer. */
  #isConsumerUnknown = false;

  onRetry(_: SessionView, { cause }: DanubeError): void {
    this.#hasTimedOut ||= isTimeout(cause);
    this.#isConsumerUnknown ||= isNotFound(cause);
    this.suspicion = undefined;
  }

  onOpen(): void {
    this.#hasTimedOut = false;
    this.#isConsumerUnknown = false;
  }

  async beforeSubscribe(session: SessionView, owner: Owner, signal: AbortSignal): Promise<ConsumerRef | undefined> {
    const { driver, options, stream } = session;
    const wasBlocked = this.suspicion !== undefined;
    const mayBeBlocked = wasBlocked || (await options.beforeSubscribe?.(owner, signal)) === "no-response";
    if (!(mayBeBlocked || this.#hasTimedOut)) {
      return undefined;
    }
    while (await driver.isBlocked(owner, signal)) {
      if (stream && !this.#isConsumerUnknown && targetKey(stream.owner.target) === targetKey(owner.target)) {
        return { owner, consumerId: stream.consumerId };
      }
      if (!this.suspicion) {
        this.#reportBlocked(session);
      }
      await sleep(pollMs, signal);
    }
    if (this.suspicion) {
      this.suspicion = undefined;
      await options.beforeSubscribe?.(owner, signal);
    }
    return undefined;
  }

  #reportBlocked({ options: { topicName, subscription, listener }, isOpening }: SessionView): void {
    const problem = `subscription ${subscription} on ${topicName} is blocked on the broker, so this consumer cannot connect yet`;
    const idle = "on an idle topic, the next publish unblocks it";
    const command = `danube subscriptions unsubscribe ${topicName} ${subscription}`;
    const fix = `if publishing is stalled too, close its other consumers and run "${command}", which deletes its backlog`;
    this.suspicion = { code: "SUBSCRIPTION_SUSPECT", message: `${problem}; ${idle}; ${fix}` };
    listener.onEvent?.({ type: "blocked" });
    if (isOpening) {
      throw withDetails(new DanubeError("UNAVAILABLE", problem, { retryable: false }), { isBlocked: true });
    }
  }
}
