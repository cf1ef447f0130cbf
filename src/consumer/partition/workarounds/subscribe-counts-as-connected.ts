import type { DanubeError } from "../../../errors.ts";
import { now } from "../../../lib/time.ts";
import { sleepUnref } from "../../../lib/timers.ts";
import { CallFailure } from "../../../transport/call-failure.ts";
import type { ConsumerRef } from "../consumer-stream.ts";
import type { SessionView } from "../ports.ts";
import { borrowedMs, type Contest, watch } from "../standby.ts";
import type { Rule } from "./workaround.ts";

/** Delay before the session takes the stream back after losing it. */
const takeAfterMs = 3_000;
/** Delay before a standby takes the stream, following a period in which no consumer had it. */
const takeAgainMs = 10_000;
/** How long an unanswered Subscribe request may still take to reach the broker. */
const lateMs = 60_000;
/** How often the session checks whether a late Subscribe request has revived a consumer. */
const lookMs = 1_000;

/**
 * On Danube 0.16 and earlier, HealthCheck shows whether a stream is open, but it also reports OK indefinitely for a
 * client that subscribed and then died. The session therefore takes the stream briefly to see whether another consumer
 * reclaims it. A non-reliable topic would drop messages during such a probe, so there the session resubscribes once
 * instead. A live competitor does the same, and keeps the stream.
 *
 * A Subscribe request that arrives after its consumer has disconnected also revives that consumer. In that case, the
 * session opens and immediately ends a stream for the revived consumer, provided that the consumer's name is unique.
 */
export class SubscribeCountsAsConnected implements Rule {
  /** The consumers that a late Subscribe may revive, by ID. */
  #late: { until: number; consumers: Map<bigint, ConsumerRef> } | undefined;
  #resubscribedAt = Number.NEGATIVE_INFINITY;

  async standBy(session: SessionView, contest: Contest): Promise<boolean> {
    const { consumer, isStandby, signal } = contest;
    const isOpen = () => session.isAlive(consumer);
    // Run both queries concurrently, because standbys assume that a consumer that is slow to reconnect has died.
    const asked = session.driver.knows(consumer.owner, "ExtendVisibility", signal).catch(() => undefined);
    const [isNewer, wasOpen] = await Promise.all([asked, isOpen()]);
    if (isNewer === false && (wasOpen || isStandby)) {
      const isLossy = !isStandby && contest.mayBeTaken && !(await isReliable(session, contest));
      if (isLossy && now() - this.#resubscribedAt > takeAgainMs) {
        this.#resubscribedAt = now();
        return true;
      }
      let takeAt = isStandby || isLossy ? undefined : now() + takeAfterMs;
      let times = 0;
      await watch(contest, isOpen, async (closedMs, isCertain) => {
        if (isCertain && closedMs >= borrowedMs) {
          takeAt = now() + takeAgainMs * 2 ** times++;
        }
        if (takeAt === undefined || now() < takeAt) {
          return takeAt === undefined;
        }
        takeAt = undefined;
        (await contest.take({}))?.end({ why: "ended" });
        return false;
      });
    }
    return !isNewer;
  }

  onRetry(session: SessionView, { cause }: DanubeError): void {
    if (session.options.isNameUnique && cause instanceof CallFailure && ["deadline", "lost"].includes(cause.kind)) {
      if (!this.#late) {
        void this.#endLateConsumers(session);
      }
      this.#late = { until: now() + lateMs, consumers: this.#late?.consumers ?? new Map() };
      this.onOpen(session);
    }
  }

  onOpen({ stream }: SessionView): void {
    if (stream) {
      this.#late?.consumers.set(stream.consumerId, stream);
    }
  }

  async #endLateConsumers(session: SessionView): Promise<void> {
    const { driver, closing, options } = session;
    const signal = options.clientClosing;
    async function end(consumer: ConsumerRef): Promise<void> {
      const hasLeft = closing.isOver || consumer.consumerId !== session.stream?.consumerId;
      const isBack = hasLeft && (await driver.isAlive(consumer, signal));
      if (isBack && !(await driver.knows(consumer.owner, "ExtendVisibility", signal))) {
        (await driver.receive(consumer, {}, signal)).end({ why: "ended" });
      }
    }
    do {
      await sleepUnref(lookMs, signal);
      await Promise.allSettled([...(this.#late?.consumers.values() ?? [])].map(end));
    } while (!signal.aborted && this.#late && now() < this.#late.until);
    this.#late = undefined;
  }
}

async function isReliable({ driver, messages }: SessionView, { consumer, signal }: Contest): Promise<boolean> {
  if (messages?.ledger.isReliable() === false) {
    return false;
  }
  return messages?.ledger.hasOffsets() || driver.isReliable(consumer.owner, signal).catch(() => true);
}
