import { now } from "../../lib/time.ts";
import type { Stored } from "./stored-message.ts";

/** A consumer and its delivery queue. The subscription remembers the consumer by name until the topic is unloaded. */
export interface Consumer {
  readonly id: bigint;
  readonly name: string;
  /** Key patterns of a KeyShared consumer. An empty list matches all keys. */
  readonly keyFilters: readonly string[];
  /**
   * Whether the consumer counts as connected. A consumer is connected from its Subscribe call until the client closes
   * the stream. In Danube 0.17 or later, it is not connected until the stream opens.
   */
  isActive(): boolean;
  /** Whether the consumer has an open ReceiveMessages stream. */
  isAttached(): boolean;
  /** Milliseconds since the client disconnected, or 0 while the consumer is active. */
  awayMs(): number;
  /** Duration of the longest disconnection, including the current one. */
  longestAwayMs(): number;
  /** Queues a message. Returns `false` if `capacity` messages are already unread. */
  offer(stored: Stored, capacity: number): boolean;
  /** Resolves when a message is read or the client disconnects. */
  changed(): Promise<void>;
  /** Number of queued messages that the stream has not read yet. */
  unread(): number;
  /** Whether the message at `offset` of a reliable topic is queued and unread. */
  hasUnread(offset: bigint): boolean;
  /** Number of reads from the consumer's queue so far. */
  readCount(): number;
  /** Truncates the queue of unread messages, keeping the first `oldest` entries. */
  keep(oldest: number): void;
  /** Handles a repeated Subscribe call for this consumer, and ends the consumer's open stream, if any. */
  resume(): void;
  /** Opens a stream and ends the previous one. */
  attach(): Attachment;
  /** Handles a topic unload. Unless `endsStream` is set, the stream stays open but delivers nothing. */
  remove(endsStream: boolean): void;
}

/** The consumer's side of a ReceiveMessages call. */
export interface Attachment {
  /** Resolves to the next message, or to `undefined` when the stream has ended. */
  next(): Promise<Stored | undefined>;
  /** Handles a client disconnect. Returns `false` if this stream had already ended or been replaced. */
  detach(): boolean;
}

/** Creates a consumer. If `presentByStream` is set, the consumer is inactive until its stream is open. */
export function createConsumer(
  id: bigint,
  name: string,
  keyFilters: readonly string[],
  presentByStream: boolean,
): Consumer {
  const unread: Stored[] = [];
  let readCount = 0;
  let attached: { end(): void } | undefined;
  const withoutStream = () => (presentByStream ? now() : undefined);
  let leftAt: number | undefined = withoutStream();
  const awayMs = () => (leftAt === undefined ? 0 : now() - leftAt);
  let longestAwayMs = 0;
  // `onUnread` is called when a message is queued, and `onChange` when one is read.
  let onUnread = () => {};
  let onChange: (() => void)[] = [];

  function change(): void {
    const waiting = onChange;
    onChange = [];
    for (const resolve of waiting) {
      resolve();
    }
  }

  return {
    id,
    name,
    keyFilters,
    isActive: () => leftAt === undefined,
    isAttached: () => attached !== undefined,
    awayMs,
    longestAwayMs: () => Math.max(longestAwayMs, awayMs()),
    offer(stored, capacity) {
      if (unread.length >= capacity) {
        return false;
      }
      unread.push(stored);
      onUnread();
      return true;
    },
    changed: () => new Promise((resolve) => onChange.push(resolve)),
    unread: () => unread.length,
    hasUnread: (offset) => unread.some((stored) => stored.offset === offset),
    readCount: () => readCount,
    keep: (oldest) => void unread.splice(oldest),
    resume() {
      longestAwayMs = Math.max(longestAwayMs, awayMs());
      leftAt = withoutStream();
      attached?.end();
      change();
    },
    attach() {
      attached?.end();
      leftAt = undefined;
      let ended = false;
      const stream = {
        end() {
          ended = true;
          attached = undefined;
          onUnread();
        },
      };
      attached = stream;
      return {
        async next() {
          while (!ended && unread.length === 0) {
            await new Promise<void>((resolve) => (onUnread = resolve));
          }
          const stored = ended ? undefined : unread.shift();
          readCount++;
          change();
          return stored;
        },
        detach() {
          if (attached !== stream) {
            return false;
          }
          stream.end();
          leftAt = now();
          change();
          return true;
        },
      };
    },
    remove(endsStream) {
      leftAt ??= now();
      if (endsStream) {
        attached?.end();
      }
      change();
    },
  };
}
