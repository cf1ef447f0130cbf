import { unloadCaution } from "../../../protocol/unload-advice.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { isSingleConsumer } from "../../../wire/subscription-type.ts";
import { offsetOf } from "../../delivery.ts";
import type { SessionView, Suspicion } from "../interfaces.ts";
import type { Workaround } from "./workaround.ts";

/**
 * Minimum range of received offsets that triggers a check. The value is slightly below 256, because other consumers may
 * receive the last messages.
 */
const minOffsets = 240;
/** Idle time before the first check. The interval doubles after each check. */
const idleThresholdMs = 15_000;
/** The lag at which the broker stops. */
const maxLag = 256;

/**
 * Danube 0.17 and earlier cannot serve a subscription that is more than 256 messages behind. Version 0.16 skips ahead,
 * whereas 0.17 delivers 256 messages and then stops. If a session goes idle after about 256 messages, it checks whether
 * the log has newer messages and, if so, reports a possible stall.
 */
export class LagStopsSubscription implements Workaround {
  suspicion: Suspicion | undefined;
  #firstOffset: number | undefined;
  #highestOffset = -1;
  #latestId: DeliveredMessage["msgId"];
  /** For a key-shared consumer, the messages that arrived after its newest message was published. */
  readonly #arrivals: { offset: number; receivedAt: number }[] = [];
  #checkAfterMs = idleThresholdMs;
  /** Whether to skip checks, because this client cannot query the position or the broker predates the bug. */
  #isCheckDisabled = false;

  onMessage({ options }: SessionView, message: DeliveredMessage): undefined {
    const offset = offsetOf(message);
    // Other replicas of a shared subscription may have received most of the backlog.
    this.#firstOffset ??= options.type === "shared" ? 0 : offset;
    if (options.type === "key-shared" && offset > this.#highestOffset) {
      this.#firstOffset = this.#startOfBacklog(offset, message.publishTime);
    }
    this.#latestId = message.msgId;
    this.#highestOffset = Math.max(this.#highestOffset, offset);
    this.#checkAfterMs = idleThresholdMs;
    this.suspicion = undefined;
  }

  onTick(session: SessionView): void {
    const ledger = session.messages?.ledger;
    const mayHaveStopped = this.#highestOffset - (this.#firstOffset ?? 0) >= minOffsets && ledger?.unacked.size === 0;
    if (mayHaveStopped && !this.#isCheckDisabled && !this.suspicion && ledger.idleMs() >= this.#checkAfterMs) {
      this.#checkAfterMs = 2 * ledger.idleMs();
      session.closing.withSignal((signal) => this.#check(session, signal)).catch(() => {});
    }
  }

  /**
   * Returns the first offset that arrived after the given message was published. A key-shared consumer also goes idle
   * when its keys do, so only the messages that it received while lagging count.
   */
  #startOfBacklog(offset: number, publishTime: number): number {
    const arrivals = this.#arrivals;
    arrivals.push({ offset, receivedAt: Date.now() });
    while (arrivals[0] && (arrivals[0].receivedAt < publishTime || arrivals.length > maxLag)) {
      arrivals.shift();
    }
    return arrivals[0]?.offset ?? offset;
  }

  async #check(session: SessionView, signal: AbortSignal): Promise<void> {
    const { driver, stream, options, messages } = session;
    const position = stream && (await driver.fetchPosition(stream.owner, signal));
    this.#isCheckDisabled = position === undefined;
    if (!position || !messages || messages.ledger.idleMs() < idleThresholdMs) {
      return;
    }
    const lag = position.end - 1 - this.#highestOffset;
    const otherConsumersMargin = isSingleConsumer(options.type) ? 0 : 2 * messages.ledger.windowSize();
    // Versions after 0.17 can also be ahead because they skip expired messages, but they then report no backlog.
    if (lag <= otherConsumersMargin || position.backlog === 0) {
      return;
    }
    const cursor = position.end - (position.backlog ?? position.end);
    const isExplained =
      otherConsumersMargin > 0 && (await this.#hasOtherActiveConsumers(session, cursor, otherConsumersMargin, signal));
    if (!isExplained && messages.ledger.idleMs() >= idleThresholdMs) {
      const problem = `subscription ${options.subscription} may be stalled: it is receiving no messages although ${options.topicName} has ${lag} newer message(s)`;
      const cause = "Danube 0.17 stops delivering to subscriptions that are more than 256 messages behind";
      const fix = `unload the topic (danube-js topics unload), or upgrade to Danube 0.18 or later; ${unloadCaution}`;
      this.suspicion = { code: "SUBSCRIPTION_SUSPECT", message: `${problem} (${cause}); ${fix}` };
    }
  }

  /**
   * Whether other consumers have moved past the last message of this one, or still hold a message. Brokers report no
   * count of unacknowledged messages, but extend a lease by 0 ms only if it exists.
   */
  async #hasOtherActiveConsumers(
    session: SessionView,
    cursor: number,
    range: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { driver, stream } = session;
    const last = this.#highestOffset + range;
    if (cursor > last || !stream || !this.#latestId) {
      return true;
    }
    // The stored cursor can be out of date, so the offsets near the last message are checked too.
    for (let offset = cursor; offset <= last; offset = Math.max(offset + 1, this.#highestOffset - range)) {
      const msgId = { ...this.#latestId, topicOffset: BigInt(offset) };
      const lease = await driver.extend(stream.owner, { msgId }, 0, { signal }).catch(() => undefined);
      // A blocked subscription does not respond, and would queue every further call.
      if (lease !== "gone") {
        return lease === "extended";
      }
    }
    return false;
  }
}
