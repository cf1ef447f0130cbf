import { type AvroField, type AvroType, uuidPattern } from "./avro-types.ts";
import type { Json } from "./json.ts";

// Real brokers require that a field's default converts to its logical type, not just to the underlying type. No default
// converts to a decimal.

/** A default, labelled with the Avro type that is closest to its JSON type. */
interface AvroValue {
  readonly kind: string;
  readonly content: Json;
  /** The members of a map or array. */
  readonly members?: ReadonlyMap<string, AvroValue>;
}

/** The other kinds of values that convert to each kind, except for the logical types of `long`. */
// biome-ignore format: a table
const sources: Readonly<Record<string, readonly string[]>> = {
  int: ["long"], long: ["int"], float: ["int", "long", "double", "string"], double: ["int", "long", "string"],
  bytes: ["string", "array"], fixed: ["string"], enum: ["string"], record: ["map"], uuid: ["string"],
  date: ["int"], "time-millis": ["int"],
};

function fromDefault(content: Json): AvroValue {
  const labelAs = (kind: string) => ({ kind, content });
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
export function checkDefaults({ fields = [], children }: AvroType): void {
  for (const child of children) {
    checkDefaults(child);
  }
  for (const { name, type, fallback } of fields) {
    if (fallback !== undefined && !canConvert(fromDefault(fallback), type)) {
      const problem = `the ${type.kind} field "${name}" cannot have the default ${JSON.stringify(fallback)}`;
      throw new Error(type.kind === type.base ? problem : `${problem}; use a union with the default null`);
    }
  }
}

function canConvert(value: AvroValue, reader: AvroType): boolean {
  const type = reader.target?.() ?? reader;
  if (type.base === "union") {
    return type.children.some((branch) => canConvert(value, branch));
  }
  const [from, to] = [value.kind, type.kind];
  const otherSources = sources[to] ?? (type.base === "long" ? ["int", "long"] : []);
  if (from !== to && !otherSources.includes(from)) {
    return false;
  }
  const { content } = value;
  const { attributes, fields = [] } = type;
  const members = [...(value.members?.values() ?? [])];
  switch (to) {
    case "record":
      return fields.every((field) => canFill(field, value));
    case "array":
    case "map":
      return members.every((member) => canConvert(member, type.children[0] as AvroType));
    case "enum":
      return (attributes["symbols"] as unknown[]).includes(content) || attributes["default"] !== undefined;
    case "float":
    case "double":
      return typeof content !== "string" || /^(NaN|-?INF|-?Infinity)$/.test(content);
    case "bytes":
      return members.every((member) => member.content === (Number(member.content) & 0xff));
    case "uuid":
      return uuidPattern.test(String(content));
    default:
      return true;
  }
}

/** Whether a record's member, or else the default, converts to the type of a field. */
function canFill({ name, type, fallback }: AvroField, record: AvroValue): boolean {
  const member = record.members?.get(name);
  if (member) {
    return canConvert(member, type);
  }
  if (fallback === undefined) {
    return false;
  }
  // A default may match any branch at registration, but is applied only to the first.
  const branch = type.kind === "union" ? type.children[0] : undefined;
  return !branch || branch.kind === "null" || canConvert(fromDefault(fallback), branch);
}
