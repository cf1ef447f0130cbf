import { isObject } from "../../lib/json.ts";
import { isCount, type Json, type JsonObject } from "./json.ts";

/** An Avro type as real brokers see it. Unlike avsc's types, it distinguishes logical types and references. */
export interface AvroType {
  /** A primitive or complex type, `union` or `reference`. */
  readonly base: string;
  /** The logical type if it is valid, and otherwise `base`. */
  readonly kind: string;
  /** The full name of a named type, or of a reference's target. */
  readonly name?: string;
  readonly target?: () => AvroType;
  readonly fields?: readonly AvroField[];
  /** The types of a record's fields, a union's branches, or the element type of an array or map. */
  readonly children: readonly AvroType[];
  readonly attributes: JsonObject;
}

export interface AvroField {
  readonly name: string;
  readonly aliases: readonly Json[];
  readonly type: AvroType;
  readonly fallback: Json | undefined;
}

export const uuidPattern: RegExp = /^(urn:uuid:|\{)?[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}\}?$/i;

const unnamedTypes = ["null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map"];
const namedTypes = ["record", "enum", "fixed"];

/** The underlying types that each logical type allows. */
// biome-ignore format: a table
const logicalTypes = new Map<unknown, readonly string[]>(Object.entries({
  decimal: ["bytes", "fixed"], "big-decimal": ["bytes"], uuid: ["string", "fixed"], duration: ["fixed"],
  date: ["int"], "time-millis": ["int"], "time-micros": ["long"],
  "timestamp-millis": ["long"], "timestamp-micros": ["long"], "timestamp-nanos": ["long"],
  "local-timestamp-millis": ["long"], "local-timestamp-micros": ["long"], "local-timestamp-nanos": ["long"],
}));

/** Parses a schema, and throws if its structure is invalid. avsc would reject some schemas that real brokers accept. */
export function toAvroType(root: Json): AvroType {
  const typesByName = new Map<string, () => AvroType>();

  function convert(schema: Json | undefined, namespace: string): AvroType {
    if (Array.isArray(schema)) {
      const children = schema.map((branch) => convert(branch, namespace));
      const kinds = children.filter(({ name, base, kind }) => !name || kind !== base).map(({ kind }) => kind);
      if (kinds.includes("union") || new Set(kinds).size < kinds.length) {
        throw new Error(`a union cannot contain a union, or a type twice: ${JSON.stringify(schema)}`);
      }
      return { base: "union", kind: "union", children, attributes: {} };
    }
    if (!isObject(schema) && typeof schema !== "string") {
      throw new Error(`expected a type, received ${JSON.stringify(schema)}`);
    }
    const attributes = isObject(schema) ? schema : { type: schema };
    const { type } = attributes;
    const inner = typeof type === "string" ? define(type, attributes, namespace) : convert(type, namespace);
    return withLogicalType(inner, attributes);
  }

  function define(typeName: string, attributes: JsonObject, namespace: string): AvroType {
    const base = typeName === "error" ? "record" : typeName;
    if (unnamedTypes.includes(base)) {
      const elements = base === "array" ? [attributes["items"]] : base === "map" ? [attributes["values"]] : [];
      return { base, kind: base, attributes, children: elements.map((element) => convert(element, namespace)) };
    }
    if (!namedTypes.includes(base)) {
      const name = qualify(base, namespace);
      // Real brokers look for a name with a leading dot in the enclosing namespace.
      const target = typesByName.get(name) ?? typesByName.get(qualify(name, namespace));
      if (!target) {
        throw new Error(`Unknown primitive type: ${name}`);
      }
      return { base: "reference", kind: "reference", name, target, attributes, children: [] };
    }
    checkNamedType(base, attributes);
    const { aliases, namespace: ownNamespace } = attributes;
    const name = qualify(String(attributes["name"]), typeof ownNamespace === "string" ? ownNamespace : namespace);
    name.split(".").forEach(checkName);
    const innerNamespace = name.replace(/\.?[^.]*$/, "");
    // The names come first, because fields may refer to their own record.
    for (const alias of [name, ...(Array.isArray(aliases) ? aliases : [])]) {
      typesByName.set(qualify(String(alias), innerNamespace), () => type);
    }
    const fields = (base === "record" ? (attributes["fields"] as Json[]) : [])
      .filter((field) => isObject(field))
      .map((field) => ({
        name: checkName(field["name"]),
        aliases: Array.isArray(field["aliases"]) ? field["aliases"] : [],
        // A field may carry the attributes of its type, such as a logical type. Only a record must be nested.
        type: convert(field["type"] === "record" ? "record" : field, innerNamespace),
        fallback: field["default"],
      }));
    checkFieldNames(fields);
    const type = { base, kind: base, name, attributes, fields, children: fields.map((field) => field.type) };
    return type;
  }

  return convert(root, "");
}

function checkNamedType(base: string, { name, fields, symbols, size, default: fallback }: JsonObject): void {
  if (typeof name !== "string") {
    throw new Error(`the ${base} type has no name`);
  }
  if (base === "record" && !Array.isArray(fields)) {
    throw new Error(`the record ${name} has no list of fields`);
  }
  if (base === "fixed" && !isCount(size)) {
    throw new Error(`the fixed type ${name} has no valid size`);
  }
  if (base === "enum") {
    if (!Array.isArray(symbols) || (fallback !== undefined && !symbols.includes(fallback))) {
      throw new Error(`the enum ${name} needs a list of symbols that includes its default, if any`);
    }
    checkDistinct(symbols.map(checkName));
  }
}

function checkName(name: Json | undefined): string {
  if (typeof name !== "string" || !/^[A-Za-z_]\w*$/.test(name)) {
    throw new Error(`invalid name: ${JSON.stringify(name)}`);
  }
  return name;
}

function checkDistinct(names: readonly string[]): void {
  if (new Set(names).size < names.length) {
    throw new Error(`duplicate name: ${names.find((name, i) => names.indexOf(name) < i)}`);
  }
}

/** An alias reserves its name only for the fields that follow. */
function checkFieldNames(fields: readonly AvroField[]): void {
  const taken = new Set<Json>();
  for (const { name, aliases } of fields) {
    if (taken.has(name)) {
      throw new Error(`Duplicate field name ${name}`);
    }
    for (const own of [name, ...aliases]) {
      taken.add(own);
    }
  }
}

function qualify(name: string, namespace: string): string {
  return (name.includes(".") ? name : `${namespace}.${name}`).replace(/^\./, "");
}

/** Applies a logical type. An invalid one is ignored. */
function withLogicalType(type: AvroType, { logicalType, precision = 0, scale = 0 }: JsonObject): AvroType {
  const isValid =
    logicalTypes.get(logicalType)?.includes(type.kind) &&
    (logicalType !== "decimal" || (isCount(precision) && isCount(scale) && precision >= Math.max(1, scale))) &&
    (logicalType !== "uuid" || type.base === "string" || type.attributes["size"] === 16);
  return isValid ? { ...type, kind: String(logicalType), attributes: { ...type.attributes, precision, scale } } : type;
}
