import type { ConnectOptions } from "../client/options.ts";
import { nodeTransports } from "../transport/tables/node.ts";
import { openReaderOver, type Reader, type Reading } from "./reader.ts";

/**
 * Subscribes to an existing topic and reads the messages published from now on. Intended for tests and demos, with the
 * embedded broker or a real one. Applications should use `subscribe()`.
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
export function openReader(options: ConnectOptions | string, topic: string, reading?: Reading): Promise<Reader> {
  return openReaderOver(nodeTransports, options, topic, reading);
}
