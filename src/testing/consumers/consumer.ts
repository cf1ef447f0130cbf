import { now } from "../../lib/time.ts";
import type { LogEntry, QueuedEntry } from "./stored-message.ts";

/** A consumer and its delivery queue. The subscription remembers the consumer by name until it is closed or expires. */
export interface Consumer {
  readonly id: bigint;
  readonly name: string;
  /** Key patterns of a KeyShared consumer. An empty list matches all keys. */
  keyFilters: readonly string[];
  /** Whether the consumer has an open ReceiveMessages stream. */
  isActive(): boolean;
  /** Milliseconds since the last Subscribe or disconnection, or 0 while the consumer is active. */
  disconnectedMs(): number;
  /** Milliseconds since the last sign of life: an open stream, a Subscribe or a HealthCheck. */
  idleMs(): number;
  /** Records a HealthCheck. */
  keepAlive(): void;
  /** Queues a message. Returns `false` if `capacity` messages are already unread. */
  offer(entry: QueuedEntry, capacity: number): boolean;
  /** Resolves when a message is read or the client disconnects. */
  waitForChange(): Promise<void>;
  /** Number of queued messages that the stream has not read yet. */
  unreadCount(): number;
  /** Whether the message at `offset` of a reliable topic is queued and unread. */
  hasUnread(offset: bigint): boolean;
  /** Number of reads from the consumer's queue so far. */
  readCount(): number;
  /** Truncates the queue of unread messages, keeping the first `length` entries. Returns the others. */
  truncateQueue(length: number): LogEntry[];
  /**
   * Handles a repeated Subscribe call for this consumer. Its open stream, if any, ends after the queued messages. The
   * consumer keeps its unacknowledged messages.
   */
  resume(): void;
  /** Opens a stream and ends the previous one. */
  attach(): Attachment;
  /** Handles the removal of the consumer or its subscription. Unless `endsStream` is set, the stream stays open but delivers nothing. */
  remove(endsStream: boolean): void;
}

/** The consumer's side of a ReceiveMessages call. */
export interface Attachment {
  /** Resolves to the next message, or to `undefined` when the stream has ended. */
  next(): Promise<QueuedEntry | undefined>;
  /** Handles a client disconnect. Returns `false` if this stream had already ended or been replaced. */
  detach(): boolean;
}

/** Creates a consumer, which is inactive until its stream opens. `onDisconnected` is called whenever it loses its stream. */
export function createConsumer(
  id: bigint,
  name: string,
  keyFilters: readonly string[],
  onDisconnected: () => void,
): Consumer {
  const unread: QueuedEntry[] = [];
  let readCount = 0;
  let activeStream: { end(lastEntries?: QueuedEntry[]): void } | undefined;
  let disconnectedAt: number | undefined = now();
  const disconnectedMs = () => (disconnectedAt === undefined ? 0 : now() - disconnectedAt);
  let checkedAt = Number.NEGATIVE_INFINITY;
  // `onQueued` is called when a message is queued, and `changeWaiters` when one is read.
  let onQueued = () => {};
  let changeWaiters: (() => void)[] = [];

  function notifyChange(): void {
    const waiters = changeWaiters;
    changeWaiters = [];
    for (const resolve of waiters) {
      resolve();
    }
  }

  return {
    id,
    name,
    keyFilters,
    isActive: () => disconnectedAt === undefined,
    disconnectedMs,
    idleMs: () => Math.min(disconnectedMs(), now() - checkedAt),
    keepAlive() {
      checkedAt = now();
    },
    offer(entry, capacity) {
      if (unread.length >= capacity) {
        return false;
      }
      unread.push(entry);
      onQueued();
      return true;
    },
    waitForChange: () => new Promise((resolve) => changeWaiters.push(resolve)),
    unreadCount: () => unread.length,
    hasUnread: (offset) => unread.some((entry) => entry.offset === offset),
    readCount: () => readCount,
    truncateQueue: (length) => unread.splice(length),
    resume() {
      disconnectedAt = now();
      activeStream?.end(unread.splice(0));
      notifyChange();
      onDisconnected();
    },
    attach() {
      activeStream?.end();
      disconnectedAt = undefined;
      /** Set when the stream ends, to the messages that it still delivers. */
      let remaining: QueuedEntry[] | undefined;
      const stream = {
        end(lastEntries: QueuedEntry[] = []) {
          remaining = lastEntries;
          activeStream = undefined;
          onQueued();
        },
      };
      activeStream = stream;
      return {
        async next() {
          while (!remaining && unread.length === 0) {
            await new Promise<void>((resolve) => (onQueued = resolve));
          }
          const entry = (remaining ?? unread).shift();
          readCount++;
          notifyChange();
          return entry;
        },
        detach() {
          if (activeStream !== stream) {
            return false;
          }
          stream.end();
          disconnectedAt = now();
          notifyChange();
          onDisconnected();
          return true;
        },
      };
    },
    remove(endsStream) {
      disconnectedAt ??= now();
      if (endsStream) {
        activeStream?.end();
      }
      notifyChange();
    },
  };
}
