import type { TopicLog } from "../state/metadata.ts";
import type { BrokerFault } from "../types.ts";

/** The number of recent messages that real brokers read from memory instead of the log file. */
const cacheSize = 1_024;

/** A broker that restarts reads only its own log file. Any other owner reads the exported log, in any order. */
export function reopenLog(
  log: TopicLog,
  isRestart: boolean,
  exportedLength: number,
  faults: ReadonlySet<BrokerFault>,
): void {
  log.hiddenLength = isRestart && faults.has("restart-hides-moved-log") ? exportedLength : 0;
  log.swapped = isRestart ? log.swapped : undefined;
}

/** The stored messages at which a subscription stops, because of a bug. */
export class UnreadableMessages {
  readonly #log: TopicLog;
  readonly #faults: ReadonlySet<BrokerFault>;
  /** The cache is empty when a topic is loaded. */
  readonly #loadedLength: number;
  /** The offset of a message that has only just arrived, and has not been swapped. */
  #appending: number | undefined;

  constructor(log: TopicLog, faults: ReadonlySet<BrokerFault>) {
    this.#log = log;
    this.#faults = faults;
    this.#loadedLength = log.messages.length;
  }

  onAppended(offset: number): void {
    if (!this.#faults.has("concurrent-sends-disorder-log")) {
      return;
    }
    if (this.#appending === undefined) {
      this.#appending = offset;
      queueMicrotask(() => (this.#appending = undefined));
    } else {
      this.#log.swapped ??= new WeakSet();
      this.#log.swapped.add(this.#log.messages[this.#appending] as object);
      this.#appending = undefined;
    }
  }

  /** Returns the bug that prevents reading the message at `offset`, if any. */
  causeAt(offset: number): BrokerFault | undefined {
    const { messages, swapped, hiddenLength = 0 } = this.#log;
    const entry = messages[offset];
    if (entry && offset < hiddenLength) {
      return "restart-hides-moved-log";
    }
    const isCached = offset >= Math.max(this.#loadedLength, messages.length - cacheSize);
    return entry && swapped?.has(entry) && !isCached ? "concurrent-sends-disorder-log" : undefined;
  }
}
