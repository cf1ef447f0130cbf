import { targetKey } from "../../../cluster/connections/connection-pool.ts";
import type { Owner } from "../../../cluster/routing/ownership.ts";
import { DanubeError } from "../../../errors.ts";
import { withDetails } from "../../../lib/error-details.ts";
import { shellCommand } from "../../../lib/shell-command.ts";
import { sleep } from "../../../lib/timers.ts";
import { isTimeout } from "../../../protocol/blocked-dispatcher.ts";
import { mayBeBlocked } from "../../../protocol/subscription-probe.ts";
import type { SessionView, Suspicion } from "../interfaces.ts";
import type { Workaround } from "./workaround.ts";

/**
 * The shortest interval between checks. It is randomized, because concurrent checks of replicas are inconclusive.
 * admin/blocked-topics.ts recognizes a blocked subscription by these checks, so it must watch for longer.
 */
const pollMs = 750;

/**
 * On Danube 0.17 and earlier, a subscription that waits for a message executes no commands. Once 32 commands are
 * queued, Subscribe hangs, and leaves a consumer that prevents the subscription's deletion. On an idle topic, the next
 * publish ends the wait. If the cursor is past the end of the log, nothing does.
 *
 * After a timeout, the session therefore checks the subscription. While it is blocked, the session reports a stall and
 * sends no Subscribe.
 */
export class NewSubscriptionWaitsForPublish implements Workaround {
  suspicion: Suspicion | undefined;
  readonly isBlocking = true;
  #hasTimedOut = false;
  /** The broker that has been sent a Subscribe since the last stream opened. */
  #subscribedTo: string | undefined;

  onRetry(_: SessionView, { cause }: DanubeError): void {
    this.#hasTimedOut ||= isTimeout(cause);
    this.suspicion = undefined;
  }

  onOpen(): void {
    this.#subscribedTo = undefined;
    this.#hasTimedOut = false;
  }

  async beforeSubscribe(
    session: SessionView,
    owner: Owner,
    signal: AbortSignal,
    isUnresponsive: boolean,
  ): Promise<void> {
    const isSuspect = this.suspicion !== undefined || isUnresponsive || this.#hasTimedOut;
    // This session's own Subscribe may have caused the block, which only its next stream ends.
    const mayUnblock = session.stream !== undefined && this.#subscribedTo === targetKey(owner.target);
    while (isSuspect && !mayUnblock && !(await this.#isResponsive(session, owner, signal))) {
      await sleep(pollMs * (1 + Math.random()), signal);
    }
    if (this.suspicion) {
      this.suspicion = undefined;
      // The subscription may have been deleted in the meantime.
      await session.options.beforeSubscribe?.(owner, signal);
    }
    this.#subscribedTo = targetKey(owner.target);
  }

  async #isResponsive(session: SessionView, owner: Owner, signal: AbortSignal): Promise<boolean> {
    const state = await session.driver.probe(owner, signal, owner.isAuthoritative);
    if (state === "blocked") {
      this.suspicion = blockedSuspicion(session.options);
      session.options.listener.onEvent?.({ type: "blocked" });
      if (session.isOpening) {
        const error = new DanubeError("UNAVAILABLE", this.suspicion.message, { retryable: false });
        throw withDetails(error, { isBlocked: true });
      }
    }
    return !mayBeBlocked(state);
  }
}

function blockedSuspicion({ topicName, subscription }: SessionView["options"]): Suspicion {
  const problem = `subscription ${subscription} on ${topicName} is blocked on the broker, so this consumer cannot connect`;
  const idleHint = "on an idle topic, the next publish unblocks it";
  const command = shellCommand("danube-js subscriptions unsubscribe", [topicName, subscription]);
  const fix = `if publishing is stalled too, close its other consumers and run \`${command}\`, which deletes its backlog`;
  const fallback =
    'if the broker refuses, restart it (see "Unblock a partition" in docs/recovery.md); do not unload the topic, which can leave this and other topics without an owner';
  return { code: "SUBSCRIPTION_SUSPECT", message: `${problem}; ${idleHint}; ${fix}; ${fallback}` };
}
