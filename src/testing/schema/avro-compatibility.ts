import { isObject } from "../../lib/json.ts";
import type { Json, JsonObject } from "./json.ts";

// biome-ignore format: a list of words
const logicalTypes: readonly unknown[] = [
  "decimal", "big-decimal", "uuid", "date", "time-millis", "time-micros", "timestamp-millis", "timestamp-micros",
  "timestamp-nanos", "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos", "duration",
];
const promotions = ["int long", "float double", "long double", "int double", "bytes string", "string bytes"];
const elementKeys: Record<string, string> = { array: "items", map: "values" };

/**
 * Whether real brokers consider data written with the `writer` schema to be readable with the `reader` schema. Brokers
 * treat a union as compatible with any type. For records, they check only added fields and do not compare field types.
 */
export function canRead(reader: Json, writer: Json): boolean {
  const readerKind = kindOf(reader);
  const writerKind = kindOf(writer);
  if (readerKind === "union" || writerKind === "union" || promotions.includes(`${writerKind} ${readerKind}`)) {
    return true;
  }
  if (comparisonKeyOf(reader) === comparisonKeyOf(writer)) {
    return true;
  }
  if (readerKind !== writerKind || !isObject(reader) || !isObject(writer)) {
    return false;
  }
  if (readerKind === "record") {
    const writerFieldNames = fieldsOf(writer).map(({ name }) => name);
    const added = fieldsOf(reader).filter(({ name }) => !writerFieldNames.includes(name as Json));
    return nameOf(reader) === nameOf(writer) && added.every(isOptional);
  }
  const elementKey = elementKeys[readerKind];
  return elementKey !== undefined && canRead(reader[elementKey] as Json, writer[elementKey] as Json);
}

/**
 * Checks whether a record field is optional. A union field is optional if it includes null. Any other field is optional
 * if it has a default.
 */
function isOptional({ type, default: fallback }: JsonObject): boolean {
  return Array.isArray(type) ? type.some((variant) => kindOf(variant) === "null") : fallback !== undefined;
}

/**
 * Returns a key for comparing schemas. As on real brokers, the key includes a record's field types but not its field
 * names.
 */
function comparisonKeyOf(schema: Json): string {
  if (Array.isArray(schema)) {
    return JSON.stringify(schema.map(comparisonKeyOf));
  }
  const definition = isObject(schema) ? schema : {};
  const { items, values, symbols, size, precision, scale = 0 } = definition;
  const childKeys = [...fieldsOf(definition).map(({ type }) => type), items, values].map(
    (type) => type && comparisonKeyOf(type),
  );
  return JSON.stringify([kindOf(schema), nameOf(definition), childKeys, symbols, size, precision, scale]);
}

/** Returns a schema's kind: its logical type, its type, `union`, or the name of the type that it references. */
function kindOf(schema: Json): string {
  if (Array.isArray(schema)) {
    return "union";
  }
  const { type, logicalType } = isObject(schema) ? schema : { type: schema };
  return String(logicalTypes.includes(logicalType) ? logicalType : type);
}

function nameOf({ name, namespace = "" }: JsonObject): string {
  return namespace === "" || String(name).includes(".") ? String(name) : `${namespace}.${name}`;
}

function fieldsOf({ fields }: JsonObject): JsonObject[] {
  return Array.isArray(fields) ? fields.filter((field) => isObject(field)) : [];
}
