import { Code, ConnectError } from "@connectrpc/connect";
import type { StreamMessage } from "../../../gen/danube/danube_api_pb.ts";
import type { SchemaBinding, SchemaBindings } from "./bindings.ts";
import type { ParsedSchema } from "./definitions.ts";
import type { SchemaStore } from "./store.ts";

/** Throws the real broker's error if the topic's validation policy rejects a message. */
export type MessageValidator = (message: StreamMessage) => void;

/** A schema version that a topic has looked up. Its definition is loaded for the first payload that is validated. */
interface CachedVersion {
  readonly subject: string;
  schema?: ParsedSchema | undefined;
}

/**
 * Creates the validator of a loaded topic. Real brokers keep the versions that it has looked up until the topic is
 * unloaded or bound to another subject, so it does not notice a permanent delete, or the reuse of a version number.
 */
export function createMessageValidator(
  topic: string,
  { schemas, schemaBindings }: { schemas: SchemaStore; schemaBindings: SchemaBindings },
): MessageValidator {
  const cache = new Map<string, CachedVersion>();
  let cachedSubject: string | undefined;

  function findProblem(message: StreamMessage, { subject, checksPayload }: SchemaBinding): string | undefined {
    const { schemaId: id, schemaVersion: version } = message;
    if (id === undefined) {
      return `message has no schema_id (topic subject '${subject}')`;
    }
    if (version === undefined) {
      return "message has no schema_version; required under the enforce policy";
    }
    const cached = lookUp(id, version);
    if (!cached) {
      return `schema_id ${id} version ${version} is not registered`;
    }
    if (cached.subject !== subject) {
      return `schema_id ${id} belongs to subject '${cached.subject}', the topic requires '${subject}'`;
    }
    if (!checksPayload) {
      return undefined;
    }
    try {
      cached.schema ??= schemas.find(subject)?.versions.find((stored) => stored.version === version)?.schema;
      cached.schema?.check(message.payload);
      return cached.schema ? undefined : `version ${version} of subject '${subject}' not found`;
    } catch (error) {
      return (error as Error).message;
    }
  }

  function lookUp(id: bigint, version: number): CachedVersion | undefined {
    const key = `${id}/${version}`;
    const subject = cache.has(key) ? undefined : schemas.findById(id);
    if (subject?.versions.some((stored) => stored.version === version)) {
      cache.set(key, { subject: subject.name });
    }
    return cache.get(key);
  }

  return (message) => {
    const binding = schemaBindings.get(topic);
    if (binding?.subject !== cachedSubject) {
      cachedSubject = binding?.subject;
      cache.clear();
    }
    // Under "warn", real brokers only log the problem.
    const problem = binding?.policy === "enforce" ? findProblem(message, binding) : undefined;
    if (problem !== undefined) {
      throw new ConnectError(`schema validation failed: ${problem}`, Code.InvalidArgument);
    }
  };
}
