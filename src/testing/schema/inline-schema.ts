import { Schema_TypeSchema as Type } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { panic } from "../lib/panic.ts";
import type { TopicState } from "../types.ts";

/** A topic schema, as stored by brokers that have no schema registry. */
export interface TopicInlineSchema {
  readonly name: string;
  readonly type: Type;
  readonly definition: Uint8Array;
}

const typeNames: Partial<Record<Type, NonNullable<TopicState["schema"]>["type"]>> = {
  [Type.Bytes]: "bytes",
  [Type.String]: "string",
  [Type.Int64]: "int64",
  [Type.JSON]: "json",
};

/** Returns the schema if its type is known. Otherwise emulates the panic of a real broker. */
export function requireKnownType(schema: TopicInlineSchema): TopicInlineSchema {
  return schema.type in typeNames ? schema : panic("Invalid type schema");
}

const decoder = new TextDecoder();

/** Converts a schema to the form that `topics()` returns. */
export function toSchemaState({ name, type, definition }: TopicInlineSchema): TopicState["schema"] {
  return { name, type: typeNames[type] as "bytes", definition: decoder.decode(definition) };
}
