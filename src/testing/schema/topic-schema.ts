import type { StreamMessage } from "../../../gen/danube/danube_api_pb.ts";
import { isPanic } from "../lib/panic.ts";
import type { SchemaStore, StoredValidationPolicy } from "./store.ts";

/** A loaded topic's schema settings. Only explicitly configured settings survive an unload. */
export interface StoredTopicSchema {
  readonly subject: string | undefined;
  readonly policy: StoredValidationPolicy;
  readonly checksPayload: boolean;
  /** Assigns a subject to the topic. Throws the real broker's error if the subject is not registered. */
  assign(subject: string): void;
  setPolicy(policy: StoredValidationPolicy, checksPayload: boolean): void;
  /** Returns the real broker's reason for rejecting the message, or `undefined` if it is accepted. */
  findRejectionReason(message: StreamMessage): string | undefined;
}

export function createTopicSchema(topic: string, schemas: SchemaStore): StoredTopicSchema {
  const config = schemas.topicConfigs.get(topic);
  let subject = config?.subject;
  let policy: StoredValidationPolicy = config?.policy ?? "warn";
  let checksPayload = config?.checksPayload ?? false;
  // The version of the first message seen with each schema ID. Later messages are validated against that version.
  const seen = new Map<bigint, { subject: string; version: number }>();

  function findPayloadProblem({ schemaId, payload }: StreamMessage): string | undefined {
    const firstSeen = seen.get(schemaId as bigint) as { subject: string; version: number };
    let prefix = `Schema version not found: ${firstSeen.subject}/${firstSeen.version} -`;
    try {
      const { schema } = schemas.version(firstSeen.subject, firstSeen.version);
      prefix = "Payload validation failed:";
      schema.check(payload);
      return undefined;
    } catch (error) {
      if (isPanic(error)) {
        throw error;
      }
      return `${prefix} ${(error as Error).message}`;
    }
  }

  return {
    get subject() {
      return subject;
    },
    get policy() {
      return policy;
    },
    get checksPayload() {
      return checksPayload;
    },
    assign(name) {
      if (!schemas.isAssignable(name)) {
        throw new Error(`Schema subject '${name}' not found in registry. Please register schema first.`);
      }
      subject = name;
    },
    setPolicy(newPolicy, shouldCheckPayload) {
      policy = newPolicy;
      checksPayload = shouldCheckPayload;
    },
    findRejectionReason(message) {
      const enforced = policy === "enforce";
      if (policy === "none") {
        return undefined;
      }
      if (subject === undefined) {
        return enforced ? `Topic ${topic} requires schema but none is configured` : undefined;
      }
      const { schemaId, schemaVersion = 1 } = message;
      if (schemaId === undefined) {
        return enforced ? `Message missing schema_id for topic ${topic} (expected subject: ${subject})` : undefined;
      }
      // An unknown ID or an invalid payload is rejected even under the "warn" policy.
      const messageSubject = seen.get(schemaId)?.subject ?? schemas.nameOf(schemaId);
      if (messageSubject === undefined) {
        return `Schema ID ${schemaId} not found in registry`;
      }
      if (messageSubject !== subject) {
        const mismatch = `message schema_id=${schemaId} belongs to subject '${messageSubject}', but topic requires '${subject}'`;
        return enforced ? `Schema subject mismatch for topic ${topic}: ${mismatch}` : undefined;
      }
      if (!seen.has(schemaId)) {
        seen.set(schemaId, { subject: messageSubject, version: schemaVersion });
      }
      return checksPayload ? findPayloadProblem(message) : undefined;
    },
  };
}
