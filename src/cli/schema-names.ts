import type { SchemaType } from "../schema/schema.ts";
import { parseChoice, UsageError } from "./usage.ts";

interface SchemaTypeAlias {
  /** The type name in the registry. */
  readonly type: SchemaType;
  /** The format of an input line. Not set for the `number` type, which may be either an int64 or a double. */
  readonly kind?: string;
}

/** Schema type names accepted by all commands: the registry's names, plus aliases that select a line format. */
const aliases: Readonly<Record<string, SchemaTypeAlias>> = {
  avro: { type: "avro", kind: "avro" },
  json: { type: "json_schema", kind: "json" },
  json_schema: { type: "json_schema", kind: "json" },
  bytes: { type: "bytes", kind: "bytes" },
  string: { type: "string", kind: "text" },
  text: { type: "string", kind: "text" },
  number: { type: "number" },
  int64: { type: "number", kind: "int64" },
  double: { type: "number", kind: "double" },
};

/** Resolves an option value to the registry's schema type. */
export function parseSchemaType(option: string, name: string | undefined): SchemaType | undefined {
  rejectProtobuf(name);
  const alias = parseChoice(option, name, Object.keys(aliases));
  return alias === undefined ? undefined : aliases[alias]?.type;
}

/** Resolves a schema type name to its line format. Returns `name` unchanged if the type has no line format. */
export function resolveLineKind(name: string): string {
  rejectProtobuf(name);
  return (Object.hasOwn(aliases, name) && aliases[name]?.kind) || name;
}

function rejectProtobuf(name: string | undefined): void {
  if (name === "protobuf") {
    throw new UsageError(
      "the schema registry has no Protobuf type; use bytes, convert messages with `buf convert`, and check .proto files with `buf breaking`",
    );
  }
}
