import type { SendOptions } from "../producer/options.ts";
import type { Schema } from "../schema/schema.ts";
import type { DeadLetter } from "./dead-letter.ts";
import type { Contents } from "./tasks/contents.ts";

/** When and why a message is to come again; see {@link Message.nack}. */
export interface NackOptions {
  /** Milliseconds until then. Default: growing with each attempt, from 100 ms to 30 s. */
  delayMs?: number | undefined;
  /** For logs: it is told in the event `"handler-failed"`. */
  reason?: string | undefined;
}

/** A message of a subscription. `T`: what the schema's `decode` gives; without a schema, bytes. */
export interface Message<T = Uint8Array> {
  /** The decoded payload. If the schema cannot decode it, reading this throws `SCHEMA_REJECTED`, and copies of the message omit it. */
  readonly payload: T;
  /** The payload as it came. */
  readonly bytes: Uint8Array;
  /** The payload as UTF-8. */
  readonly text: () => string;
  /** The payload, parsed as JSON. Throws `SyntaxError` for what is none. */
  readonly json: <J = unknown>() => J;
  /** The attributes that went with it. */
  readonly attributes: Readonly<Record<string, string>>;
  /** The routing key, of messages that have one. */
  readonly key?: string | undefined;
  /** The topic, without the partition. */
  readonly topic: string;
  /** The partition, of a partitioned topic. */
  readonly partition?: number | undefined;
  /** The position in the topic or the partition. Only reliable topics have one. (The very first message of a non-reliable one may have 0: it looks like that of a reliable one.) It begins anew when the topic's broker was lost. */
  readonly offset?: number | undefined;
  /** The name of the producer that sent it. */
  readonly producer: string;
  /** When it was sent, by the producer's clock. */
  readonly publishedAt: Date;
  /** Names the message: the same on every delivery, and no other message has it. Keep it, to know what you have handled already. */
  readonly id: string;
  /** Counts how often this process was given the message, from 1. */
  readonly attempt: number;
  /** Where it comes from, if it is a dead letter: see the option `deadLetter` of `subscribe`. */
  readonly deadLetter?: DeadLetter | undefined;
  /** What an earlier attempt has kept by `checkpoint()`, here or in another process. */
  readonly checkpoint?: Contents | undefined;
  /**
   * Answers a request. Resolves without a reply once the request's deadline has passed. Rejects as `send` does, with
   * `TOPIC_NOT_FOUND` if there is no reply topic, and with `CANCELED` when the handler's `signal` aborts.
   */
  readonly reply: <R>(payload: R, options?: ReplyOptions<R>) => Promise<void>;
  /**
   * The message is handled: the broker will not send it again. Loops and `run` do this by themselves, unless the subscription has
   * `ack: "manual"`. Of several calls of `ack` and `nack` the first one counts.
   */
  readonly ack: () => void;
  /** The message is not handled: it comes again. The client keeps it until then, the broker is not told. */
  readonly nack: (options?: NackOptions) => void;
}

/** Options of `message.reply`. */
export interface ReplyOptions<R = unknown> extends Pick<SendOptions, "attributes"> {
  /** Encodes the reply. Nothing is registered. Default: bytes and strings as they are, other values as JSON. */
  schema?: Schema<R, unknown> | undefined;
}
