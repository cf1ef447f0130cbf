import { DanubeError } from "../../errors.ts";
import { noLongerNeeded } from "../../lib/abort.ts";
import { nextMicrotask } from "../../lib/event-loop.ts";
import { now } from "../../lib/time.ts";
import { sleepUnref } from "../../lib/timers.ts";
import type { Input } from "../hooks.ts";
import type { QueueEntry } from "../pipeline/queue-entry.ts";
import type { GatedProducer, GatedSender, SendGate } from "../pipeline/send-gate.ts";
import type { SubscriptionBacklog } from "../types.ts";
import { Arrivals } from "./arrivals.ts";
import { type GateState, type Grant, type GrantSource, unreadGrant } from "./grant.ts";
import { WaitLimit } from "./wait-limit.ts";

/** The range of the pause between two readings while a subscription is behind. */
const minPollMs = 10;
const maxPollMs = 200;
/** A grant of this size ends a pause. Smaller ones also occur while sends proceed at the pace of a slow consumer. */
const ampleCredit = 64;
/** How long nothing delays the sends after readings have proved too slow or impossible. */
const longIdleMs = 5_000;
/** A slow producer defers its readings for at most this long, so that other partitions can share them. */
const maxDeferMs = 1_000;

/** Lets a partition's messages pass while it has credit, and otherwise holds them, but never until they fail. */
export class BacklogGate implements SendGate, GateState {
  started = 0;
  acknowledged = 0;
  settled = 0;
  sent = 0;
  readonly #producer: GatedProducer;
  readonly #sender: GatedSender;
  readonly #source: GrantSource;
  readonly #held = new Set<QueueEntry>();
  readonly #arrivals = new Arrivals();
  readonly #limit: WaitLimit;
  #credit: number;
  /** The remaining credit at which the next reading starts, so that sends do not have to wait for it. */
  #readAt: number;
  #isIdle = false;
  /** From when sends use the credit. */
  #creditStartsAt = now();
  /** Set during a reading. Aborting it ends the deferral. */
  #reading: AbortController | undefined;
  /** The pause before the next reading. */
  #pollMs = 0;
  /** That of the latest send. */
  #input: Input | undefined;
  /** The messages that have a signal, or come from a handler. */
  readonly #urgent = new WeakSet<QueueEntry>();
  #isLatestUrgent = false;
  /** Set once a bulk command has failed. No later message may overtake those that it must send again. */
  #failure: string | undefined;

  constructor(producer: GatedProducer, sender: GatedSender, source: GrantSource) {
    this.#producer = producer;
    this.#sender = sender;
    this.#source = source;
    // A bulk command that is resumed too early finds a full backlog.
    this.#credit = producer.options.bulk ? 0 : unreadGrant.credit;
    this.#readAt = this.#credit >> 2;
    const messages = { list: () => this.#unsent(), drainMs: sender.drainMs };
    this.#limit = new WaitLimit(messages, () => this.#giveUp("a send would otherwise time out"));
  }

  onQueued(entry: QueueEntry): void {
    const producer = this.#producer;
    this.#input = producer.captureInput?.(producer.options.topic);
    this.#isLatestUrgent = entry.isCancelable || this.#input?.isHandler === true;
    if (this.#isLatestUrgent) {
      this.#urgent.add(entry);
    }
    this.#arrivals.onSend(producer.pendingCount(), this.isPaced());
    this.#limit.add(entry, this.#input?.timeouts);
  }

  pass(entry: QueueEntry): boolean {
    const mayPass = this.#held.size === 0 && this.#useCredit();
    if (!mayPass) {
      this.#held.add(entry);
      this.#limit.start();
      this.#reading?.abort(noLongerNeeded);
    }
    if (!this.#reading && (!mayPass || this.#credit === this.#readAt)) {
      void this.#readUntilReleased();
    }
    return mayPass;
  }

  onSettled(entry: QueueEntry, error: { readonly code: string } | undefined): boolean {
    if (!error || !this.#held.delete(entry)) {
      this.settled++;
      this.acknowledged += error ? 0 : 1;
      return false;
    }
    if (error.code === "CANCELED" && !this.#producer.options.bulk) {
      // A signal does not reveal its time limit, so the next send could fail too. Later, because it may cancel more.
      nextMicrotask(() => this.#giveUp("a send was canceled while it waited"));
    }
    if (this.#held.size === 0) {
      this.#limit.stop();
    }
    return true;
  }

  closeWithin(ms: number): void {
    this.#limit.closeWithin(ms);
  }

  isFull(extra: number): boolean {
    const unsent = this.#sender.pendingCount() - (this.started - this.settled) + extra;
    return !this.#isIdle && unsent >= Math.max(1, this.#credit);
  }

  isWaiting(): boolean {
    return this.#held.size > 0;
  }

  backlogs(): SubscriptionBacklog[] {
    return this.#source.backlogs().map((backlog) => ({ ...backlog, isWaiting: backlog.isWaiting && this.isWaiting() }));
  }

  isPaced(): boolean {
    return this.#producer.options.bulk !== undefined || this.#producer.isPaced();
  }

  isRelayBehind(): boolean {
    return !this.isPaced() && this.#input?.isBackedUp() === true;
  }

  isUrgent(): boolean {
    return !this.isPaced() && (this.#isLatestUrgent || this.#unsent().some((entry) => this.#urgent.has(entry)));
  }

  /** Fails the unsent messages of a bulk command, and all later ones. */
  fail(message: string): void {
    this.#failure = message;
    for (const entry of this.#unsent().sort((a, b) => a.message.fields.sequence - b.message.fields.sequence)) {
      entry.drop(new DanubeError("BACKLOG_FULL", message, { outcome: "not-sent" }));
    }
  }

  #unsent(): QueueEntry[] {
    return [...this.#held, ...this.#sender.queued()];
  }

  #useCredit(): boolean {
    const isFree = this.#isIdle && now() < this.#creditStartsAt;
    if (this.#failure !== undefined || (!isFree && this.#credit <= 0)) {
      return false;
    }
    if (!isFree) {
      this.#credit--;
      this.sent++;
    }
    this.started++;
    return true;
  }

  async #readUntilReleased(): Promise<void> {
    do {
      const reading = new AbortController();
      this.#reading = reading;
      if (this.#pollMs > 0) {
        await sleepUnref(this.#pollMs);
      }
      // The rest of the credit should last a third as long as the part that has been used.
      const deferMs = this.#held.size > 0 ? 0 : Math.min(maxDeferMs, (now() - this.#creditStartsAt) / 8);
      const defer = () => (deferMs >= minPollMs ? sleepUnref(deferMs, reading.signal) : undefined);
      // Loading the code fails if a deploy has removed its file, which must not fail the sends.
      this.#apply(await this.#source.request(this, defer).catch(() => ({ ...unreadGrant, idleMs: longIdleMs })));
    } while (this.#held.size > 0);
    this.#reading = undefined;
  }

  #apply({ credit, idleMs, pollMs }: Grant): void {
    this.#credit = credit;
    this.sent = 0;
    this.#creditStartsAt = now() + (idleMs ?? 0);
    this.#isIdle = idleMs !== undefined;
    const isBehind = pollMs !== undefined;
    this.#readAt = isBehind ? -1 : credit >> (this.#isIdle ? 1 : 2);
    const backoffMs = Math.min(maxPollMs, credit === 0 ? 2 * this.#pollMs : this.#pollMs / 2);
    this.#pollMs = isBehind ? Math.max(minPollMs, pollMs, backoffMs) : 0;
    if (this.#failure !== undefined) {
      this.fail(this.#failure);
      return;
    }
    const wasWaiting = this.isWaiting();
    this.#releaseHeld();
    if (this.isWaiting() || (wasWaiting && isBehind)) {
      this.#onPause();
    } else if (credit >= ampleCredit) {
      this.#arrivals.onResume();
    }
  }

  #onPause(): void {
    if (this.#arrivals.onPause(this.#producer.pendingCount()) === "server") {
      // Over a long distance, the readings themselves can be too slow for a server.
      this.#isIdle = true;
      this.#creditStartsAt = now() + longIdleMs;
      this.#giveUp("new sends keep arriving while others wait");
    }
  }

  /** The credit covers the time until the next reading. */
  #giveUp(reason: string): void {
    this.#credit = Math.max(this.#credit, this.#held.size, unreadGrant.credit);
    this.#source.giveUp(reason, this.#credit);
    this.#pollMs = 0;
    this.#releaseHeld();
  }

  #releaseHeld(): void {
    for (const entry of this.#held) {
      if (!this.#useCredit()) {
        return;
      }
      this.#held.delete(entry);
      this.#sender.release(entry);
    }
    this.#limit.stop();
  }
}
