import type { Cluster } from "../../cluster/cluster.ts";
import { DanubeError } from "../../errors.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { createRegistry } from "../../registry/registry.ts";
import { sameDefinition } from "../../schema/definitions.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

type Decode = (bytes: Uint8Array) => unknown;

/** Fetches and caches writer schemas, for formats that need the writer schema to decode a payload. */
export interface WriterSchemas {
  /**
   * Calls `then` once the message's writer schema has loaded or failed to load, synchronously if possible. Callbacks
   * run in call order.
   */
  whenKnown(message: DeliveredMessage, then: () => void): void;
  /** Returns the decoder for the message. Throws a `DanubeError` if its writer schema failed to load. */
  decodeOf(message: DeliveredMessage): Decode;
}

const patienceMs = 10_000;

/** Creates the writer schema cache. Returns `undefined` if `schema` does not need writer schemas to decode. */
export function createWriterSchemas(
  cluster: Cluster,
  schema: PayloadDecoder<unknown> | undefined,
): WriterSchemas | undefined {
  const { decode, decodeWith, definition = "" } = schema ?? {};
  if (!decode || !decodeWith) {
    return undefined;
  }
  const own = decode as Decode;
  const withOther = decodeWith;
  const registry = createRegistry(cluster);
  const decoders = new Map<string, Decode>();
  // A failed load is retried for each message that uses the schema.
  const failures = new Map<string, DanubeError>();
  let waiting = 0;
  let last = Promise.resolve();
  const keyOf = ({ schemaId, schemaVersion }: DeliveredMessage) =>
    schemaId === undefined ? undefined : `${schemaId} ${schemaVersion ?? ""}`;

  async function load(key: string, { schemaId = 0n, schemaVersion }: DeliveredMessage): Promise<void> {
    const limit = timeLimit(patienceMs);
    try {
      const writer = await registry.get(schemaId, schemaVersion, limit.signal);
      decoders.set(key, sameDefinition(writer.definition, definition) ? own : withOther(writer.definition));
      failures.delete(key);
    } catch (cause) {
      const words = `cannot load the writer schema (ID ${schemaId}, version ${schemaVersion}): ${errorText(cause)}`;
      failures.set(key, new DanubeError("SCHEMA_REJECTED", words, { cause }));
    } finally {
      limit.end();
    }
  }

  return {
    whenKnown(message, then) {
      const key = keyOf(message);
      if (waiting === 0 && (key === undefined || decoders.has(key))) {
        then();
        return;
      }
      waiting++;
      last = last.then(async () => {
        if (key !== undefined && !decoders.has(key)) {
          await load(key, message);
        }
        waiting--;
        then();
      });
    },
    decodeOf(message) {
      const key = keyOf(message) ?? "";
      const failure = failures.get(key);
      if (failure) {
        throw failure;
      }
      return decoders.get(key) ?? own;
    },
  };
}
