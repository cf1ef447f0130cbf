import type { Message } from "@danube-messaging/client";
import type { ExceptionName } from "../../support/exceptions.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { AcceptedSend } from "./ledger.ts";

/** One attempt to handle a message. */
interface Handling {
  /** The subscription object that delivered the message. Opening and closing one simulates a process restart. */
  readonly consumer: Consumer;
  readonly startedAt: number;
  endedAt?: number;
  isHandled?: boolean;
}

/** The ledger's record of a subscription object. */
export interface Consumer {
  readonly name: string;
  /** When close() was called. */
  closedAt?: number;
}

/** A message in a broker's log. */
interface MessageRecord {
  readonly topic: string;
  readonly offset: number;
  readonly publishedAt: number;
  readonly key: string | undefined;
  readonly text: string;
  readonly handlings: Handling[];
}

/** The scope of the ordering guarantee: a partition, a key within a partition, or none. */
export type OrderScope = "partition" | "key" | undefined;

/** The results of one subscription. `violations` must be empty. */
export interface HandlingReport {
  /** Number of distinct messages that the broker accepted. */
  accepted: number;
  /** Number of duplicates that the broker accepted of messages with a deduplication ID. */
  copies: number;
  /** Number of messages whose loss or reordering each exception has excused. */
  excused: Partial<Record<ExceptionName, number>>;
  /** Number of times that a message was handled after its first success. */
  repeats: number;
  /** Number of handler calls that failed or were aborted. */
  failures: number;
  violations: string[];
}

/**
 * Tracks the messages of one subscription from the broker's log to their handlers, across all consumers. Messages are
 * identified by offset, so one that was published twice counts as two. With `isDeduplicated` (the producer uses
 * `deduplicate`), it counts as one and must be handled once.
 */
export class HandledLedger {
  readonly #orderScope: OrderScope;
  readonly #elapsed: () => number;
  readonly #isDeduplicated: boolean;
  readonly #bugs: BugWindows | undefined;
  readonly #messages = new Map<string, MessageRecord>();
  readonly #newest = new Map<string, MessageRecord>();
  readonly #violations: string[] = [];
  readonly #excused: HandlingReport["excused"] = {};
  readonly #unseenRestarts: number[] = [];
  #handled = 0;
  #failures = 0;

  /** Pass `bugs` only for brokers with known bugs. */
  constructor(orderScope: OrderScope, elapsed: () => number, isDeduplicated = false, bugs?: BugWindows) {
    this.#bugs = bugs;
    this.#orderScope = orderScope;
    this.#elapsed = elapsed;
    this.#isDeduplicated = isDeduplicated;
  }

  /** Number of distinct messages handled. */
  count(): number {
    return this.#handled;
  }

  /** Records that a broker has restarted while all of a subscription's replicas were closed. */
  recordUnseenRestart(): void {
    this.#unseenRestarts.push(this.#elapsed());
  }

  /** Records the start of a handler. Returns a function that records its end and whether it succeeded. */
  begin(consumer: Consumer, message: Message): (isHandled: boolean) => void {
    const topic = message.partition === undefined ? message.topic : `${message.topic}-part-${message.partition}`;
    const record = this.#getOrCreateRecord(topic, message);
    const before = record.handlings.filter((handling) => handling.consumer === consumer);
    const handling: Handling = { consumer, startedAt: this.#elapsed() };
    record.handlings.push(handling);
    if (before.some(({ isHandled }) => isHandled)) {
      this.#addViolation(record, "was redelivered to a consumer that had already handled it");
    } else if (before.some(({ endedAt }) => endedAt === undefined)) {
      this.#addViolation(record, "was redelivered to a consumer that was still handling it");
    }
    return (isHandled) => {
      handling.endedAt = this.#elapsed();
      handling.isHandled = isHandled;
      if (!isHandled) {
        this.#failures++;
      } else if (record.handlings.filter((handling) => handling.isHandled).length === 1) {
        this.#handled++;
        this.#checkOrder(record);
      }
    };
  }

  #getOrCreateRecord(topic: string, message: Message): MessageRecord {
    const offset = message.offset ?? -1;
    const text = message.text();
    const name = this.#nameOf(topic, offset, text);
    let record = this.#messages.get(name);
    if (!record) {
      record = { topic, offset, publishedAt: message.publishedAt.getTime(), key: message.key, text, handlings: [] };
      this.#messages.set(name, record);
    }
    return record;
  }

  #nameOf(topic: string, offset: number, text: string): string {
    if (this.#isDeduplicated) {
      return `${topic} #${text}`;
    }
    // Offsets restart at 0 after a log is lost.
    return this.#bugs ? `${topic} ${offset} #${text}` : `${topic} ${offset}`;
  }

  /** Returns the accepted messages that were not handled. */
  missing(accepted: readonly AcceptedSend[]): AcceptedSend[] {
    const handled = new Set(
      [...this.#messages.values()]
        .filter(({ handlings }) => handlings.some(({ isHandled }) => isHandled))
        .map(({ text }) => text),
    );
    return accepted.filter(({ text }) => !handled.has(text));
  }

  /** For brokers with bugs: checks that every acknowledged message was handled, unless a bug excuses its loss. */
  reportFor(accepted: readonly AcceptedSend[]): HandlingReport {
    const violations = [...this.#violations];
    const messages = [...this.#messages.values()];
    const byText = new Map(messages.map((message) => [message.text, message]));
    const excused = { ...this.#excused };
    for (const { text, topic, at } of this.missing(accepted)) {
      const bug = this.#bugs?.bugAt(topic, at);
      const message = byText.get(text);
      if (bug) {
        excused[bug] = (excused[bug] ?? 0) + 1;
      } else {
        violations.push(
          `#${text} (${topic}) was accepted but not handled: ${message ? historyOf(message) : "never delivered"}`,
        );
      }
    }
    const repeats = messages.reduce(
      (sum, { handlings }) => sum + Math.max(0, handlings.filter(({ isHandled }) => isHandled).length - 1),
      0,
    );
    return { accepted: accepted.length, copies: 0, excused, repeats, failures: this.#failures, violations };
  }

  #checkOrder(message: MessageRecord): void {
    if (this.#orderScope === undefined) {
      return;
    }
    const orderKey = this.#orderScope === "key" ? `${message.topic} ${message.key ?? ""}` : message.topic;
    const newest = this.#newest.get(orderKey);
    const isFromNewLog = this.#bugs && newest && message.publishedAt > newest.publishedAt;
    if (!newest || newest.offset <= message.offset || isFromNewLog) {
      this.#newest.set(orderKey, message);
    } else if (!this.#bugs?.bugAt(message.topic, Date.now())) {
      this.#addViolation(message, `was handled out of order, behind offset ${newest.offset}`);
    }
  }

  #excuse(exception: ExceptionName): void {
    this.#excused[exception] = (this.#excused[exception] ?? 0) + 1;
  }

  #addViolation(message: MessageRecord, description: string): void {
    this.#violations.push(`${nameOf(message)} ${description}: ${historyOf(message)}`);
  }

  /**
   * Compares the handled messages with the log. `faultFreeFrom` holds the first offset of the fault-free phase, in which
   * each message must be handled once.
   */
  report(log: ReadonlyMap<string, readonly string[]>, faultFreeFrom: ReadonlyMap<string, number>): HandlingReport {
    const violations = [...this.#violations];
    let accepted = 0;
    let copies = 0;
    let repeats = 0;
    for (const [topic, texts] of log) {
      const seen = new Set<string>();
      for (const [offset, text] of texts.entries()) {
        const name = this.#nameOf(topic, offset, text);
        if (seen.has(name)) {
          copies++;
          continue;
        }
        seen.add(name);
        accepted++;
        const message = this.#messages.get(name);
        const handlings = message?.handlings.filter(({ isHandled }) => isHandled) ?? [];
        if (!message || handlings.length === 0) {
          const description = `#${text} (${topic}, offset ${offset}) was accepted but not handled`;
          violations.push(`${description}: ${message ? historyOf(message) : "never delivered"}`);
          continue;
        }
        if (message.text !== text) {
          violations.push(`${nameOf(message)} is #${text} in the log: ${historyOf(message)}`);
        }
        repeats += handlings.length - 1;
        // If close() does not wait for handlers, they may finish after the next consumer has received the message.
        const [first, second] = handlings;
        if (
          this.#isDeduplicated &&
          first &&
          second &&
          (first.endedAt ?? 0) < (first.consumer.closedAt ?? second.startedAt)
        ) {
          if (this.#unseenRestarts.some((time) => first.startedAt <= time && time <= second.startedAt)) {
            this.#excuse("a restart while replicas are closed looks like a seek");
          } else {
            violations.push(`${nameOf(message)} was handled again: ${historyOf(message)}`);
          }
        }
        if (offset >= (faultFreeFrom.get(topic) ?? Number.POSITIVE_INFINITY) && handlings.length > 1) {
          violations.push(
            `${nameOf(message)} was unexpectedly handled ${handlings.length} times: ${historyOf(message)}`,
          );
        }
      }
    }
    return { accepted, copies, excused: this.#excused, repeats, failures: this.#failures, violations };
  }
}

function nameOf({ text, topic, offset, key }: MessageRecord): string {
  return `#${text} (${topic}, offset ${offset}${key === undefined ? "" : `, ${key}`})`;
}

/** Describes each attempt to handle the message. Times are milliseconds, as in the round's log. */
function historyOf({ handlings }: MessageRecord): string {
  return handlings
    .map(({ consumer: { name, closedAt }, startedAt, endedAt, isHandled }) => {
      const end = endedAt === undefined ? "being handled" : `${isHandled ? "handled" : "failed"} at ${endedAt}`;
      return `${name} received it at ${startedAt}, ${end}${closedAt === undefined ? "" : `, closed at ${closedAt}`}`;
    })
    .join("; ");
}
