import type { DanubeError, DanubeEvent, MessageId, Order, Resend } from "@danube-messaging/client";

/** A message that a broker has acknowledged. */
export interface AcceptedSend {
  readonly text: string;
  /** The topic, or the partition. */
  readonly topic: string;
  /** When the message was sent (`sentAt`) and acknowledged (`at`), in milliseconds since the Unix epoch. */
  readonly sentAt: number;
  readonly at: number;
}

/** A message passed to `send`. */
interface SendRecord {
  readonly n: number;
  readonly key: string | undefined;
  state: "pending" | "acknowledged" | DanubeError;
}

/** A received message. */
export interface ReceivedMessage {
  /** The topic, or the partition. */
  topic: string;
  /** The payload. */
  text: string;
}

/** The results of one topic. `lost` and `violations` must be empty. */
export interface SendReport {
  sent: number;
  acknowledged: number;
  failed: Record<"not-sent" | "unknown" | "rejected", number>;
  /** Number of extra copies received. */
  duplicates: number;
  /** Number of retries after an unknown outcome, which is the upper bound for duplicates. */
  resent: number;
  /** Messages that were acknowledged but not received. */
  lost: number[];
  /** Number of lost messages that are in the broker's log but were not delivered. */
  undelivered: number;
  violations: string[];
}

/**
 * Tracks the numbered messages of one topic, and compares each send result with what the consumer received. Each
 * payload is the message's number.
 */
export class Ledger {
  readonly #accepted: AcceptedSend[] = [];
  readonly #sent: SendRecord[] = [];
  readonly #order: Order;
  readonly #resend: Resend;
  #resent = 0;
  #pending = 0;

  constructor({ order, resend }: { order: Order; resend: Resend }) {
    this.#order = order;
    this.#resend = resend;
  }

  /** The next message's payload. */
  next(): string {
    return String(this.#sent.length);
  }

  /** Tracks the message that was just sent. Never rejects. */
  async follow(sending: Promise<MessageId>, key?: string): Promise<void> {
    const message: SendRecord = { n: this.#sent.length, key, state: "pending" };
    this.#sent.push(message);
    this.#pending++;
    const sentAt = Date.now();
    try {
      const { topic, partition } = await sending;
      message.state = "acknowledged";
      const name = partition === undefined ? topic : `${topic}-part-${partition}`;
      this.#accepted.push({ text: String(message.n), topic: name, sentAt, at: Date.now() });
    } catch (error) {
      message.state = error as DanubeError;
    }
    this.#pending--;
  }

  /** Records an event for this topic or one of its partitions. */
  recordEvent(event: DanubeEvent): void {
    if (event.type === "retrying" && event.error.outcome === "unknown") {
      this.#resent++;
    }
  }

  /** Number of unsettled sends. */
  pending(): number {
    return this.#pending;
  }

  count(): number {
    return this.#sent.length;
  }

  /** The acknowledged messages. */
  accepted(): readonly AcceptedSend[] {
    return this.#accepted;
  }

  /** `received` lists the consumed messages in order of arrival. */
  report(received: readonly ReceivedMessage[]): SendReport {
    const times = new Map<number, number>();
    const violations: string[] = [];
    const failed = { "not-sent": 0, unknown: 0, rejected: 0 };
    const lost: number[] = [];
    let acknowledged = 0;
    let duplicates = 0;
    for (const { text } of received) {
      const n = Number(text);
      if (this.#sent[n] === undefined || String(n) !== text) {
        violations.push(`${JSON.stringify(text)} was received but never sent`);
      }
      times.set(n, (times.get(n) ?? 0) + 1);
    }
    for (const { n, state } of this.#sent) {
      const count = times.get(n) ?? 0;
      duplicates += Math.max(0, count - 1);
      if (state === "pending") {
        violations.push(`#${n} is not settled`);
      } else if (state === "acknowledged") {
        acknowledged++;
        if (count === 0) {
          lost.push(n);
        }
      } else if (state.outcome === undefined || state.code === undefined) {
        violations.push(`#${n} failed with ${String(state)}, which has no outcome`);
      } else {
        failed[state.outcome]++;
        if (state.outcome !== "unknown" && count > 0) {
          violations.push(`#${n} was received despite outcome ${state.outcome} (${state.code})`);
        }
      }
      if (this.#resend === "never" && count > 1) {
        violations.push(`#${n} was received ${count} times despite resend: "never"`);
      }
    }
    if (duplicates > this.#resent) {
      violations.push(`${duplicates} duplicates, but only ${this.#resent} retries after an unknown outcome`);
    }
    violations.push(...this.#findOrderViolations(received));
    return {
      sent: this.#sent.length,
      acknowledged,
      failed,
      duplicates,
      resent: this.#resent,
      lost,
      undelivered: 0,
      violations,
    };
  }

  /** Checks that acknowledged messages first arrive in send order. Failed sends may arrive late. */
  #findOrderViolations(received: readonly ReceivedMessage[]): string[] {
    const newest = new Map<string, number>();
    const seen = new Set<number>();
    const violations: string[] = [];
    for (const { topic, text } of this.#order === "none" ? [] : received) {
      const message = this.#sent[Number(text)];
      if (!message || seen.has(message.n) || message.state !== "acknowledged") {
        continue;
      }
      seen.add(message.n);
      // Messages without a key are ordered as if they shared one key.
      const orderKey = this.#order === "key" ? `${topic} ${message.key ?? ""}` : topic;
      const before = newest.get(orderKey) ?? -1;
      if (message.n < before) {
        violations.push(`#${message.n} arrived out of order, after #${before}`);
      }
      newest.set(orderKey, Math.max(before, message.n));
    }
    return violations;
  }
}
