import { fetchStoredRange, readStoredMessages } from "../cluster/operations/stored-log.ts";
import type { RpcInvoker } from "../wire/rpc.ts";

/** Where the original of a dead letter was stored. */
export interface StoredOriginal {
  /** The topic or partition. */
  readonly name: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Reads a dead letter's key from the original message, if it is still stored. Brokers omit keys from dead letters. */
export async function readOriginalKey(
  query: RpcInvoker,
  { name, offset, bytes }: StoredOriginal,
): Promise<string | undefined> {
  const { first, end } = await fetchStoredRange(query, name);
  if (offset < first || offset >= end) {
    return undefined;
  }
  const [{ payload, routingKey }] = await readStoredMessages(query, name, offset, 1);
  // After a failover, the offset may refer to a different message.
  const isSame = payload.length === bytes.length && payload.every((byte, i) => byte === bytes[i]);
  return (isSame && routingKey) || undefined;
}
