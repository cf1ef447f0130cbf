import type { Schema } from "../../schema/schema.ts";
import { jsonSchemaColumns } from "./json-schema-columns.ts";

/**
 * Returns the types that a field accepts, or an empty array if the schema has no such field. Each type is a JSON type
 * name or one of these:
 *
 * - `"decimal"`, `"date"`, `"timestamp"`, `"local-timestamp"`, or an Avro timestamp type.
 * - `"nonempty-string"`: a string type that rejects `""`, such as an enum. `"empty-string"` accepts only `""`.
 * - `"symbol"`: a string that the schema validates, for cells that no other type accepts.
 */
export type ColumnTypes = (name: string) => readonly string[];

/** Derives the column types from a schema. `message` selects the message type in a Protobuf definition. */
export async function columnTypes(
  { type, definition }: Pick<Schema<never, unknown>, "type" | "definition">,
  message: string | undefined,
): Promise<ColumnTypes> {
  if (definition === undefined) {
    return () => [];
  }
  if (type === "protobuf") {
    return (await (await import("../protobuf-json.ts")).protobufJson(definition, message)).typesOf;
  }
  return type === "avro" ? ofAvro(definition) : jsonSchemaColumns(definition);
}

type AvroNode = string | AvroNode[] | { type: AvroNode; name?: string; logicalType?: string; scale?: number };

// biome-ignore format: a table
const inJson: Readonly<Record<string, string>> = {
  null: "null", boolean: "boolean", int: "integer", long: "integer", float: "number", double: "number", record: "object", map: "object", array: "array",
  enum: "nonempty-string", fixed: "nonempty-string",
};

function ofAvro(definition: string): ColumnTypes {
  const named = new Map<string, AvroNode>();
  const short = (name: string) => name.slice(name.lastIndexOf(".") + 1);
  const { fields = [] } = JSON.parse(definition, (_, node) => {
    if (/^(record|fixed|enum)$/.test(node?.type) && node.name) {
      named.set(short(node.name), node);
    }
    return node;
  }) as { fields?: { name: string; type: AvroNode }[] };
  function types(node: AvroNode = []): string[] {
    if (typeof node === "string") {
      return named.has(short(node)) ? types(named.get(short(node))) : [inJson[node] ?? "string"];
    }
    if (Array.isArray(node)) {
      return node.flatMap(types);
    }
    if (node.logicalType === "decimal") {
      return node.scale ? ["decimal"] : ["decimal", "integer"];
    }
    return /^(date|(local-)?timestamp-\w+)$/.test(node.logicalType ?? "")
      ? [node.logicalType as string]
      : types(node.type);
  }
  return (name) => types(fields.find((field) => field.name === name));
}
