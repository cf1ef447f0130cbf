import { checkOptions } from "../lib/check.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import type { MessageId } from "./message.ts";
import type { SendOptions } from "./options.ts";

/** Options for `writable`. */
export interface WritableOptions<T> {
  /** Routing key for all messages, or a function that returns the key for each written value. */
  key?: string | ((value: T) => string | undefined) | undefined;
  /** Attributes for all messages, or a function that returns the attributes for each written value. */
  attributes?: Readonly<Record<string, string>> | ((value: T) => Readonly<Record<string, string>>) | undefined;
}

/** The parts of a producer that a stream needs. */
interface Sink<T> {
  send(payload: T, options: SendOptions): Promise<MessageId>;
  ready(): Promise<void>;
  flush(): Promise<void>;
}

/** The latest send of each stream. A write only queues it, so a piped message's acknowledgement must wait for it. */
export const latestSends: WeakMap<object, Promise<unknown>> = new WeakMap();

/**
 * Returns a stream that writes to a producer. The stream accepts values only while the send queue has capacity, so a
 * pipe runs at the broker's speed. If a send fails, the stream enters the errored state. Closing the stream waits until
 * all written values are settled.
 */
export function createWritable<T>(sink: Sink<T>, options: WritableOptions<T>): WritableStream<T> {
  checkOptions("the options of writable()", options, ["key", "attributes"]);
  const { key, attributes } = options;
  let failure: { reason: unknown } | undefined;
  const stream: WritableStream<T> = new WritableStream<T>({
    async write(value, controller) {
      await sink.ready();
      const sent = sink.send(value, {
        key: typeof key === "function" ? syncResult(key(value)) : key,
        attributes: typeof attributes === "function" ? syncResult(attributes(value)) : attributes,
      });
      latestSends.set(stream, sent);
      // Do not await the send, so that several messages can be in flight. A later failure still aborts the stream.
      sent.catch((reason: unknown) => {
        failure ??= { reason };
        controller.error(reason);
      });
      // If the send is rejected immediately, reject this write as well.
      await Promise.race([sent, Promise.resolve()]);
    },
    async close() {
      await sink.flush();
      // The last messages may fail while the stream is closing, when `controller.error` no longer has an effect.
      if (failure) {
        throw failure.reason;
      }
    },
  });
  return stream;
}
