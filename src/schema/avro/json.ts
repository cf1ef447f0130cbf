import avsc from "avsc";
import { kindOf } from "../../lib/check.ts";
import { Buffer } from "./buffer.ts";
import { type AvroType, defaultOf, Misfit, type Path, shortest } from "./types.ts";

// Avro's JSON encoding. avsc writes and reads it by JSON.stringify and JSON.parse, which know neither longs nor -0.

const { ArrayType, BytesType, DoubleType, FixedType, FloatType, LogicalType, MapType, RecordType } = avsc.types;
const { UnwrappedUnionType, WrappedUnionType } = avsc.types;

/** The text of a value, as `writable` gives it. Throws a `TypeError` for numbers that JSON does not have. */
export function toText(type: avsc.Type, value: unknown, path: Path = []): string {
  if (type instanceof WrappedUnionType) {
    if (value === null) {
      return "null";
    }
    const [[name, inner] = [""]] = Object.entries(value as object);
    const branch = type.types.find(({ branchName }) => branchName === name) as avsc.Type;
    return `{${JSON.stringify(name)}:${toText(branch, inner, path)}}`;
  }
  if (type instanceof LogicalType) {
    return toText(type.underlyingType, value, path);
  }
  if (type instanceof RecordType) {
    const record = value as Record<string, unknown>;
    const members = type.fields.map((field) => {
      const inner = record[field.name] === undefined ? field.defaultValue() : record[field.name];
      return `"${field.name}":${toText(field.type, inner, [...path, field.name])}`;
    });
    return `{${members.join(",")}}`;
  }
  if (type instanceof ArrayType) {
    return `[${(value as unknown[]).map((item, i) => toText(type.itemsType, item, [...path, i])).join(",")}]`;
  }
  if (type instanceof MapType) {
    const members = Object.entries(value as object).map(
      ([name, inner]) => `${JSON.stringify(name)}:${toText(type.valuesType, inner, [...path, name])}`,
    );
    return `{${members.join(",")}}`;
  }
  if (typeof value === "number") {
    if (!Number.isFinite(value)) {
      throw new Misfit(path, `is ${value}, which Avro's JSON encoding does not have`);
    }
    return Object.is(value, -0) && isFloating(type) ? "-0" : String(value);
  }
  return typeof value === "bigint"
    ? String(value)
    : JSON.stringify(Buffer.isBuffer(value) ? value.toString("latin1") : value);
}

function isFloating(type: avsc.Type): boolean {
  return type instanceof DoubleType || type instanceof FloatType;
}

/** The value of such a text, as `reader` gives values. Throws a `TypeError` that names the place where it does not fit. */
export function fromText(reader: AvroType, text: string): unknown {
  return read(reader, reader.type, parseExact(text), []);
}

/** What stands before digits until they are bigints. */
const mark = `long ${crypto.randomUUID()} `;

/** JSON, with whole numbers of more digits than are safe as bigints. */
export function parseExact(text: string): unknown {
  if (!/\d{16}/.test(text)) {
    return JSON.parse(text);
  }
  const marked = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    /^-?\d{16,}$/.test(token) ? `"${mark}${token}"` : token,
  );
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

function read(reader: AvroType, type: avsc.Type, json: unknown, path: Path): unknown {
  const misfit = () => new Misfit(path, `is ${kindOf(json)}, and the schema wants ${type.toString()}`);
  if (type instanceof UnwrappedUnionType || type instanceof WrappedUnionType) {
    const [[name, inner] = [], ...more] = json === null ? [["null", null] as const] : Object.entries(Object(json));
    const branch = type.types.find(({ branchName }) => branchName === name);
    if (!branch || more.length > 0 || (typeof json !== "object" && json !== undefined)) {
      throw misfit();
    }
    const value = read(reader, branch, inner, path);
    return type instanceof WrappedUnionType ? branch.wrap(value) : value;
  }
  if (type instanceof ArrayType && Array.isArray(json)) {
    return json.map((item, i) => read(reader, type.itemsType, item, [...path, i]));
  }
  const isObject = typeof json === "object" && json !== null && !Array.isArray(json);
  if (type instanceof MapType && isObject) {
    return Object.fromEntries(
      Object.entries(json).map(([name, inner]) => [name, read(reader, type.valuesType, inner, [...path, name])]),
    );
  }
  if (type instanceof RecordType && isObject) {
    const members = json as Record<string, unknown>;
    const values = type.fields.map((field) =>
      Object.hasOwn(members, field.name)
        ? read(reader, field.type, members[field.name], [...path, field.name])
        : defaultOf(reader, field, path),
    );
    return new type.recordConstructor(...values);
  }
  const value = scalar(type, json);
  if (value === undefined || !type.isValid(value)) {
    throw misfit();
  }
  return value;
}

function scalar(type: avsc.Type, json: unknown): unknown {
  if (type instanceof BytesType || type instanceof FixedType) {
    return typeof json === "string" && /^[\0-\xff]*$/.test(json) ? Buffer.from(json, "latin1") : undefined;
  }
  if (typeof json === "bigint") {
    return isFloating(type) ? Number(json) : type.typeName === "abstract:long" ? shortest(json) : undefined;
  }
  return json;
}
