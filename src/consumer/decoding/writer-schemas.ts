import { isTokenFailure } from "../../cluster/auth/token-failure.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { DanubeError } from "../../errors.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { createRegistry } from "../../registry/registry.ts";
import type { RegisteredSchema } from "../../registry/schemas.ts";
import { isSameDefinition } from "../../schema/definitions.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

type Decode = (bytes: Uint8Array) => unknown;

/** Fetches and caches writer schemas, for formats that need the writer schema to decode a payload. */
export interface WriterSchemas {
  /**
   * Calls `callback` once the message's writer schema has loaded or failed to load, synchronously if possible.
   * Callbacks run in call order.
   */
  whenLoaded(message: DeliveredMessage, callback: () => void): void;
  /** Returns the decoder for the message. Throws a `DanubeError` if its writer schema failed to load. */
  decoderFor(message: DeliveredMessage): Decode;
}

const fetchTimeoutMs = 10_000;

/** Creates the writer schema cache. Returns `undefined` if `schema` does not need writer schemas to decode. */
export function createWriterSchemas(
  cluster: Cluster,
  schema: PayloadDecoder<unknown> | undefined,
  isClosed: () => boolean,
): WriterSchemas | undefined {
  const { decode, decodeWith, definition = "" } = schema ?? {};
  if (!decode || !decodeWith) {
    return undefined;
  }
  const defaultDecoder = decode as Decode;
  const createDecoder = decodeWith;
  const registry = createRegistry(cluster);
  const decoders = new Map<string, Decode>();
  // A failed load is retried for each message that uses the schema.
  const failures = new Map<string, DanubeError>();
  let pendingCount = 0;
  let queueTail = Promise.resolve();
  const keyOf = ({ schemaId, schemaVersion }: DeliveredMessage) =>
    schemaId === undefined ? undefined : `${schemaId} ${schemaVersion ?? ""}`;

  /**
   * Waits for as long as the client has no token. Messages keep arriving on the open stream meanwhile, and a message
   * whose schema fails to load is not retried.
   */
  async function fetchSchema(schemaId: bigint, version: number | undefined): Promise<RegisteredSchema> {
    for (;;) {
      const limit = timeLimit(fetchTimeoutMs);
      const outageAtStart = cluster.tokenOutage();
      try {
        return await registry.get(schemaId, version, limit.signal);
      } catch (error) {
        const lackedToken = isTokenFailure(error) || outageAtStart || cluster.tokenOutage();
        if (!limit.isExpired() || !lackedToken || isClosed()) {
          throw error;
        }
      } finally {
        limit.end();
      }
    }
  }

  async function load(key: string, { schemaId = 0n, schemaVersion }: DeliveredMessage): Promise<void> {
    try {
      const writer = await fetchSchema(schemaId, schemaVersion);
      decoders.set(
        key,
        isSameDefinition(writer.definition, definition) ? defaultDecoder : createDecoder(writer.definition),
      );
      failures.delete(key);
    } catch (cause) {
      const message = `cannot load the writer schema (ID ${schemaId}, version ${schemaVersion}): ${errorText(cause)}`;
      failures.set(key, new DanubeError("SCHEMA_REJECTED", message, { cause }));
    }
  }

  return {
    whenLoaded(message, callback) {
      const key = keyOf(message);
      if (pendingCount === 0 && (key === undefined || decoders.has(key))) {
        callback();
        return;
      }
      pendingCount++;
      queueTail = queueTail.then(async () => {
        if (key !== undefined && !decoders.has(key)) {
          await load(key, message);
        }
        pendingCount--;
        callback();
      });
    },
    decoderFor(message) {
      const key = keyOf(message) ?? "";
      const failure = failures.get(key);
      if (failure) {
        throw failure;
      }
      return decoders.get(key) ?? defaultDecoder;
    },
  };
}
