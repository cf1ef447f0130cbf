import { Code } from "@connectrpc/connect";
import { type Schema, text } from "@danube-messaging/client";
import type { StreamMessage } from "../../../../gen/danube/danube_api_pb.ts";
import { sendUntilRejected } from "../calls.ts";
import type { Attempt, ErrorRow, RowContext } from "../row.ts";
import { changed, type Tamper } from "../wire.ts";

// Schema-related rejections of SendMessage. In every case, the broker did not accept the message.

const rejectionRow = (message: string) => ({
  rpcs: ["SendMessage"] as const,
  status: Code.PermissionDenied,
  message: `Unable to publish the message: ${message}`,
  error: { code: "SCHEMA_REJECTED", outcome: "rejected" } as const,
  recovery: "none" as const,
});

/** Sends one message to a topic that enforces its schema. `configure` runs between createProducer and send. */
async function enforced(
  context: RowContext,
  schema: Schema<string, unknown> | undefined,
  configure: (topic: string) => Promise<void>,
  tampers: Tamper[] = [],
): Promise<Attempt> {
  const topic = context.topic();
  const { send } = await context.connect(tampers).createProducer({ topic, dispatch: "reliable", schema });
  const arrivals = await context.read(topic);
  await configure(topic);
  return { result: send("the message"), passes: false, sent: { text: "the message", arrivals } };
}

/** Returns a schema that encodes payloads which are invalid for its type. */
function mismatchedSchema(subject: string, type: Schema<string>["type"], definition?: string): Schema<string, unknown> {
  const bytes = type === "json_schema" ? new TextEncoder().encode("7") : new Uint8Array([0xff, 0xfe]);
  return { subject, type, definition, encode: () => bytes };
}

const validated =
  (type: Schema<string>["type"], definition?: string) =>
  (context: RowContext): Promise<Attempt> => {
    const subject = context.subject();
    return enforced(context, mismatchedSchema(subject, type, definition), (topic) =>
      context.other().schemas.configureTopic(topic, { subject, policy: "enforce", payloadValidation: true }),
    );
  };

export const sendSchemaRows: ErrorRow[] = [
  {
    id: "send-unmarked",
    ...rejectionRow("Message missing schema_id for topic … (expected subject: …)"),
    when: "the topic's policy is `enforce`, and the message has no schema",
    async provoke(context) {
      const subject = context.subject();
      const { schemas } = context.other();
      await schemas.register(subject, { type: "string" });
      return enforced(context, undefined, (topic) => schemas.configureTopic(topic, { subject, policy: "enforce" }));
    },
  },
  {
    id: "send-other-subject",
    ...rejectionRow(
      "Schema subject mismatch for topic …: message schema_id=… belongs to subject '…', but topic requires '…'",
    ),
    when: "the topic's policy is `enforce`, and the message uses a different subject",
    async provoke(context) {
      const subject = context.subject("other");
      const { schemas } = context.other();
      await schemas.register(subject, { type: "string" });
      return enforced(context, text(context.subject()), (topic) =>
        schemas.configureTopic(topic, { subject, policy: "enforce" }),
      );
    },
  },
  {
    id: "send-unknown-schema",
    ...rejectionRow("Schema ID … not found in registry"),
    when: "the broker does not know the schema ID, which fails the send even under the `warn` policy",
    recovery: "few",
    async provoke(context) {
      const tamper = changed<StreamMessage>("SendMessage", (message) => (message.schemaId = 2n ** 50n));
      return enforced(context, text(context.subject()), async () => {}, [tamper]);
    },
  },
  {
    id: "send-no-subject",
    ...rejectionRow("Topic … requires schema but none is configured"),
    when: "the topic's policy is `enforce`, but the topic has no subject",
    provoke: (context) =>
      enforced(context, undefined, (topic) =>
        // The broker reports that there is no subject, but applies the policy anyway.
        context
          .other()
          .schemas.validationPolicy(topic, { policy: "enforce" })
          .catch(() => {}),
      ),
  },
  {
    id: "send-not-text",
    ...rejectionRow("Payload validation failed: Invalid UTF-8 string: …"),
    when: "payload validation fails for a string schema",
    provoke: validated("string"),
  },
  {
    id: "send-not-number",
    ...rejectionRow("Payload validation failed: Invalid number: expected 4 or 8 bytes, got 2"),
    when: "payload validation fails for a number schema",
    provoke: validated("number"),
  },
  {
    id: "send-not-json",
    ...rejectionRow("Payload validation failed: JSON Schema validation failed: …"),
    when: "payload validation fails for a JSON Schema",
    provoke: validated("json_schema", '{"type":"object"}'),
  },
  {
    id: "send-not-avro",
    ...rejectionRow("Payload validation failed: …"),
    when: "payload validation fails because the Avro payload is not an object container file",
    provoke: validated("avro", '"string"'),
  },
  {
    id: "send-version-gone",
    ...rejectionRow("Schema version not found: …/1 - Schema version 1 not found for subject: …"),
    when: "payload validation fails because the message's schema version was deleted",
    async provoke(context) {
      const [topic, subject] = [context.topic(), context.subject()];
      const { schemas } = context.other();
      const { send } = await context.connect().createProducer({ topic, schema: text(subject) });
      await schemas.configureTopic(topic, { subject, policy: "enforce", payloadValidation: true });
      await schemas.delete(subject, 1);
      return { result: (await sendUntilRejected(context, send)).result, passes: false };
    },
  },
  {
    id: "send-no-validator",
    ...rejectionRow("Failed to create validator: …"),
    when: "the payload validator rejects the schema definition",
    embeddedOnlyReason: "the registry rejects such definitions",
    onDemand: "the registry rejects such definitions",
  },
];
