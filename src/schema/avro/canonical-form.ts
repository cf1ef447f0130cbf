import { integerOf, rawNumber } from "../exact-json.ts";

type AvroJson = Readonly<Record<string, unknown>>;

// biome-ignore format: a list of words
const primitives: readonly unknown[] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
/** The logical types that brokers know, with their underlying types. */
// biome-ignore format: a table
const logicalTypes: Record<string, string> = {
  "big-decimal": "bytes", uuid: "string", date: "int", "time-millis": "int", "time-micros": "long",
  "timestamp-millis": "long", "timestamp-micros": "long", "timestamp-nanos": "long",
  "local-timestamp-millis": "long", "local-timestamp-micros": "long", "local-timestamp-nanos": "long",
};
/** The attribute that defines each complex type. The attribute belongs to the type even if it is written on a field. */
const definingAttributes: Record<string, string> = { array: "items", map: "values", enum: "symbols", fixed: "size" };

/**
 * Normalizes an Avro schema to the form that the brokers' apache-avro library serializes. The schema must have been
 * parsed with `readExact`.
 */
export function normalizeAvro(schema: unknown, namespace: string | undefined): unknown {
  if (typeof schema === "string") {
    return primitives.includes(schema) ? schema : qualifyName(schema, namespace);
  }
  if (Array.isArray(schema)) {
    return schema.map((branch) => normalizeAvro(branch, namespace));
  }
  const { type, ...rest } = schema as AvroJson;
  if (type === "array" || type === "map") {
    const member = definingAttributes[type] as string;
    return { ...withoutNames(rest), type, [member]: normalizeAvro(rest[member], namespace) };
  }
  const isNamed = type === "record" || type === "enum" || type === "fixed";
  return normalizeLogicalType(
    isNamed ? normalizeNamedType(type, rest, namespace) : normalizeAvro(type, namespace),
    rest,
  );
}

/** Applies a logical type, unless it is unknown or invalid for the underlying type. */
function normalizeLogicalType(type: unknown, { logicalType, precision, scale = rawNumber("0") }: AvroJson): unknown {
  if (typeof logicalType !== "string") {
    return type;
  }
  if (Object.hasOwn(logicalTypes, logicalType) && logicalTypes[logicalType] === type) {
    return { type, logicalType };
  }
  const fixed = (Object(type) as AvroJson)["type"] === "fixed" ? (type as AvroJson) : undefined;
  if (logicalType === "uuid" && fixed?.["size"] === rawNumber("16")) {
    return { type: "string", logicalType };
  }
  if (logicalType === "duration" && fixed) {
    return { type: { type: "fixed", name: "duration", size: rawNumber("12") }, logicalType };
  }
  const isDecimal = logicalType === "decimal" && (fixed !== undefined || type === "bytes");
  const digits = integerOf(precision);
  return isDecimal && digits > 0 && digits >= integerOf(scale)
    ? { ...(fixed ?? { type }), logicalType, precision, scale }
    : type;
}

function withoutNames({ name: _, namespace: __, doc: ___, aliases: ____, ...rest }: AvroJson): AvroJson {
  return rest;
}

function normalizeNamedType(type: string, definition: AvroJson, parentNamespace: string | undefined): AvroJson {
  const { doc, aliases, fields } = definition;
  const fullName = String(definition["name"]);
  const dot = fullName.lastIndexOf(".");
  const namespace =
    (dot >= 0 ? fullName.slice(0, dot) : ((definition["namespace"] as string) ?? parentNamespace)) || undefined;
  return {
    ...withoutNames(definition),
    type,
    name: fullName.slice(dot + 1),
    ...(namespace !== undefined && { namespace }),
    ...(typeof doc === "string" && type !== "enum" && { doc }),
    ...(Array.isArray(aliases) && { aliases: aliases.map((alias) => qualifyName(String(alias), namespace)) }),
    ...(Array.isArray(fields) && { fields: fields.map((field) => normalizeField(field as AvroJson, namespace)) }),
  };
}

function normalizeField(field: AvroJson, namespace: string | undefined): AvroJson {
  const { type: _, logicalType: __, doc: ___, order: ____, position: _____, aliases, ...rest } = field;
  const type = normalizeAvro(field, namespace);
  const typeAttribute = definingAttributes[String((Object(type) as AvroJson)["type"])];
  const attributes = Object.entries(rest).filter(([name]) => name !== typeAttribute);
  return { ...Object.fromEntries(attributes), ...(Array.isArray(aliases) && { aliases }), type };
}

function qualifyName(name: string, namespace: string | undefined): string {
  return namespace === undefined || name.includes(".") ? name : `${namespace}.${name}`;
}
