import { brokerUrlOf } from "../../cluster/connections/connection-pool.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { DanubeError } from "../../errors.ts";
import { EndSignal, untilAborted } from "../../lib/abort.ts";
import { detailsOf } from "../../lib/error-details.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { compact, type DeliveredMessage } from "../../wire/delivered-message.ts";
import type { Delivery } from "../delivery.ts";
import { judgeConsumer } from "../errors.ts";
import type { SubscribedPartition } from "../subscription.ts";
import { type ConsumerRef, type ConsumerStream, endedMs, isNotFound, type StreamEnd } from "./consumer-stream.ts";
import type {
  Driver,
  JoinCalls,
  Outage,
  PartitionConsumer,
  PartitionOptions,
  SessionView,
  Suspicion,
} from "./ports.ts";
import { giveBack } from "./release-messages.ts";
import { createMessages } from "./session-messages.ts";
import { type Contest, onceSettled, standBy } from "./standby.ts";
import type { Rule } from "./workarounds/workaround.ts";

/** If a stream is lost within this time after it opens, a competing consumer is assumed to have taken it. */
const contestedMs = 1_000;
/** Time that the broker needs to redeliver all unacknowledged messages after a stream opens. */
const copiesMs = 500;

/**
 * Keeps a stream open for one partition until the session is closed, following the partition from broker to broker. The
 * session performs no I/O: it reacts to events (`onOpen`, `onMessage`, `onOver`, `onRetry`, `tick`, `check`) and
 * instructs its driver. `#after` decides what happens when a stream ends.
 */
export class Session implements PartitionConsumer, SessionView {
  readonly options: PartitionOptions;
  readonly driver: Driver;
  readonly closing: EndSignal = new EndSignal();
  isOpening = false;
  stream: ConsumerStream | undefined;
  messages: SessionView["messages"];
  readonly #rules: readonly Rule[];
  readonly #subscribedAt = now();
  #state: SubscribedPartition["state"] = "recovering";
  /** The stream whose end triggers recovery. Set to `stream` once the attempt that opened it has completed. */
  #kept: ConsumerStream | undefined;
  #openedAt = 0;
  #receivingSince = 0;
  #losses = 0;
  #trouble: { error: DanubeError; since: number; outageSince: number } | undefined;
  /** The record of the latest stream's broker. */
  #silence: ReturnType<Driver["silenceOf"]> | undefined;
  #overlapping: Promise<ConsumerStream | undefined> | undefined;
  #giveBackRest: (() => Promise<unknown>) | undefined;
  #next: Promise<void> | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(options: PartitionOptions, driver: Driver, rules: readonly Rule[]) {
    this.options = options;
    this.driver = driver;
    this.#rules = rules;
  }

  async open(signal: AbortSignal): Promise<void> {
    this.isOpening = true;
    const opened = await this.#attach(signal)
      .catch((error) => (detailsOf(error).isBlocked ? undefined : Promise.reject(error)))
      .finally(() => (this.isOpening = false));
    if (opened) {
      this.#keep(opened);
    } else {
      // The subscription exists and keeps its messages, so the caller need not wait for the stream.
      this.#recover((signal) => this.#attach(signal));
    }
  }

  status(): SubscribedPartition {
    const open = [...(this.messages?.ledger.open.values() ?? [])];
    const oldestAt = open.reduce((oldest, { sentAt }) => Math.min(oldest, sentAt), now());
    return {
      topic: this.options.topicName,
      state: this.#state,
      url: this.#state === "attached" ? this.stream?.owner.target.url : undefined,
      unacknowledged: open.length,
      oldestMs: open[0]?.source.isReliable() ? Math.round(now() - oldestAt) : undefined,
      error: this.outage()?.error ?? this.#lateResponse(),
    };
  }

  receivingSince(): number | undefined {
    const end = this.stream?.result?.why;
    const isReceiving = this.#state === "attached" && (!end || end === "renew") && !this.#silence?.current()?.failure;
    return isReceiving ? this.#receivingSince : undefined;
  }

  outage(): Outage | undefined {
    if (this.#trouble) {
      return { since: this.#trouble.outageSince, error: this.#trouble.error };
    }
    const silence = this.#silence?.current();
    const error = silence?.failure && judgeConsumer("ReceiveMessages", silence.failure, this.options.topicName).error;
    return silence && { since: silence.since, error };
  }

  #lateResponse(): DanubeError | undefined {
    const silence = this.#silence?.current();
    if (!silence || !this.stream) {
      return undefined;
    }
    const ms = Math.round(now() - silence.since);
    return new DanubeError("TIMEOUT", `${brokerUrlOf(this.stream.owner.target)} has not responded for ${ms} ms`);
  }

  isFull(): boolean {
    return this.messages !== undefined && this.messages.ledger.open.size >= this.messages.ledger.window();
  }

  blockingFor(ms: number): Delivery[] {
    const ledger = this.messages?.ledger;
    const isBlocked = this.#state === "attached" && ledger?.isReliable() && this.isFull() && ledger.quietMs() >= ms;
    return ledger && isBlocked ? [...ledger.open.values()] : [];
  }

  suspicions(): Suspicion[] {
    const rules = this.#state === "attached" ? this.#rules : this.#rules.filter((rule) => rule.isBlocking);
    return rules.flatMap((rule) => rule.suspicion ?? []);
  }

  async flush(): Promise<void> {
    await Promise.all([this.driver.flush(), this.#giveBackRest?.()]);
    // The broker ignores acknowledgements while no stream is open. The ledger resends them when the next stream
    // redelivers the messages.
    while (this.messages && this.#state === "attached" && !this.closing.isOver && this.#awaitsCopies()) {
      await this.closing.during((signal) => sleep(endedMs, signal));
      await this.driver.flush();
    }
  }

  async leave(resumed: AbortSignal, isBusy: () => boolean): Promise<void> {
    this.#giveBackRest = this.options.type === "shared" ? giveBack(this, resumed, isBusy) : undefined;
    await Promise.all(this.#rules.map((rule) => rule.leave?.(this)));
  }

  async suspend(resumed: AbortSignal): Promise<boolean> {
    const kept = this.#kept;
    if (!kept || kept.result) {
      return true;
    }
    let isForgotten = false;
    // Unlike other stream ends, this one must not lead to a Subscribe, which would recreate a deleted subscription.
    this.#kept = undefined;
    kept.end({ why: "renew", after: resumed });
    this.#kept = kept;
    this.#recover(async (signal) => {
      await Promise.all([sleep(endedMs, signal), untilAborted(resumed, signal)]);
      signal.throwIfAborted();
      const next = await this.#reopen(kept, signal).catch((reason) => (isNotFound(reason) ? undefined : "moved"));
      isForgotten = next === undefined;
      return next && this.#follow(kept, next, signal);
    });
    await this.#next;
    return !isForgotten;
  }

  async close(): Promise<void> {
    if (!this.closing.isOver) {
      this.closing.end();
      this.stream?.end({ why: "ended" });
      this.driver.monitor(false);
      this.driver.close();
      this.messages?.losses.flush();
      this.#closed = Promise.all([this.#next, ...this.#rules.map((rule) => rule.close?.(this))]);
    }
    await this.#closed;
  }

  onOpen(opened: ConsumerStream): void {
    const isSame = this.stream?.consumerId === opened.consumerId;
    if (isSame && this.stream?.result?.why === "ended") {
      // Another consumer with this name has had the stream, and may have handled some messages.
      this.messages?.gaps?.onOtherReplica();
    }
    if (!isSame || this.stream?.result?.why !== "renew") {
      this.#receivingSince = now();
    }
    this.stream = opened;
    this.#silence = this.driver.silenceOf(opened.owner);
    this.#openedAt = now();
    for (const rule of this.#rules) {
      rule.onOpen?.(this);
    }
    // A key-shared subscription keeps messages assigned to their consumer, even across streams.
    this.messages?.ledger.nextStream(isSame && this.options.type === "key-shared");
    this.messages?.leases.nextStream();
    if (!isSame && this.#state === "standby") {
      // The topic has moved, and the active consumer has followed it.
      opened.end({ why: "offered" });
    }
  }

  onMessage(message: DeliveredMessage, bytes: number): void {
    this.#silence?.onResponse();
    this.messages ??= createMessages(this, this.#rules);
    if (this.#rules.every((rule) => rule.onMessage?.(this, message) !== "skip")) {
      this.messages.ledger.receive(message, bytes);
    }
  }

  onOver(stream: ConsumerStream, end: StreamEnd): void {
    if (stream === this.#kept && !this.closing.isOver) {
      this.#recover((signal) => this.#after(stream, end, signal));
    }
  }

  tick(): void {
    for (const { message } of this.messages?.ledger.open.values() ?? []) {
      compact(message);
    }
    const isExpiring = this.messages?.ledger.isReliable() && this.messages.leases.tick(this.messages.ledger.current());
    for (const rule of this.#rules) {
      rule.onTick?.(this, isExpiring === true);
    }
  }

  /**
   * Checks the health of the stream, which may stay open even after a topic move (`moved-stream-stays-open`) or a
   * connection loss.
   */
  async check(): Promise<void> {
    const kept = this.#kept as ConsumerStream;
    const isAlive = await this.isAlive(kept);
    if (isAlive === false) {
      kept.end({ why: "moved", mayBeProbe: !this.options.isNameUnique });
    } else if (isAlive && !kept.result && kept.call?.isLeftBehind()) {
      this.renew();
    }
  }

  async isAlive(consumer: ConsumerRef): Promise<boolean | undefined> {
    const askedAt = now();
    const isAlive = await this.closing.during((signal) => this.driver.isAlive(consumer, signal)).catch(() => undefined);
    if (isAlive) {
      for (const rule of this.#rules) {
        rule.onAlive?.(askedAt);
      }
    }
    return isAlive;
  }

  renew(): void {
    const kept = this.#kept;
    if (this.options.type !== "key-shared") {
      kept?.end({ why: "renew" });
      return;
    }
    // Key-shared messages are not redelivered, so keep the old stream open until the broker has drained and ended it.
    this.#overlapping ??= this.closing.during(async (signal) => {
      for (const rule of this.#rules) {
        rule.onAlive?.(now());
      }
      const opened = await this.#attach(signal).catch(() => undefined);
      await sleep(endedMs, signal);
      kept?.end({ why: "ended" });
      return opened;
    });
  }

  lose(isCertain: boolean, deliveries?: Delivery[]): void {
    if (this.messages) {
      this.messages.gaps?.forget();
      this.messages.ledger.lose(deliveries);
      this.options.listener.onEvent?.({ type: "lost", source: this.messages.ledger, isCertain });
    }
  }

  #awaitsCopies(): boolean {
    const end = this.#kept?.result;
    return end ? !("after" in end) : this.#losses > 0 && now() - this.#openedAt < copiesMs;
  }

  /** Opens the next stream in the background. */
  #recover(open: (signal: AbortSignal) => Promise<ConsumerStream | undefined>): void {
    this.driver.monitor(false);
    this.#next = this.closing.during(async (signal) => {
      try {
        const opened = await open(signal);
        if (opened) {
          this.#keep(opened);
        }
      } catch (reason) {
        if (!signal.aborted) {
          const { error } = judgeConsumer("Subscribe", reason, this.options.topicName);
          this.options.listener.onEvent?.({ type: "failed", error });
        }
      }
    });
  }

  /** Subscribes at the owner of the topic, and opens the stream. */
  #attach(signal: AbortSignal): Promise<ConsumerStream> {
    const attach = (calls: JoinCalls, signal: AbortSignal) => {
      const join = async (owner: Owner) => {
        for (const rule of this.#rules.filter((rule) => rule.beforeSubscribe)) {
          await rule.beforeSubscribe?.(this, owner, signal);
        }
        return this.#named(signal, async (name) =>
          calls.receive(await calls.subscribe(owner, name, signal), this, signal),
        );
      };
      return this.driver.atOwner(join, signal);
    };
    return this.#rules.find((rule) => rule.attach)?.attach?.(this, attach, signal) ?? attach(this.driver, signal);
  }

  /** Runs `work` while no other consumer with this name in this client is opening a stream. */
  #named<T>(signal: AbortSignal, work: (name: string) => Promise<T>): Promise<T> {
    const { topicName, subscription, lock } = this.options;
    const name = this.#rules.reduce((given, rule) => rule.name?.(given) ?? given, this.options.name);
    return lock(`${topicName} ${subscription} ${name}`, signal, () => work(name));
  }

  onRetry(error: DanubeError): void {
    this.#trouble = { error, since: this.#trouble?.since ?? now(), outageSince: this.outage()?.since ?? now() };
    this.#state = this.#state === "standby" ? "standby" : "recovering";
    for (const rule of this.#rules) {
      rule.onRetry?.(this, error);
    }
    this.options.listener.onEvent?.({ type: "retry", error });
  }

  #keep(stream: ConsumerStream): void {
    const { topicName: topic, subscription, listener } = this.options;
    const { url } = stream.owner.target;
    const trouble = this.#trouble;
    this.#trouble = undefined;
    const isNewConsumer = this.#kept !== undefined && this.#kept.consumerId !== stream.consumerId;
    this.#kept = stream;
    const isAttaching = this.#state !== "attached" && stream.result?.why !== "offered";
    if (isAttaching) {
      this.#state = "attached";
      if (trouble) {
        this.driver.events.emit({ type: "recovered", topic, url, tookMs: Math.round(now() - trouble.since) });
      }
      this.driver.events.emit({ type: "attached", topic, subscription, url });
    }
    // A topic may be reloaded so quickly that no attempt fails. The subscription then needs the same checks as after a
    // retry.
    if (isAttaching || (this.#state === "attached" && isNewConsumer)) {
      listener.onEvent?.({ type: "attached", isNewConsumer });
    }
    if (stream.result) {
      this.onOver(stream, stream.result);
    } else {
      this.driver.monitor(!this.closing.isOver);
    }
  }

  /** Opens a new stream to replace one that has ended. */
  async #after(before: ConsumerStream, end: StreamEnd, signal: AbortSignal): Promise<ConsumerStream> {
    const overlapping = await this.#overlapping;
    this.#overlapping = undefined;
    return this.#follow(before, overlapping ?? (await this.#atSameOwner(before, end, signal)), signal);
  }

  #follow(before: ConsumerStream, next: Sequel, signal: AbortSignal): ConsumerStream | Promise<ConsumerStream> {
    signal.throwIfAborted();
    if (next === "moved") {
      const silence = this.driver.failoverOf(before.owner) ?? this.#silence?.current()?.failure;
      const reason = before.result?.why === "failed" ? before.result.reason : (silence ?? notServed(before.owner));
      const { error } = judgeConsumer("ReceiveMessages", reason, this.options.topicName);
      this.onRetry(error);
      this.driver.forgetOwner(before.owner, error);
    }
    return typeof next === "string" ? this.#attach(signal) : next;
  }

  /** Returns the consumer's next stream, `"subscribe"` to resubscribe, or `"moved"` to look up the owner first. */
  async #atSameOwner(before: ConsumerStream, end: StreamEnd, signal: AbortSignal): Promise<Sequel> {
    if (end.why === "moved") {
      return end.mayBeProbe && (await this.#isStillOwner(before.owner, signal)) ? "subscribe" : "moved";
    }
    if (end.why === "resubscribe") {
      await Promise.all([sleep(endedMs, signal), end.after && untilAborted(end.after, signal)]);
      return "subscribe";
    }
    if (end.why === "renew") {
      await sleep(endedMs, signal);
      return this.#reopen(before, signal).catch(() => "moved");
    }
    // Another consumer of this name may have taken over.
    const contest = this.#contest(before, end, signal);
    const isRuled = await this.#rules.find((rule) => rule.standBy)?.standBy?.(this, contest);
    const isKnown = !isRuled && (await standBy(this.driver, contest));
    if (end.why !== "ended" || this.#state !== "attached" || signal.aborted) {
      return "moved";
    }
    // If this broker still serves the topic, the other consumer held the stream only briefly, so the application is not
    // notified.
    const again = isKnown && (await contest.take(onceSettled(this)));
    return again || ((await this.driver.isOwner(before.owner, signal).catch(() => false)) ? "subscribe" : "moved");
  }

  /** On a slow link, a health check can show a standby's probe before the end of the stream arrives. */
  #isStillOwner(owner: Owner, signal: AbortSignal): Promise<boolean> {
    this.driver.forgetOwner(owner, judgeConsumer("ReceiveMessages", notServed(owner), this.options.topicName).error);
    return this.driver.isOwner(owner, signal).catch(() => false);
  }

  /** Opens a new stream for a consumer whose stream this session has ended. */
  #reopen(consumer: ConsumerRef, signal: AbortSignal): Promise<Sequel> {
    // If the consumer is still alive, either the broker has not noticed that the stream ended or another consumer has
    // subscribed. In both cases, a new stream would not receive the consumer's messages without a new Subscribe.
    return this.#named<Sequel>(signal, async () =>
      (await this.isAlive(consumer)) ? "subscribe" : this.driver.receive(consumer, this, signal),
    );
  }

  #contest(consumer: ConsumerRef, end: StreamEnd, signal: AbortSignal): Contest {
    const { topicName: topic, subscription, isNameUnique, listener } = this.options;
    this.#losses = now() - this.#openedAt < contestedMs ? this.#losses + 1 : 1;
    return {
      consumer,
      signal,
      isStandby: this.#state === "standby",
      mayBeTaken: end.why !== "failed" && !isNameUnique,
      ageMs: now() - this.#subscribedAt,
      losses: this.#losses,
      take: (taker) => this.#named(signal, () => this.driver.receive(consumer, taker, signal)).catch(() => undefined),
      concede: (isCertain) => {
        this.#state = "standby";
        this.lose(isCertain);
        if (isCertain) {
          listener.onEvent?.({ type: "standby" });
          this.driver.events.emit({ type: "standby", topic, subscription });
        }
      },
    };
  }
}

function notServed({ target }: Owner): CallFailure {
  return new CallFailure("refused", `${target.url} no longer serves the topic`);
}

type Sequel = ConsumerStream | "subscribe" | "moved";
