import { integerOf, numeral } from "../exact-json.ts";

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
const ownMember: Record<string, string> = { array: "items", map: "values", enum: "symbols", fixed: "size" };

/**
 * Normalizes an Avro schema to the form that the brokers' apache-avro library serializes. The schema must have been
 * parsed with `readExact`.
 */
export function avroForm(schema: unknown, namespace: string | undefined): unknown {
  if (typeof schema === "string") {
    return primitives.includes(schema) ? schema : qualified(schema, namespace);
  }
  if (Array.isArray(schema)) {
    return schema.map((branch) => avroForm(branch, namespace));
  }
  const { type, ...rest } = schema as AvroJson;
  if (type === "array" || type === "map") {
    const member = ownMember[type] as string;
    return { ...withoutNames(rest), type, [member]: avroForm(rest[member], namespace) };
  }
  const isNamed = type === "record" || type === "enum" || type === "fixed";
  return logicalForm(isNamed ? namedForm(type, rest, namespace) : avroForm(type, namespace), rest);
}

/** Applies a logical type, unless it is unknown or invalid for the underlying type. */
function logicalForm(type: unknown, { logicalType, precision, scale = numeral("0") }: AvroJson): unknown {
  if (typeof logicalType !== "string") {
    return type;
  }
  if (Object.hasOwn(logicalTypes, logicalType) && logicalTypes[logicalType] === type) {
    return { type, logicalType };
  }
  const fixed = (Object(type) as AvroJson)["type"] === "fixed" ? (type as AvroJson) : undefined;
  if (logicalType === "uuid" && fixed?.["size"] === numeral("16")) {
    return { type: "string", logicalType };
  }
  if (logicalType === "duration" && fixed) {
    return { type: { type: "fixed", name: "duration", size: numeral("12") }, logicalType };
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

function namedForm(type: string, definition: AvroJson, enclosing: string | undefined): AvroJson {
  const { doc, aliases, fields } = definition;
  const full = String(definition["name"]);
  const dot = full.lastIndexOf(".");
  const namespace = (dot >= 0 ? full.slice(0, dot) : ((definition["namespace"] as string) ?? enclosing)) || undefined;
  return {
    ...withoutNames(definition),
    type,
    name: full.slice(dot + 1),
    ...(namespace !== undefined && { namespace }),
    ...(typeof doc === "string" && type !== "enum" && { doc }),
    ...(Array.isArray(aliases) && { aliases: aliases.map((alias) => qualified(String(alias), namespace)) }),
    ...(Array.isArray(fields) && { fields: fields.map((field) => fieldForm(field as AvroJson, namespace)) }),
  };
}

function fieldForm(field: AvroJson, namespace: string | undefined): AvroJson {
  const { type: _, logicalType: __, doc: ___, order: ____, position: _____, aliases, ...rest } = field;
  const type = avroForm(field, namespace);
  const own = ownMember[String((Object(type) as AvroJson)["type"])];
  const kept = Object.entries(rest).filter(([name]) => name !== own);
  return { ...Object.fromEntries(kept), ...(Array.isArray(aliases) && { aliases }), type };
}

function qualified(name: string, namespace: string | undefined): string {
  return namespace === undefined || name.includes(".") ? name : `${namespace}.${name}`;
}
