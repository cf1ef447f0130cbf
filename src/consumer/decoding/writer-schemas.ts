import type { Cluster } from "../../cluster/cluster.ts";
import { DanubeError } from "../../errors.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { createRegistry } from "../../registry/registry.ts";
import { sameDefinition } from "../../schema/definitions.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

type Decode = (bytes: Uint8Array) => unknown;

/** The definitions that messages were written with, of schemas whose bytes cannot be read without. */
export interface WriterSchemas {
  /** Calls `then` when the definition of the message is known, or cannot be had: at once if possible, and in the order of the calls. */
  whenKnown(message: DeliveredMessage, then: () => void): void;
  /** What decodes the message. Throws a `DanubeError` where its definition could not be had. */
  decodeOf(message: DeliveredMessage): Decode;
}

const patienceMs = 10_000;

/** `undefined` for schemas that read every version of themselves. */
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
  // Each message of such a definition asks for it again.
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
      const words = `the definition that it was written with (schema ${schemaId}, version ${schemaVersion}) cannot be had: ${errorText(cause)}`;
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
