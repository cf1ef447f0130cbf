import type { Owner } from "../../cluster/routing/ownership.ts";
import { untilAborted } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { pause, withTimeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import { classifyConsumerError } from "../../provisioning/subscribe-errors.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { offsetOf } from "../delivery.ts";
import type { ConsumerRef, ConsumerStream, ConsumerStreamListener } from "./consumer-stream.ts";
import { isRedeliverable } from "./dropped-messages.ts";
import type { SessionView } from "./interfaces.ts";
import { closeTimeoutMs, furtherName } from "./membership.ts";

/** How long a promotion is held before it is passed on. A replica that has just subscribed opens its stream meanwhile. */
const graceMs = 100;
/** A reliable message that returns within this time has found no other reader, even after a round of all standbys. */
const reliableRepeatMs = 10_000;
/** Non-reliable messages do not return, so any further promotion within this time counts. */
const nonReliableRepeatMs = 1_000;
/** A seek removes a consumer, but leaves its stream open (`seek-leaves-stream-open`). */
const checkIntervalMs = 1_000;
const retryDelayMs = 1_000;
/**
 * A subscription that was loaded as shared delivers to a backup all the time, and no call reveals that type. This many
 * promotions, each within `seriesGapMs` of the last, are taken as the sign.
 */
const maxPromotionsInSeries = 5;
const seriesGapMs = 60_000;

/** A consumer under a name of its own. */
interface Waiter {
  readonly stream: ConsumerStream;
  /** Aborts at the first message, or when the stream ends. */
  readonly woken: AbortSignal;
  readonly ended: AbortSignal;
  promotion?: Promotion;
}

interface Promotion {
  readonly offset: number;
  readonly isRedeliverable: Promise<boolean>;
  messageCount: number;
}

/**
 * Lets the broker tell a failover standby that the common name has no stream. The standby waits under a name of its
 * own, and the broker promotes it by sending it messages.
 *
 * The broker also does that while a newer replica is between Subscribe and ReceiveMessages, and never revokes a
 * promotion. The first one is therefore passed on by replacing the consumer, and only one that returns counts. The
 * standby must then take the common name, so that the next replica can displace it.
 */
export class BackupConsumer {
  /** Whether the broker would promote this standby. */
  isWaiting = false;
  readonly #session: SessionView & Required<ConsumerStreamListener>;
  #run: { controller: AbortController; done: Promise<unknown> } | undefined;
  #promoted = new AbortController();
  #series = { consumerId: 0n, count: 0, lastAt: 0 };
  /** Consumers whose connection has failed. The broker may take their streams for open, and promote one for good. */
  readonly #disconnected: ConsumerRef[] = [];

  constructor(session: SessionView & Required<ConsumerStreamListener>) {
    this.#session = session;
  }

  /** Aborts when the standby should take over. Each `start` replaces the signal. */
  get promoted(): AbortSignal {
    return this.#promoted.signal;
  }

  /** Waits behind `active` until `stop`. Does nothing if the broker rejects another name. */
  start(active: ConsumerRef, delayMs = 0): void {
    const stopped = this.stop();
    if (this.#series.consumerId !== active.consumerId) {
      this.#series = { consumerId: active.consumerId, count: 0, lastAt: 0 };
    }
    if (!this.#session.closing.isEnded) {
      const controller = new AbortController();
      const { signal } = controller;
      const done = Promise.all([stopped, sleep(delayMs, signal)]).then(() => this.#wait(active.owner, signal));
      this.#run = { controller, done };
    }
  }

  /** Never rejects. */
  async stop(): Promise<void> {
    this.#run?.controller.abort();
    this.isWaiting = false;
    this.#promoted = new AbortController();
    await this.#run?.done;
  }

  async #wait(owner: Owner, signal: AbortSignal): Promise<void> {
    let waiter: Waiter | undefined;
    let passedOn: { offset: number; returnsUntil: number } | undefined;
    while (!signal.aborted && this.#series.count < maxPromotionsInSeries) {
      // The previous consumer of a non-reliable topic stays until now, so that no message finds nobody.
      const next = await this.#open(owner, signal);
      await this.#remove(waiter);
      waiter = typeof next === "string" ? undefined : next;
      if (next === "rejected" || signal.aborted) {
        break;
      }
      this.isWaiting = waiter !== undefined;
      await (waiter && this.#removeDisconnected());
      const promotion = waiter && (await this.#waitForPromotion(waiter, signal));
      if (!promotion) {
        this.isWaiting = false;
        await this.#waitForOwner(owner, signal);
        continue;
      }
      const isReliable = await promotion.isRedeliverable;
      if (passedOn?.offset === promotion.offset && now() < passedOn.returnsUntil && !signal.aborted) {
        // A shared subscription would have redelivered the message to the active consumer.
        this.#series.count = isReliable ? 0 : this.#series.count;
        this.#promoted.abort();
        await untilAborted(signal);
        break;
      }
      this.#series.count = now() - this.#series.lastAt < seriesGapMs ? this.#series.count + 1 : 1;
      this.#series.lastAt = now();
      await sleep(graceMs, signal);
      passedOn = { offset: promotion.offset, returnsUntil: now() + repeatMsOf(promotion, isReliable) };
      if (isReliable) {
        await this.#remove(waiter);
        waiter = undefined;
      }
    }
    this.isWaiting = false;
    await this.#remove(waiter);
    await this.#removeDisconnected();
  }

  async #open(owner: Owner, signal: AbortSignal): Promise<Waiter | "failed" | "rejected"> {
    const session = this.#session;
    const { driver, options } = session;
    const [woken, ended] = [new AbortController(), new AbortController()];
    let waiter: Waiter | undefined;
    const listener: ConsumerStreamListener = {
      onOpen: (stream) => (waiter = { stream, woken: woken.signal, ended: ended.signal }),
      onMessage(message, bytes) {
        receive(session, waiter as Waiter, message, bytes);
        woken.abort();
      },
      onEnd() {
        woken.abort();
        ended.abort();
      },
    };
    let consumer: ConsumerRef | undefined;
    try {
      consumer = await driver.subscribe(owner, furtherName(options.name), signal);
      await driver.receive(consumer, listener, signal);
      return waiter as Waiter;
    } catch (reason) {
      if (consumer && !(await this.#close(consumer))) {
        this.#disconnected.push(consumer);
      }
      return classifyConsumerError("Subscribe", reason, options.topicName).action === "fail" ? "rejected" : "failed";
    }
  }

  /** Resolves with `undefined` if the consumer is lost first. */
  async #waitForPromotion(waiter: Waiter, signal: AbortSignal): Promise<Promotion | undefined> {
    for (;;) {
      await pause(checkIntervalMs, waiter.woken, signal);
      if (waiter.woken.aborted || signal.aborted) {
        return waiter.promotion;
      }
      const isAlive = await this.#session.driver.isAlive(waiter.stream, signal).catch(() => undefined);
      if (isAlive === false || (isAlive && waiter.stream.call?.isConnectionReplaced())) {
        return undefined;
      }
    }
  }

  /** A Subscribe must not reach a broker that has given up the topic. The session follows such a move. */
  async #waitForOwner(owner: Owner, signal: AbortSignal): Promise<void> {
    do {
      await sleep(retryDelayMs, signal);
    } while (!signal.aborted && !(await this.#session.driver.isOwner(owner, signal).catch(() => false)));
  }

  async #remove(waiter: Waiter | undefined): Promise<void> {
    if (waiter?.stream.result?.kind === "failed") {
      this.#disconnected.push(waiter.stream);
    }
    if (!waiter || waiter.stream.result) {
      return;
    }
    const closed = this.#close(waiter.stream);
    // Canceling the stream would lose the non-reliable messages in flight, so the broker gets to end it.
    if (this.#session.dispatch === "non-reliable" && !this.#session.closing.isEnded && (await closed)) {
      await pause(closeTimeoutMs, waiter.ended);
    }
    waiter.stream.end({ kind: "ended" });
    await closed;
  }

  async #removeDisconnected(): Promise<void> {
    await Promise.all(this.#disconnected.splice(0).map((consumer) => this.#close(consumer)));
  }

  /** Resolves with `false` if the call fails, or a proxy refuses it. The consumer then expires. */
  #close(consumer: ConsumerRef): Promise<boolean> {
    return withTimeLimit(closeTimeoutMs, (limit) => this.#session.driver.closeConsumer(consumer, limit)).then(
      () => true,
      () => false,
    );
  }
}

/** Passes the message to the application only if no other replica can get it. */
function receive(
  session: SessionView & Required<ConsumerStreamListener>,
  waiter: Waiter,
  message: DeliveredMessage,
  bytes: number,
): void {
  waiter.promotion ??= {
    offset: offsetOf(message),
    isRedeliverable: isRedeliverable(session, message),
    messageCount: 0,
  };
  waiter.promotion.messageCount++;
  waiter.stream.call?.release(bytes);
  void waiter.promotion.isRedeliverable.then((isReliable) => isReliable || session.onMessage(message, bytes));
}

function repeatMsOf({ messageCount }: Promotion, isReliable: boolean): number {
  if (isReliable) {
    return reliableRepeatMs;
  }
  // A quiet topic is unlikely to have a message at the very moment of two takeovers.
  return messageCount === 1 ? Number.POSITIVE_INFINITY : nonReliableRepeatMs;
}
