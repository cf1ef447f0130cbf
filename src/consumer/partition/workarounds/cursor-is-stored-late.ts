import type { Owner } from "../../../cluster/routing/ownership.ts";
import { DanubeError } from "../../../errors.ts";
import { withDetails } from "../../../lib/error-details.ts";
import { now } from "../../../lib/time.ts";
import { isLoaded } from "../../../protocol/subscription-probe.ts";
import type { CallFailure } from "../../../transport/call-failure.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import type { SessionView, Suspicion } from "../interfaces.ts";
import { LogPosition } from "../log-position.ts";
import { rangeBetween, republishAdvice } from "../loss-reports.ts";
import { lossReportTtlMs, type Workaround } from "./workaround.ts";

/** Idle time after a failover before the subscription is reported as possibly stalled. */
const idleThresholdMs = 15_000;
/**
 * Age at which a subscription may have a stored cursor. Brokers first store the cursor after 10 s, or when they unload
 * the topic.
 */
const cursorStoredAfterMs = 8_000;
/**
 * The lowest starting offset in a new log that indicates skipped messages, if other consumers may have received the
 * first few messages.
 */
const minSkipped = 10;
const ownerLostKinds: readonly string[] = ["unreachable", "lost", "silent", "deadline"];

/**
 * Danube 0.17 and earlier start a new log after a failover but keep the stored cursor. The subscription receives
 * nothing until the log reaches that cursor. On 0.15 and earlier, the subscription also blocks its topic. The session
 * reports that the subscription may be stalled. A disposable session fails instead of resubscribing, so that the caller
 * can replace the subscription.
 */
export class CursorIsStoredLate implements Workaround {
  suspicion: Suspicion | undefined;
  readonly #isDisposable: boolean;
  readonly #createdAt = now();
  #consumerId: bigint | undefined;
  readonly #position = new LogPosition();
  #mayHaveCursor = false;
  #isOwnerLost = false;
  /** Whether the check in `beforeSubscribe` has to wait until the stream is open. */
  #isCheckDeferred = false;
  /** The latest failover. Set from the first stream on the new owner until the first message arrives. */
  #failover: { checkAt: number } | undefined;
  #suspicionExpiresAt = Number.POSITIVE_INFINITY;

  constructor(isDisposable: boolean) {
    this.#isDisposable = isDisposable;
  }

  onRetry(_: SessionView, { cause }: DanubeError): void {
    if (this.#consumerId !== undefined && ownerLostKinds.includes((cause as CallFailure | undefined)?.kind ?? "")) {
      this.#isOwnerLost = true;
    }
  }

  async beforeSubscribe(session: SessionView, owner: Owner, signal: AbortSignal): Promise<void> {
    const { driver } = session;
    const isAtRisk = this.#isDisposable && this.#isOwnerLost;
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
      if (this.#isOwnerLost) {
        this.#failover = { checkAt: now() + (this.#isCheckDeferred ? 0 : idleThresholdMs) };
      }
    }
    this.#consumerId = stream?.consumerId;
    this.#isOwnerLost = false;
  }

  onMessage(session: SessionView, message: DeliveredMessage): undefined {
    if (this.#failover) {
      this.#failover = undefined;
      this.suspicion = undefined;
      if (this.#position.isInNewLog(message)) {
        this.#reportSkipped(session, offsetOf(message));
      }
    }
    this.#position.advance(message);
    if (this.#isDisposable && !this.#mayHaveCursor) {
      this.#mayHaveCursor = now() - this.#createdAt >= cursorStoredAfterMs;
    }
  }

  onTick(session: SessionView): void {
    const failover = this.#failover;
    const owner = session.stream?.owner;
    if (!failover) {
      if (this.suspicion && now() >= this.#suspicionExpiresAt) {
        this.suspicion = undefined;
      }
    } else if (owner && now() >= failover.checkAt) {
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

  /** Reports the messages of a new log that precede `offset`, and the unknown remainder of the old log. */
  #reportSkipped({ options, driver, messages }: SessionView, offset: number): void {
    const isOnlyConsumer = messages?.gaps?.next !== undefined;
    if (offset < (isOnlyConsumer ? 1 : minSkipped)) {
      return;
    }
    const range = rangeBetween(this.#position.publishTime);
    if (isOnlyConsumer) {
      messages?.gaps?.recordSkippedStart(offset, range);
      options.listener.onEvent?.({ type: "missed", count: offset });
    }
    const effect = isOnlyConsumer ? `lost at least ${offset} message(s)` : "may have lost messages";
    const problem = `subscription ${options.subscription} on ${options.topicName} ${effect}`;
    const cause = `the log restarted after a broker failover, and delivery resumed at offset ${offset}`;
    const fix = `${republishAdvice(range)}, and upgrade to Danube 0.18 or later`;
    this.suspicion = { code: "BACKLOG_SUSPECT", message: `${problem}: ${cause}; ${fix}` };
    this.#suspicionExpiresAt = now() + lossReportTtlMs;
    driver.events.warn("BACKLOG_SUSPECT", this.suspicion.message);
  }

  /**
   * Checks whether the cursor may be past the end of the log. Danube 0.17 is indistinguishable from later versions, so
   * on 0.17 or later this method uses the end offset to determine whether the log survived the failover.
   */
  async #mayBeStranded({ driver, messages }: SessionView, owner: Owner, signal: AbortSignal): Promise<boolean> {
    if (!messages?.ledger.hasOffsets() && !(await driver.isReliable(owner, signal))) {
      return false;
    }
    if (!(await driver.supports(owner, "ExtendVisibility", signal))) {
      return true;
    }
    const end = (await driver.fetchPosition(owner, signal))?.end;
    // An empty log may have replaced one with expired messages, and a new subscription skips nothing in it.
    return this.#position.offset >= (end ?? 0) || (this.#isDisposable && end === 0);
  }
}

function strandedError({ topicName, subscription }: SessionView["options"]): DanubeError {
  const message = `the cursor of subscription ${subscription} may be past the end of ${topicName} after a failover`;
  return withDetails(new DanubeError("UNAVAILABLE", message, { retryable: false }), { isStranded: true });
}

function strandedSuspicion({ topicName, subscription, hasAdmin }: SessionView["options"]): Suspicion {
  const problem = `subscription ${subscription} may be stalled: it has received no messages from ${topicName} since a broker failover`;
  const cause = "Danube 0.17 and earlier can leave the cursor past the end of the new log";
  const adminHint = hasAdmin ? "" : ' (on 0.16 and earlier, pass "admin" to subscribe() to automate this)';
  const fix = `if messages are being published, delete the subscription and subscribe again${adminHint}`;
  return { code: "SUBSCRIPTION_SUSPECT", message: `${problem} (${cause}); ${fix}` };
}
