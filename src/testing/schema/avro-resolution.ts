import { isUtf8 } from "node:buffer";
import type { AvroField, AvroType } from "./avro-types.ts";
import type { Json } from "./json.ts";

// Real brokers apply one rule to field defaults and to payloads of another schema version: the value must convert to
// the registered type. `isStrict` enables the limits that `hasSchemaLibraryLimits` describes.

/** A value, labelled with the type that it was written as. */
export interface AvroValue extends Pick<AvroType, "base" | "kind"> {
  readonly content: unknown;
  /** The members of a record, map or array. */
  readonly members?: ReadonlyMap<string, AvroValue>;
}

/** The other kinds of values that convert to each kind, except for the logical types of `long`. */
// biome-ignore format: a table
const sources: Readonly<Record<string, readonly string[]>> = {
  int: ["long"], long: ["int"], float: ["int", "long", "double", "string"], double: ["int", "long", "float", "string"],
  string: ["bytes", "fixed"], bytes: ["string", "array"], fixed: ["string", "bytes"], enum: ["string"], record: ["map"],
  uuid: ["string"], decimal: ["bytes", "fixed"], "big-decimal": ["bytes"], duration: ["fixed"],
  date: ["int"], "time-millis": ["int"],
};

const uuidPattern = /^(urn:uuid:|\{)?[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}\}?$/i;

/** Labels a value that avsc has decoded with wrapped unions. */
export function fromDecoded(content: unknown, writer: AvroType): AvroValue {
  const { base, kind, fields, children } = writer.target?.() ?? writer;
  if (base === "union") {
    const [label, inner] = Object.entries(content ?? {})[0] ?? ["null", null];
    return fromDecoded(inner, children.find((branch) => (branch.name ?? branch.base) === label) as AvroType);
  }
  if (children.length === 0) {
    return { base, kind, content };
  }
  const typeOf = (key: string) => (fields?.find(({ name }) => name === key)?.type ?? children[0]) as AvroType;
  const members = Object.entries(content as object).map(
    ([key, member]) => [key, fromDecoded(member, typeOf(key))] as const,
  );
  return { base, kind, content, members: new Map(members) };
}

function fromDefault(content: Json): AvroValue {
  const labelAs = (kind: string) => ({ base: kind, kind, content });
  if (typeof content === "number") {
    return labelAs(content === (content | 0) ? "int" : Number.isInteger(content) ? "long" : "double");
  }
  if (content === null || typeof content !== "object") {
    return labelAs(content === null ? "null" : typeof content);
  }
  const members = new Map(Object.entries(content).map(([key, member]) => [key, fromDefault(member)]));
  return { ...labelAs(Array.isArray(content) ? "array" : "map"), members };
}

/** Throws if a default in the type does not convert to the type of its field. */
export function checkDefaults({ fields = [], children }: AvroType, isStrict: boolean): void {
  for (const child of children) {
    checkDefaults(child, isStrict);
  }
  for (const { name, type, fallback } of fields) {
    if (fallback !== undefined && !canConvert(fromDefault(fallback), type, isStrict)) {
      const problem = `the ${type.kind} field "${name}" cannot have the default ${JSON.stringify(fallback)}`;
      throw new Error(type.kind === type.base ? problem : `${problem}; use a union with the default null`);
    }
  }
}

/** Throws if a value does not convert to the type. */
export function checkValue(value: AvroValue, type: AvroType, isStrict: boolean): void {
  if (!canConvert(value, type, isStrict)) {
    const field = type.fields?.find((candidate) => !canFill(candidate, value, isStrict));
    throw new Error(`${field ? `the field "${field.name}"` : "the value"} does not match the topic's schema version`);
  }
}

function canConvert(value: AvroValue, reader: AvroType, isStrict: boolean): boolean {
  const type = reader.target?.() ?? reader;
  if (type.base === "union") {
    return type.children.some((branch) => canConvert(value, branch, isStrict));
  }
  const [from, to] = isStrict ? [value.kind, type.kind] : [value.base, type.base];
  const otherSources = sources[to] ?? (type.base === "long" ? ["int", "long"] : []);
  if (from !== to && !otherSources.includes(from)) {
    return false;
  }
  const { content } = value;
  const { attributes, fields = [] } = type;
  const members = [...(value.members?.values() ?? [])];
  switch (to) {
    case "record":
      return fields.every((field) => canFill(field, value, isStrict));
    case "array":
    case "map":
      return members.every((member) => canConvert(member, type.children[0] as AvroType, isStrict));
    case "enum":
      return (attributes["symbols"] as unknown[]).includes(content) || attributes["default"] !== undefined;
    case "float":
    case "double":
      return typeof content !== "string" || /^(NaN|-?INF|-?Infinity)$/.test(content);
    case "string":
      return typeof content === "string" || isUtf8(content as Uint8Array);
    case "bytes":
      return members.every((member) => member.content === (Number(member.content) & 0xff));
    case "fixed":
    case "duration":
      return typeof content === "string" || (content as Uint8Array).length === attributes["size"];
    case "uuid":
      return typeof content !== "string" || uuidPattern.test(content);
    case "decimal":
      // Even a small number needs enough bytes for the type's full precision.
      return (8 * (content as Uint8Array).length - 1) * Math.log10(2) >= Number(attributes["precision"]);
    default:
      return true;
  }
}

/** Whether a record's member, or else the default, converts to the type of a field. */
function canFill({ name, type, fallback }: AvroField, record: AvroValue, isStrict: boolean): boolean {
  const member = record.members?.get(name);
  if (member) {
    return canConvert(member, type, isStrict);
  }
  if (fallback === undefined) {
    return false;
  }
  // A default may match any branch at registration, but is applied only to the first.
  const branch = isStrict && type.kind === "union" ? type.children[0] : undefined;
  return !branch || branch.kind === "null" || canConvert(fromDefault(fallback), branch, isStrict);
}
