import type { Message } from "@danube-messaging/client";
import type { BugWindows } from "./bug-windows.ts";
import type { Accepted } from "./ledger.ts";

/** What was done with a message, and when. */
interface Handling {
  /** The subscription object that gave it, which is opened and closed as a process is started and ended. */
  readonly consumer: Consumer;
  readonly begunAt: number;
  endedAt?: number;
  isHandled?: boolean;
}

/** A subscription object, as it is known here. */
export interface Consumer {
  readonly name: string;
  /** When it was closed, or began to be. */
  closedAt?: number;
  isKeyShared?: boolean;
  /** It was given time to acknowledge what was handled. */
  isClosedWell?: boolean;
}

/** A message in a broker's log. */
interface Logged {
  readonly topic: string;
  readonly offset: number;
  readonly publishedAt: number;
  readonly key: string | undefined;
  readonly text: string;
  readonly handlings: Handling[];
}

/** What has to be handled in order: everything in a partition, what has the same key there, or nothing. */
export type Strand = "partition" | "key" | undefined;

/** What a subscription's messages came to. Everything but the counts must be empty. */
export interface HandledAccount {
  /** Messages that the broker has accepted, each once. */
  accepted: number;
  /** Of messages that say which they are, how many the broker has accepted again. */
  copies: number;
  /** Messages that were lost inside the window of a broker bug, by the name of that bug. */
  excused: Record<string, number>;
  /** Messages that were handled more than once, once for each time too many. */
  repeats: number;
  /** Handlers that have failed, or were given up. */
  failures: number;
  wrong: string[];
}

/**
 * Follows the messages of one subscription from the broker's log to their handlers, whichever consumer they are given to. They are known by their
 * offsets: a message that was published twice is two. With `isMarked`, from a producer with `deduplicate`, it is one, and is handled once.
 */
export class HandledLedger {
  readonly #strand: Strand;
  readonly #elapsed: () => number;
  readonly #isMarked: boolean;
  readonly #bugs: BugWindows | undefined;
  readonly #messages = new Map<string, Logged>();
  readonly #newest = new Map<string, Logged>();
  readonly #wrong: string[] = [];
  #handled = 0;
  #failures = 0;

  /** `bugs`: only for brokers that have any. */
  constructor(strand: Strand, elapsed: () => number, isMarked = false, bugs?: BugWindows) {
    this.#bugs = bugs;
    this.#strand = strand;
    this.#elapsed = elapsed;
    this.#isMarked = isMarked;
  }

  /** Different messages that were handled. */
  count(): number {
    return this.#handled;
  }

  /** A handler begins with a message. Gives what is to be told when it ends: whether it has handled it. */
  begin(consumer: Consumer, message: Message): (isHandled: boolean) => void {
    const topic = message.partition === undefined ? message.topic : `${message.topic}-part-${message.partition}`;
    const known = this.#of(topic, message);
    const before = known.handlings.filter((one) => one.consumer === consumer);
    const handling: Handling = { consumer, begunAt: this.#elapsed() };
    known.handlings.push(handling);
    if (before.some(({ isHandled }) => isHandled)) {
      this.#note(known, "came again to a consumer that had handled it");
    } else if (before.some(({ endedAt }) => endedAt === undefined)) {
      this.#note(known, "came again to a consumer that was handling it");
    }
    return (isHandled) => {
      handling.endedAt = this.#elapsed();
      handling.isHandled = isHandled;
      if (!isHandled) {
        this.#failures++;
      } else if (known.handlings.filter((one) => one.isHandled).length === 1) {
        this.#handled++;
        this.#inOrder(known);
      }
    };
  }

  #of(topic: string, message: Message): Logged {
    const offset = message.offset ?? -1;
    const text = message.text();
    const name = this.#nameOf(topic, offset, text);
    let known = this.#messages.get(name);
    if (!known) {
      known = { topic, offset, publishedAt: message.publishedAt.getTime(), key: message.key, text, handlings: [] };
      this.#messages.set(name, known);
    }
    return known;
  }

  #nameOf(topic: string, offset: number, text: string): string {
    if (this.#isMarked) {
      return `${topic} #${text}`;
    }
    // A log that is lost begins at 0 again.
    return this.#bugs ? `${topic} ${offset} #${text}` : `${topic} ${offset}`;
  }

  /** Those of these messages that were not handled. */
  missing(accepted: readonly Accepted[]): Accepted[] {
    const handled = new Set(
      [...this.#messages.values()]
        .filter(({ handlings }) => handlings.some(({ isHandled }) => isHandled))
        .map(({ text }) => text),
    );
    return accepted.filter(({ text }) => !handled.has(text));
  }

  /** The account of brokers with bugs: every acknowledged message was handled, unless a bug excuses its loss. */
  accountOf(accepted: readonly Accepted[]): HandledAccount {
    const wrong = [...this.#wrong];
    const messages = [...this.#messages.values()];
    const known = new Map(messages.map((message) => [message.text, message]));
    const excused: Record<string, number> = {};
    for (const { text, topic, at } of this.missing(accepted)) {
      const bug = this.#bugs?.bugAt(topic, at);
      const message = known.get(text);
      if (bug) {
        excused[bug] = (excused[bug] ?? 0) + 1;
      } else {
        wrong.push(
          `#${text} (${topic}) was accepted, and not handled: ${message ? historyOf(message) : "it never came"}`,
        );
      }
    }
    const repeats = messages.reduce(
      (sum, { handlings }) => sum + Math.max(0, handlings.filter(({ isHandled }) => isHandled).length - 1),
      0,
    );
    return { accepted: accepted.length, copies: 0, excused, repeats, failures: this.#failures, wrong };
  }

  #inOrder(message: Logged): void {
    if (this.#strand === undefined) {
      return;
    }
    const strand = this.#strand === "key" ? `${message.topic} ${message.key ?? ""}` : message.topic;
    const newest = this.#newest.get(strand);
    const isOfNewLog = this.#bugs && newest && message.publishedAt > newest.publishedAt;
    if (!newest || newest.offset <= message.offset || isOfNewLog) {
      this.#newest.set(strand, message);
    } else if (!this.#bugs?.bugAt(message.topic, Date.now())) {
      this.#note(message, `was handled behind offset ${newest.offset}`);
    }
  }

  #note(message: Logged, what: string): void {
    this.#wrong.push(`${nameOf(message)} ${what}: ${historyOf(message)}`);
  }

  /**
   * Holds what was handled against the log. `calmFrom`: the offsets from which on nothing was in the way: such a message is handled once. Only that
   * which a consumer handled last may come again when that is closed, one of each partition.
   */
  account(log: ReadonlyMap<string, readonly string[]>, calmFrom: ReadonlyMap<string, number>): HandledAccount {
    const wrong = [...this.#wrong];
    const left = new Set<string>();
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
          const what = `#${text} (${topic}, offset ${offset}) was accepted, and not handled`;
          wrong.push(`${what}: ${message ? historyOf(message) : "it never came"}`);
          continue;
        }
        if (message.text !== text) {
          wrong.push(`${nameOf(message)} is #${text} in the log: ${historyOf(message)}`);
        }
        repeats += handlings.length - 1;
        // Handlers of a subscription that is closed without waiting for them may end when the next one has the message.
        const [first, second] = handlings;
        if (this.#isMarked && first && second && (first.endedAt ?? 0) < (first.consumer.closedAt ?? second.begunAt)) {
          wrong.push(`${nameOf(message)} was handled again: ${historyOf(message)}`);
        }
        if (offset < (calmFrom.get(topic) ?? Number.POSITIVE_INFINITY)) {
          continue;
        }
        for (const { consumer, endedAt = 0 } of handlings.slice(0, -1)) {
          if (consumer.isKeyShared && endedAt >= (consumer.closedAt ?? Number.POSITIVE_INFINITY)) {
            // Acknowledged after the end of its stream: the next consumer may have it by then.
            continue;
          }
          const last = `${consumer.name} ${topic}`;
          if (!consumer.isClosedWell || left.has(last)) {
            wrong.push(`${nameOf(message)} was handled ${handlings.length} times for no reason: ${historyOf(message)}`);
          }
          left.add(last);
        }
      }
    }
    return { accepted, copies, excused: {}, repeats, failures: this.#failures, wrong };
  }
}

function nameOf({ text, topic, offset, key }: Logged): string {
  return `#${text} (${topic}, offset ${offset}${key === undefined ? "" : `, ${key}`})`;
}

/** What happened to it, with the milliseconds of the round's log. */
function historyOf({ handlings }: Logged): string {
  return handlings
    .map(({ consumer: { name, closedAt }, begunAt, endedAt, isHandled }) => {
      const end = endedAt === undefined ? "being handled" : `${isHandled ? "handled" : "failed"} at ${endedAt}`;
      return `${name} got it at ${begunAt}, ${end}${closedAt === undefined ? "" : `, closed at ${closedAt}`}`;
    })
    .join("; ");
}
