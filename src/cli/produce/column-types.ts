import type { Schema } from "../../schema/schema.ts";
import type { ColumnTypes } from "./header-columns.ts";
import { jsonSchemaColumnTypes } from "./json-schema-columns.ts";

/** Derives the column types from a schema. */
export function columnTypesOf({ type, definition }: Pick<Schema<never, unknown>, "type" | "definition">): ColumnTypes {
  if (definition === undefined) {
    return { fieldNames: [], typesOf: () => [] };
  }
  return type === "avro" ? avroColumnTypes(definition) : jsonSchemaColumnTypes(definition);
}

type AvroNode = string | AvroNode[] | { type: AvroNode; name?: string; logicalType?: string; scale?: number };

// biome-ignore format: a table
const jsonTypes: Readonly<Record<string, string>> = {
  null: "null", boolean: "boolean", int: "integer", long: "integer", float: "number", double: "number", record: "object", map: "object", array: "array",
  enum: "nonempty-string", fixed: "nonempty-string",
};

function avroColumnTypes(definition: string): ColumnTypes {
  const namedTypes = new Map<string, AvroNode>();
  const shortName = (name: string) => name.slice(name.lastIndexOf(".") + 1);
  const { fields = [] } = JSON.parse(definition, (_, node) => {
    if (/^(record|fixed|enum)$/.test(node?.type) && node.name) {
      namedTypes.set(shortName(node.name), node);
    }
    return node;
  }) as { fields?: { name: string; type: AvroNode }[] };
  function typesOf(node: AvroNode = []): string[] {
    if (typeof node === "string") {
      return namedTypes.has(shortName(node)) ? typesOf(namedTypes.get(shortName(node))) : [jsonTypes[node] ?? "string"];
    }
    if (Array.isArray(node)) {
      return node.flatMap(typesOf);
    }
    if (node.logicalType === "decimal") {
      return node.scale ? ["decimal"] : ["decimal", "integer"];
    }
    return /^(date|(local-)?timestamp-\w+)$/.test(node.logicalType ?? "")
      ? [node.logicalType as string]
      : typesOf(node.type);
  }
  return {
    fieldNames: fields.map(({ name }) => name),
    typesOf: (name) => typesOf(fields.find((field) => field.name === name)),
  };
}
