import type { Contents } from "../consumer/tasks/contents.ts";
import type { SendOptions } from "../producer/options.ts";
import type { PayloadDecoder, Schema } from "../schema/schema.ts";

/** Options of `createRequester`. `T`: the type of requests; `R`: that of replies. */
export interface RequesterOptions<T = unknown, R = Uint8Array> {
  /** Where requests go. One that does not exist is created, reliable. */
  topic: string;
  /** Encodes requests, as in `createProducer`. Default: bytes and strings as they are, other values as JSON. */
  schema?: Schema<T, unknown> | undefined;
  /** Decodes the `payload` of replies. Nothing is registered. Default: bytes. */
  replySchema?: PayloadDecoder<R> | undefined;
  /** Where replies come. Each client that uses it reads all of them. Default: `_replies` in the namespace of `topic`. */
  replyTopic?: string | undefined;
  /** The client's subscription there, which no other process may use at the same time. Default: a random name. */
  replySubscription?: string | undefined;
}

/** Options of `request`. */
export interface RequestOptions
  extends Pick<SendOptions, "key" | "attributes" | "controlAttributes" | "task" | "parent"> {
  /** How long to wait for the reply, in milliseconds. After that, consumers skip the request. Default 30,000. */
  timeoutMs?: number | undefined;
  /** Ends the wait with `CANCELED`. */
  signal?: AbortSignal | undefined;
}

/** The answer to a request. */
export interface Reply<R = Uint8Array> extends Contents {
  /** As `replySchema` decodes it. */
  readonly payload: R;
  /** The attributes that came with it. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** Sends requests to a topic, and waits for their replies. Its functions do not use `this`, so you can destructure it. */
export interface Requester<T = unknown, R = Uint8Array> {
  /**
   * Resolves with the first reply. Rejects as `send` does, and with `TIMEOUT`, with `HANDLER_FAILED` if the handler has failed each time, with
   * `SCHEMA_REJECTED` for a reply that does not fit, and with `CANCELED` when this client cancels its task.
   */
  readonly request: (payload: T, options?: RequestOptions) => Promise<Reply<R>>;
  /** Rejects the requests that wait, with `CLOSED`. You can call it again. */
  readonly close: () => Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
