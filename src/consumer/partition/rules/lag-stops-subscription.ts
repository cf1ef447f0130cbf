import { getsAll } from "../../../protocol/subscription-type.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import type { SessionView, Suspicion } from "../ports.ts";
import type { Rule } from "./rule.ts";

/**
 * Minimum range of received offsets that triggers a check. The value is slightly below 256, because other consumers may
 * receive the last messages.
 */
const minOffsets = 240;
/** Idle time before the first check. The interval doubles after each check. */
const quietMs = 15_000;

/**
 * Danube 0.17 and earlier cannot serve a subscription that is more than 256 messages behind. Version 0.16 skips ahead,
 * whereas 0.17 delivers 256 messages and then stops. If a session goes idle after about 256 messages, it checks whether
 * the log has newer messages and, if so, reports a possible stall.
 */
export class LagStopsSubscription implements Rule {
  suspicion: Suspicion | undefined;
  #first: number | undefined;
  #highest = -1;
  #checkAfterMs = quietMs;
  /** Whether to skip checks, because this client cannot query the position or the broker predates the bug. */
  #isUntold = false;

  onMessage(_: SessionView, message: DeliveredMessage): undefined {
    const offset = offsetOf(message);
    this.#first ??= offset;
    this.#highest = Math.max(this.#highest, offset);
    this.#checkAfterMs = quietMs;
    this.suspicion = undefined;
  }

  onTick(session: SessionView): void {
    const ledger = session.messages?.ledger;
    const mayHaveStopped = this.#highest - (this.#first ?? 0) >= minOffsets && ledger?.open.size === 0;
    if (mayHaveStopped && !this.#isUntold && !this.suspicion && ledger.quietMs() >= this.#checkAfterMs) {
      this.#checkAfterMs = 2 * ledger.quietMs();
      session.closing.during((signal) => this.#check(session, signal)).catch(() => {});
    }
  }

  async #check({ driver, stream, options, messages }: SessionView, signal: AbortSignal): Promise<void> {
    const position = stream && (await driver.position(stream.owner, signal));
    this.#isUntold = position === undefined;
    if (!position || !messages || messages.ledger.quietMs() < quietMs) {
      return;
    }
    const ahead = position.end - 1 - this.#highest;
    const ofOthers = getsAll(options.type) ? 0 : 2 * messages.ledger.window();
    // Versions after 0.17 can also be ahead because they skip expired messages, but they then report no backlog.
    if (ahead > ofOthers && position.backlog !== 0) {
      const problem = `subscription ${options.subscription} may be stalled: it is receiving no messages although ${options.topicName} has ${ahead} newer message(s)`;
      const cause = "Danube 0.17 stops delivering to subscriptions that are more than 256 messages behind";
      const fix = "unload the topic (danube topics unload), or upgrade to Danube 0.18 or later";
      this.suspicion = { code: "SUBSCRIPTION_SUSPECT", message: `${problem} (${cause}); ${fix}` };
    }
  }
}
