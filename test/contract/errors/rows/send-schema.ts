import { Code } from "@connectrpc/connect";
import { type Schema, text } from "@danube-messaging/client";
import type { StreamMessage } from "../../../../gen/danube/danube_api_pb.ts";
import type { Attempt, ErrorRow, RowContext } from "../row.ts";
import { changed, type Tamper } from "../wire.ts";
import { otherDetails } from "./shared.ts";

// Schema-related rejections of SendMessage. In every case, the broker did not accept the message.

const rejectionRow = (message: string) => ({
  rpcs: ["SendMessage"] as const,
  status: Code.InvalidArgument,
  message: `schema validation failed: ${message}`,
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

/** Sends a payload that does not match the schema. */
const validated =
  (payload: string | Uint8Array, type: Schema<string>["type"], definition?: string) =>
  (context: RowContext): Promise<Attempt> => {
    const subject = context.subject();
    const bytes = typeof payload === "string" ? new TextEncoder().encode(payload) : payload;
    return enforced(context, { subject, type, definition, encode: () => bytes }, (topic) =>
      context.other().schemas.configureTopic(topic, { subject, policy: "enforce", payloadValidation: true }),
    );
  };

/** Sends a valid message that is modified in flight. */
const modified =
  (change: (message: StreamMessage) => void) =>
  (context: RowContext): Promise<Attempt> => {
    const subject = context.subject();
    const configure = (topic: string) => context.other().schemas.configureTopic(topic, { subject, policy: "enforce" });
    return enforced(context, text(subject), configure, [changed("SendMessage", change)]);
  };

export const sendSchemaRows: ErrorRow[] = [
  {
    id: "send-unmarked",
    ...rejectionRow("message has no schema_id (topic subject '…')"),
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
    ...rejectionRow("schema_id … belongs to subject '…', the topic requires '…'"),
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
    id: "send-no-version",
    ...rejectionRow("message has no schema_version; required under the enforce policy"),
    when: "the topic's policy is `enforce`, and the message has a schema ID but no version",
    provoke: modified((message) => delete message.schemaVersion),
  },
  {
    id: "send-unknown-schema",
    ...rejectionRow("schema_id … version … is not registered"),
    when: "the topic's policy is `enforce`, and the version has not reached the topic's owner, or is permanently deleted",
    recovery: "few",
    provoke: modified((message) => (message.schemaVersion = 7)),
  },
  {
    id: "send-not-text",
    ...rejectionRow("invalid UTF-8 string: …"),
    when: "payload validation fails for a string schema",
    provoke: validated(new Uint8Array([0xff]), "string"),
    onDemand: otherDetails,
  },
  {
    id: "send-not-number",
    ...rejectionRow("invalid number 'exceeds maximum allowed'"),
    when: "payload validation fails for a number schema, and the quoted payload resembles another error",
    provoke: validated("exceeds maximum allowed", "number"),
  },
  {
    id: "send-not-json",
    ...rejectionRow("JSON Schema validation failed: …"),
    when: "payload validation fails for a JSON Schema",
    provoke: validated("7", "json_schema", '{"type":"object"}'),
    onDemand: otherDetails,
  },
  {
    id: "send-not-avro",
    ...rejectionRow("invalid Avro datum: … trailing bytes after the record"),
    when: "payload validation fails for an Avro schema",
    provoke: validated("123", "avro", '"int"'),
  },
  {
    id: "send-version-gone",
    ...rejectionRow("version … of subject '…' not found"),
    when: "payload validation is turned on after a version that the topic has seen is permanently deleted",
    embeddedOnlyReason: "the client deletes only softly",
    onDemand: "the client deletes only softly",
  },
];
