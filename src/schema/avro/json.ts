import avsc from "avsc";
import { kindOf } from "../../lib/check.ts";
import { type Budget, maxDepth, tooDeep, valueBudget } from "../limits.ts";
import { parseExact } from "../long-numbers.ts";
import { Buffer } from "./buffer.ts";
import { decimalText } from "./logical.ts";
import { type AvroType, defaultOf, Misfit, NamedLogicalType, placed } from "./types.ts";
import { costOfDefault } from "./value-cost.ts";

// Implements Avro's JSON encoding. avsc uses JSON.stringify and JSON.parse, which round large longs and turn -0 into 0.

const { ArrayType, BytesType, DoubleType, FixedType, FloatType, MapType, RecordType } = avsc.types;
const { UnwrappedUnionType, WrappedUnionType } = avsc.types;

/** The JSON format to write. `"plain"` omits union wrappers and writes decimals as strings of digits. */
type JsonStyle = "avro" | "plain";

/** Serializes a value returned by `writable`. Throws a `TypeError` for NaN and infinities. */
export function toText(type: avsc.Type, value: unknown, style: JsonStyle): string {
  if (type instanceof WrappedUnionType) {
    if (value === null) {
      return "null";
    }
    const [[name, inner] = [""]] = Object.entries(value as object);
    const text = toText(type.types.find(({ branchName }) => branchName === name) as avsc.Type, inner, style);
    return style === "plain" ? text : `{${JSON.stringify(name)}:${text}}`;
  }
  if (type instanceof NamedLogicalType) {
    const { logicalType, scale } = type.attributes;
    return style === "plain" && logicalType === "decimal"
      ? `"${decimalText(value as Uint8Array, scale)}"`
      : toText(type.underlyingType, value, style);
  }
  if (type instanceof RecordType) {
    const record = value as Record<string, unknown>;
    const members = type.fields.map((field) => {
      const inner = record[field.name] === undefined ? field.defaultValue() : record[field.name];
      return `"${field.name}":${partToText(field.type, inner, field.name, style)}`;
    });
    return `{${members.join(",")}}`;
  }
  if (type instanceof ArrayType) {
    return `[${(value as unknown[]).map((item, i) => partToText(type.itemsType, item, i, style)).join(",")}]`;
  }
  if (type instanceof MapType) {
    const members = Object.entries(value as object).map(
      ([name, inner]) => `${JSON.stringify(name)}:${partToText(type.valuesType, inner, name, style)}`,
    );
    return `{${members.join(",")}}`;
  }
  if (typeof value === "number") {
    if (!Number.isFinite(value)) {
      throw new Misfit([], `is ${value}, which Avro's JSON encoding cannot represent`);
    }
    return Object.is(value, -0) && isFloating(type) ? "-0" : String(value);
  }
  return typeof value === "bigint"
    ? String(value)
    : JSON.stringify(Buffer.isBuffer(value) ? value.toString("latin1") : value);
}

function partToText(type: avsc.Type, value: unknown, step: string | number, style: JsonStyle): string {
  try {
    return toText(type, value, style);
  } catch (error) {
    throw placed(error, step);
  }
}

function isFloating(type: avsc.Type): boolean {
  return type instanceof DoubleType || type instanceof FloatType;
}

/**
 * Parses Avro's JSON encoding using the reader's schema. Throws a `TypeError` that includes the path of an invalid
 * value.
 */
export function fromText(reader: AvroType, text: string): unknown {
  return read(reader.type, parseExact(text), { reader, depth: 0, values: valueBudget(text.length) });
}

interface JsonReading {
  readonly reader: AvroType;
  /** Current nesting depth, in records. */
  depth: number;
  readonly values: Budget;
}

function read(type: avsc.Type, json: unknown, reading: JsonReading): unknown {
  if (type instanceof UnwrappedUnionType || type instanceof WrappedUnionType) {
    const isWrapper = json === null || (isObject(json) && Object.keys(json).length === 1);
    const [[name, inner] = ["null", null]] = isWrapper ? Object.entries(json ?? {}) : [];
    const branch = isWrapper ? type.types.find(({ branchName }) => branchName === name) : undefined;
    if (!branch) {
      throw misfit(type, json, json === null ? "" : '; for JSON without union wrappers, use the encoding "plain-json"');
    }
    const value = read(branch, inner, reading);
    return type instanceof WrappedUnionType ? branch.wrap(value) : value;
  }
  if (type instanceof ArrayType && Array.isArray(json)) {
    return json.map((item, i) => readPart(type.itemsType, item, i, reading));
  }
  if (type instanceof MapType && isObject(json)) {
    return Object.fromEntries(
      Object.entries(json).map(([name, inner]) => [name, readPart(type.valuesType, inner, name, reading)]),
    );
  }
  if (type instanceof RecordType && isObject(json)) {
    return readRecord(type, json, reading);
  }
  const value = scalar(type, json);
  if (value === undefined || !type.isValid(value)) {
    throw misfit(type, json, "");
  }
  return value;
}

function readRecord(type: avsc.types.RecordType, json: Record<string, unknown>, reading: JsonReading): unknown {
  if (++reading.depth > maxDepth) {
    throw tooDeep();
  }
  const values = type.fields.map((field) => {
    if (Object.hasOwn(json, field.name)) {
      return readPart(field.type, json[field.name], field.name, reading);
    }
    const value = defaultOf(reading.reader, field);
    reading.values.spend(costOfDefault(value));
    return value;
  });
  reading.depth--;
  return new type.recordConstructor(...values);
}

function readPart(type: avsc.Type, json: unknown, step: string | number, reading: JsonReading): unknown {
  try {
    return read(type, json, reading);
  } catch (error) {
    throw placed(error, step);
  }
}

function isObject(json: unknown): json is Record<string, unknown> {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}

function misfit(type: avsc.Type, json: unknown, hint: string): Misfit {
  return new Misfit([], `must be ${type.toString()}, received ${kindOf(json)}${hint}`);
}

function scalar(type: avsc.Type, json: unknown): unknown {
  if (type instanceof BytesType || type instanceof FixedType) {
    return typeof json === "string" && /^[\0-\xff]*$/.test(json) ? Buffer.from(json, "latin1") : undefined;
  }
  if (typeof json === "bigint") {
    return isFloating(type) ? Number(json) : type.typeName === "abstract:long" ? json : undefined;
  }
  return json;
}
