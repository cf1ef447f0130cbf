import type { Danube, Producer, Schema, SchemaType, ValidationOptions } from "@danube-messaging/client";
import { equal, rejection } from "./assert.ts";
import type { CaseContext } from "./fixture.ts";

// Schema assertions that several cases share.

/** Sends the values and returns the decoded payloads. */
export async function roundTrip<T, Decoded>(
  { connect, topic, read }: CaseContext,
  schema: Schema<T, Decoded>,
  values: readonly T[],
): Promise<(Decoded | undefined)[]> {
  const name = topic(schema.subject);
  const { send } = await connect().createProducer({ topic: name, schema, dispatch: "reliable" });
  const reader = await read(name);
  for (const value of values) {
    await send(value);
  }
  const messages = await reader.take(values.length);
  return messages.map(({ payload }) => schema.decode?.(payload));
}

/** Returns the code and the outcome of an expected rejection. */
export async function failure(sending: Promise<unknown>): Promise<string> {
  const { code, outcome } = (await rejection(sending)) as { code?: string; outcome?: string };
  return `${code} ${outcome}`;
}

const enforced = { policy: "enforce", payloadValidation: true } as const;

/** Creates a producer on a new topic that is bound to the schema's subject and validates messages. */
export async function checkedProducer<T>(
  danube: Danube,
  { topic }: CaseContext,
  label: string,
  schema: Schema<T, unknown>,
  options: ValidationOptions = enforced,
): Promise<Producer<T>> {
  const producer = await danube.createProducer({ topic: topic(label), schema, dispatch: "reliable" });
  await danube.schemas.configureTopic(topic(label), { subject: schema.subject ?? "", ...options });
  return producer;
}

/** Asserts that a topic with payload validation accepts and delivers the values. */
export async function accepted<T>(
  danube: Danube,
  context: CaseContext,
  label: string,
  schema: Schema<T, unknown>,
  values: readonly T[],
): Promise<void> {
  const { send } = await checkedProducer(danube, context, label, schema);
  const reader = await context.read(context.topic(label));
  for (const value of values) {
    await send(value);
  }
  await reader.take(values.length);
}

/** Asserts that a topic with payload validation rejects `broken`, and then accepts `validPayload`. */
export async function expectRejected(
  danube: Danube,
  context: CaseContext,
  label: string,
  schema: Schema<Uint8Array>,
  broken: Uint8Array,
  validPayload?: Uint8Array,
): Promise<void> {
  const { send } = await checkedProducer(danube, context, label, schema);
  const reader = await context.read(context.topic(label));
  equal(await failure(send(broken)), "SCHEMA_REJECTED rejected", label);
  if (validPayload) {
    await send(validPayload);
    equal((await reader.take(1))[0]?.payload, validPayload, label);
  }
}

/** Asserts that the subject is registered with `type`, and that messages carry its schema ID and version. */
export async function registeredAs<T>(
  danube: Danube,
  { topic, read }: CaseContext,
  schema: Schema<T, unknown>,
  type: SchemaType,
  value: T,
): Promise<void> {
  const name = schema.subject ?? "";
  const { send } = await danube.createProducer({ topic: topic(name), schema, dispatch: "reliable" });
  const reader = await read(topic(name));
  await send(value);
  const latest = await danube.schemas.latest(name);
  equal([latest.version, latest.type], [1, type], `the version and type of ${name}`);
  const [message] = await reader.take(1);
  equal([message?.schemaId, message?.schemaVersion], [latest.schemaId, 1], `the schema tag of ${name}`);
}
