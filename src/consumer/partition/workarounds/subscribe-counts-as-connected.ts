import type { DanubeError } from "../../../errors.ts";
import { now } from "../../../lib/time.ts";
import { sleepUnref } from "../../../lib/timers.ts";
import { CallFailure } from "../../../transport/call-failure.ts";
import type { ConsumerRef } from "../consumer-stream.ts";
import type { SessionView } from "../interfaces.ts";
import { maxProbeHoldMs, type StreamContention, waitWhileConnected } from "../standby.ts";
import type { Workaround } from "./workaround.ts";

/** Delay before the session takes the stream back after losing it. */
const probeDelayMs = 3_000;
/** Delay before a standby takes the stream, following a period in which no consumer had it. */
const reprobeDelayMs = 10_000;
/** How long an unanswered Subscribe request may still take to reach the broker. */
const maxSubscribeDelayMs = 60_000;
/** How often the session checks whether a late Subscribe request has revived a consumer. */
const pollIntervalMs = 1_000;

/**
 * On Danube 0.16 and earlier, HealthCheck shows whether a stream is open, but it also reports OK indefinitely for a
 * client that subscribed and then died. The session therefore takes the stream briefly to see whether another consumer
 * reclaims it. A non-reliable topic would drop messages during such a probe, so there the session resubscribes once
 * instead. A live competitor does the same, and keeps the stream.
 *
 * A Subscribe request that arrives after its consumer has disconnected also revives that consumer. In that case, the
 * session opens and immediately ends a stream for the revived consumer, provided that the consumer's name is unique.
 */
export class SubscribeCountsAsConnected implements Workaround {
  /** The consumers that a late Subscribe may revive, by ID. */
  #lateSubscribes: { until: number; consumers: Map<bigint, ConsumerRef> } | undefined;
  #resubscribedAt = Number.NEGATIVE_INFINITY;

  async standBy(session: SessionView, contention: StreamContention): Promise<boolean> {
    const { consumer, isStandby, signal } = contention;
    const isOpen = () => session.isAlive(consumer);
    // Run both queries concurrently, because standbys assume that a consumer that is slow to reconnect has died.
    const supportQuery = session.driver.supports(consumer.owner, "ExtendVisibility", signal).catch(() => undefined);
    const [isNewerBroker, wasOpen] = await Promise.all([supportQuery, isOpen()]);
    if (isNewerBroker === false && (wasOpen || isStandby)) {
      const isLossy =
        !isStandby &&
        contention.mayBeTaken &&
        (await session.resolveDispatch(signal, consumer.owner.target, true)) === "non-reliable";
      if (isLossy && now() - this.#resubscribedAt > reprobeDelayMs) {
        this.#resubscribedAt = now();
        return true;
      }
      let probeAt = isStandby || isLossy ? undefined : now() + probeDelayMs;
      let probeCount = 0;
      await waitWhileConnected(contention, isOpen, async (closedMs, isCertain) => {
        if (isCertain && closedMs >= maxProbeHoldMs) {
          probeAt = now() + reprobeDelayMs * 2 ** probeCount++;
        }
        if (probeAt === undefined || now() < probeAt) {
          return probeAt === undefined;
        }
        probeAt = undefined;
        (await contention.takeStream({}))?.end({ kind: "ended" });
        return false;
      });
    }
    return !isNewerBroker;
  }

  onRetry(session: SessionView, { cause }: DanubeError): void {
    // Only a request that was sent, and got no response, can still arrive.
    if (session.options.isNameUnique && cause instanceof CallFailure && ["deadline", "lost"].includes(cause.kind)) {
      if (!this.#lateSubscribes) {
        void this.#endLateConsumers(session);
      }
      this.#lateSubscribes = {
        until: now() + maxSubscribeDelayMs,
        consumers: this.#lateSubscribes?.consumers ?? new Map(),
      };
      this.onOpen(session);
    }
  }

  onOpen({ stream }: SessionView): void {
    if (stream) {
      this.#lateSubscribes?.consumers.set(stream.consumerId, stream);
    }
  }

  async #endLateConsumers(session: SessionView): Promise<void> {
    const { driver, closing, options } = session;
    const signal = options.clientClosing;
    async function end(consumer: ConsumerRef): Promise<void> {
      const hasLeft = closing.isEnded || consumer.consumerId !== session.stream?.consumerId;
      const isRevived = hasLeft && (await driver.isAlive(consumer, signal));
      if (isRevived && !(await driver.supports(consumer.owner, "ExtendVisibility", signal))) {
        (await driver.receive(consumer, {}, signal)).end({ kind: "ended" });
      }
    }
    do {
      await sleepUnref(pollIntervalMs, signal);
      await Promise.allSettled([...(this.#lateSubscribes?.consumers.values() ?? [])].map(end));
    } while (!signal.aborted && this.#lateSubscribes && now() < this.#lateSubscribes.until);
    this.#lateSubscribes = undefined;
  }
}
