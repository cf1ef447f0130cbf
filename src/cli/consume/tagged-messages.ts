import type { Message } from "../../consumer/message.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { memoize } from "../../lib/memoize.ts";
import { errorMessage } from "../../lib/user-callbacks.ts";
import type { Schemas } from "../../registry/schemas.ts";
import { describeError } from "../describe-error.ts";
import { cliName } from "../invocation.ts";
import type { PrintedMessage } from "./format.ts";
import { type DecodingOptions, decodingOf, type Payload } from "./payload.ts";

/** A message with its decoded payload, which may be JSON. */
export type DecodedMessage = { readonly message: PrintedMessage; readonly isJson: boolean };

/**
 * Decodes each message with the schema version that it specifies, for a topic that has no subject. Only a producer that
 * creates a topic binds it to its subject.
 */
export function createTagDecoder(
  schemas: Pick<Schemas, "get">,
  options: DecodingOptions,
): (message: Message<Payload>) => Promise<DecodedMessage> {
  const load = memoize(async (schemaId: bigint, version: number | undefined) =>
    decodingOf(await schemas.get(schemaId, version).catch(stopUnlessMissing), options),
  );
  return async (message) => {
    const { id, topic, partition, offset, publishedAt, producer, key, attributes, deliveryCount, bytes } = message;
    const tag = message.schema;
    if (!tag) {
      const problem = `${topic} has no schema, and message ${id} has no schema ID`;
      throw new DanubeError("SCHEMA_NOT_FOUND", `${problem}; run \`${cliName} schema attach\` to attach one`);
    }
    const { schema, isJson } = await load(tag.schemaId, tag.version);
    try {
      const payload = schema?.decode?.(bytes) ?? bytes;
      return {
        message: {
          id,
          topic,
          partition,
          offset,
          publishedAt,
          producer,
          key,
          attributes,
          deliveryCount,
          bytes,
          payload,
        },
        isJson,
      };
    } catch (cause) {
      throw new DanubeError("SCHEMA_REJECTED", `message ${id} does not match its schema: ${errorMessage(cause)}`, {
        cause,
      });
    }
  };
}

/** `--keep-going` skips a message after a `DanubeError`, but an outage of the registry says nothing about the message. */
function stopUnlessMissing(cause: unknown): never {
  const isMissing = isDanubeError(cause) && cause.code === "SCHEMA_NOT_FOUND";
  throw isMissing ? cause : new Error(`cannot fetch the schema of a message: ${describeError(cause)}`, { cause });
}
