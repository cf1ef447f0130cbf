import type { Owner } from "../../../cluster/routing/ownership.ts";
import { DanubeError } from "../../../errors.ts";
import { withDetails } from "../../../lib/error-details.ts";
import { now } from "../../../lib/time.ts";
import { isLoaded } from "../../../protocol/subscription-probe.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import type { FailoverReporter } from "../failover-reporter.ts";
import type { SessionView, Suspicion } from "../interfaces.ts";
import type { Workaround } from "./workaround.ts";

/** Idle time after a failover before the subscription is reported as possibly stalled. */
const idleThresholdMs = 15_000;
/**
 * Age at which a subscription may have a stored cursor. Brokers first store the cursor after 10 s, or when they unload
 * the topic.
 */
const cursorStoredAfterMs = 8_000;

/**
 * Danube 0.17 and earlier start a new log after a failover but keep the stored cursor. The subscription receives
 * nothing until the log reaches that cursor. On 0.15 and earlier, the subscription also blocks its topic. The session
 * reports that the subscription may be stalled. A disposable session fails instead of resubscribing, so that the caller
 * can replace the subscription.
 */
export class CursorIsStoredLate implements Workaround {
  suspicion: Suspicion | undefined;
  readonly #failovers: FailoverReporter;
  readonly #isInternal: boolean;
  readonly #createdAt = now();
  #consumerId: bigint | undefined;
  #mayHaveCursor = false;
  /** Whether the check in `beforeSubscribe` has to wait until the stream is open. */
  #isCheckDeferred = false;
  /** The latest failover. Set from the first stream on the new owner until a message of the new log arrives. */
  #failover: { checkAt: number } | undefined;

  constructor(failovers: FailoverReporter, isInternal: boolean) {
    this.#failovers = failovers;
    this.#isInternal = isInternal;
  }

  async beforeSubscribe(session: SessionView, owner: Owner, signal: AbortSignal): Promise<void> {
    const { driver } = session;
    const isAtRisk = this.#isInternal && this.#failovers.isBrokerLost;
    this.#isCheckDeferred = false;
    // Danube 0.17 also advances the cursor over expired messages, which it does not deliver.
    this.#mayHaveCursor ||= isAtRisk && (await driver.supports(owner, "ExtendVisibility", signal));
    // If the owner still has the subscription, the broker was only unreachable and no failover occurred.
    if (!isAtRisk || !this.#mayHaveCursor || isLoaded(await driver.probe(owner, signal))) {
      return;
    }
    // An owner that has not loaded the topic reports an empty log. Subscribing loads the topic, and cannot block it on
    // 0.17 or later.
    this.#isCheckDeferred = !owner.isAuthoritative && (await driver.supports(owner, "ExtendVisibility", signal));
    if (!this.#isCheckDeferred && (await this.#mayBeStranded(session, owner, signal))) {
      throw strandedError(session.options);
    }
  }

  onOpen({ stream }: SessionView): void {
    // A consumer keeps its ID for as long as its topic stays loaded.
    if (this.#consumerId !== undefined && this.#consumerId !== stream?.consumerId) {
      this.#mayHaveCursor = true;
      if (this.#failovers.hasFailedOver) {
        this.#failover = { checkAt: now() + (this.#isCheckDeferred ? 0 : idleThresholdMs) };
      }
    }
    this.#consumerId = stream?.consumerId;
  }

  onMessage(_: SessionView, message: DeliveredMessage): undefined {
    // A restarted broker redelivers the end of its old log even if it then skips the new one.
    this.#failover =
      this.#failover && this.#failovers.isAwaitingNewLog(message) ? { checkAt: now() + idleThresholdMs } : undefined;
    this.suspicion = undefined;
    if (this.#isInternal && !this.#mayHaveCursor) {
      this.#mayHaveCursor = now() - this.#createdAt >= cursorStoredAfterMs;
    }
  }

  onOtherConsumer(): void {
    this.#failover = undefined;
    this.suspicion = undefined;
  }

  onTick(session: SessionView): void {
    const failover = this.#failover;
    const owner = session.stream?.owner;
    if (failover && owner && now() >= failover.checkAt) {
      failover.checkAt = Number.POSITIVE_INFINITY;
      void session.closing
        .withSignal((signal) => this.#mayBeStranded(session, owner, signal))
        .catch(() => true)
        .then((mayBeStranded) => {
          if (!mayBeStranded || this.#failover !== failover || session.closing.isEnded) {
            return;
          }
          if (this.#isCheckDeferred) {
            session.options.listener.onEvent?.({ type: "failed", error: strandedError(session.options) });
          } else {
            this.suspicion = strandedSuspicion(session.options);
          }
        });
    }
  }

  /**
   * Checks whether the cursor may be past the end of the log. Danube 0.17 is indistinguishable from later versions, so
   * on 0.17 or later this method uses the end offset to determine whether the log survived the failover.
   */
  async #mayBeStranded(session: SessionView, owner: Owner, signal: AbortSignal): Promise<boolean> {
    const { driver } = session;
    if ((await session.resolveDispatch(signal, owner.target)) === "non-reliable") {
      return false;
    }
    if (!(await driver.supports(owner, "ExtendVisibility", signal))) {
      return true;
    }
    const end = (await driver.fetchPosition(owner, signal))?.end;
    // An empty log may have replaced one with expired messages, and a new subscription skips nothing in it.
    return this.#failovers.position.offset >= (end ?? 0) || (this.#isInternal && end === 0);
  }
}

function strandedError({ topicName, subscription }: SessionView["options"]): DanubeError {
  const message = `the cursor of subscription ${subscription} may be past the end of ${topicName} after a failover`;
  return withDetails(new DanubeError("UNAVAILABLE", message, { retryable: false }), { isStranded: true });
}

function strandedSuspicion({ topicName, subscription, hasAdmin }: SessionView["options"]): Suspicion {
  const problem = `subscription ${subscription} may be stalled: it has received no new messages from ${topicName} since a broker failover`;
  const cause = "Danube 0.17 and earlier can leave the cursor past the end of the new log";
  const adminHint = hasAdmin ? "" : ' (on 0.16 and earlier, pass "admin" to subscribe() to automate this)';
  const fix = `if messages are being published, delete the subscription and subscribe again${adminHint}`;
  return { code: "SUBSCRIPTION_SUSPECT", message: `${problem} (${cause}); ${fix}` };
}
