import type { Schema } from "../../schema/schema.ts";

/** What a producer sends, if the client created it for itself. The application cannot recreate such a producer. */
export type Purpose = "requests" | "replies" | "dead letters";

/**
 * The purpose travels in the options, because the producers of requests and replies are created through the wrapper
 * that `Telemetry.instrument` returns. An application's wrapper forwards the options, but would drop an extra argument.
 */
const purposeKey: unique symbol = Symbol("purpose");
const schemaListenerKey: unique symbol = Symbol("schema listener");

/** Receives the schema that the producer uses, after any wrapper has changed its options. */
type SchemaListener = (schema: Schema<never, unknown>) => void;

/** Returns the property that marks the options of an internal producer. Spread it into the options. */
export function withPurpose(purpose: Purpose, onSchema?: SchemaListener): object {
  return { [purposeKey]: purpose, [schemaListenerKey]: onSchema };
}

export function purposeOf(options: object): Purpose | undefined {
  return (options as { [purposeKey]?: Purpose })[purposeKey];
}

export function schemaListenerOf(options: object): SchemaListener | undefined {
  return (options as { [schemaListenerKey]?: SchemaListener })[schemaListenerKey];
}
