import type { ConnectOptions } from "../client/options.ts";
import { nodeTransports } from "../transport/tables/node.ts";
import { openReaderOver, type Reader, type Reading } from "./reader.ts";

/**
 * Subscribes to an existing topic and reads what is published from now on: for tests and demonstrations, on the
 * embedded broker or a real one. Programs that consume use `subscribe`.
 */
export function openReader(options: ConnectOptions | string, topic: string, reading?: Reading): Promise<Reader> {
  return openReaderOver(nodeTransports, options, topic, reading);
}
