import type { DanubeEvent, Schema, SchemaType } from "@danube-messaging/client";
import type { ReadMessage } from "@danube-messaging/client/testing";

/** Returns an `onEvent` listener that records warning codes. */
export function recordWarnings(codes: string[]): (event: DanubeEvent) => void {
  return (event) => {
    // Most cases subscribe only after they have created the producer.
    if (event.type === "warning" && event.code !== "SUBSCRIPTION_MISSING") {
      codes.push(event.code);
    }
  };
}

/** The texts of messages. */
export function textsOf(messages: readonly ReadMessage[]): string[] {
  return messages.map(({ text }) => text);
}

/** The schema versions of messages. */
export function versionsOf(messages: readonly ReadMessage[]): (number | undefined)[] {
  return messages.map(({ schemaVersion }) => schemaVersion);
}

/** Returns a JSON Schema for an object with these property types. Names that end with `?` are optional. */
export function objectOf(properties: Record<string, string>): object {
  const names = Object.keys(properties);
  return {
    type: "object",
    properties: Object.fromEntries(names.map((name) => [name.replace("?", ""), { type: properties[name] }])),
    required: names.filter((name) => !name.endsWith("?")),
  };
}

/** An Avro record with these fields. */
export function recordOf(...fields: object[]): object {
  return { type: "record", name: "Row", fields };
}

/** Returns a schema that declares `type`, but sends any bytes without validation. */
export function raw(subject: string, type: SchemaType, definition?: object): Schema<Uint8Array> {
  const text = definition && { definition: JSON.stringify(definition) };
  return { subject, type, ...text, encode: (data) => data };
}
