import { formsOf, schemaIn } from "../../schema/json/evolution-schema.ts";
import { listOf, typeOf, typesOf } from "../../schema/json/evolution-values.ts";
import type { Schema } from "../../schema/schema.ts";

/**
 * Returns the types that a field accepts, or an empty array if the schema has no such field. Each type is a JSON type
 * name, `"decimal"`, `"date"`, `"timestamp"`, an Avro timestamp type, or `"symbol"`. A symbol is a string that the
 * schema validates, such as an enum value.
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
  return type === "avro" ? ofAvro(definition) : ofJsonSchema(definition);
}

function ofJsonSchema(definition: string): ColumnTypes {
  const forms = formsOf(schemaIn(definition));
  return (name) =>
    forms
      .flatMap((form) => formsOf({ allOf: form.map((one) => one.properties?.[name] ?? one["additionalProperties"]) }))
      .flatMap((form) => listOf(form)?.map(typeOf) ?? (form.some(({ type }) => type) ? typesOf(form) : []));
}

type AvroNode = string | AvroNode[] | { type: AvroNode; name?: string; logicalType?: string };

// biome-ignore format: a table
const inJson: Readonly<Record<string, string>> = {
  null: "null", boolean: "boolean", int: "integer", long: "integer", float: "number", double: "number", record: "object", map: "object", array: "array",
};

function ofAvro(definition: string): ColumnTypes {
  const named = new Map<string, AvroNode>();
  const short = (name: string) => name.slice(name.lastIndexOf(".") + 1);
  const { fields = [] } = JSON.parse(definition, (_, node) => {
    if (/^(record|fixed)$/.test(node?.type) && node.name) {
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
    return /^(decimal|date|(local-)?timestamp-\w+)$/.test(node.logicalType ?? "")
      ? [node.logicalType as string]
      : types(node.type);
  }
  return (name) => types(fields.find((field) => field.name === name));
}
