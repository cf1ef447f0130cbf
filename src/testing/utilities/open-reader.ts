import type { ConnectOptions } from "../../client/options.ts";
import { rejectArguments } from "../../lib/arguments.ts";
import { nodeTransports } from "../../transport/tables/node.ts";
import { openReaderWithTransports, type Reader, type Reading } from "./reader.ts";

/**
 * Subscribes to an existing topic and returns a reader for newly published messages. Works with both the embedded
 * broker and real brokers. This function is intended for tests and demos. In applications, use `subscribe()` instead.
 *
 * Rejects with `TOPIC_NOT_FOUND` if the topic does not exist.
 *
 * @example
 * ```ts
 * const reader = await openReader({ brokers: broker.urls }, "/default/orders");
 * await producer.send("hello");
 * const [message] = await reader.take(1);
 * console.log(message?.text);
 * reader.close();
 * ```
 */
export function openReader(options: ConnectOptions | string, topic: string, readerOptions?: Reading): Promise<Reader> {
  return (
    rejectArguments("openReader(options, topic, readerOptions)", 3, arguments) ??
    openReaderWithTransports(nodeTransports, options, topic, readerOptions)
  );
}
