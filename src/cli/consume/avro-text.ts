import { Buffer } from "node:buffer";
import avsc from "avsc";
import { isBytes } from "../../lib/cross-realm.ts";
import { avro } from "../../schema/avro/avro.ts";
import { parseExact } from "../../schema/avro/json.ts";
import { NamedLogicalType, writerOf } from "../../schema/avro/types.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";

const utf8 = new TextDecoder("utf-8", { fatal: true });

type Decode = (data: Uint8Array) => unknown;

/**
 * Avro as JSON. Loaded only when it is needed: who reads no Avro need not have `avsc`. Nothing tells how a message is encoded, and it shows: containers
 * begin with `Obj`, and no record in Avro's binary encoding is JSON by chance.
 */
export function avroText(subject: string, definition: string): PayloadDecoder<string> {
  const as = (encoding: "datum" | "container" | "json") => avro(subject, { schema: definition, encoding });
  const datum = as("datum");
  const container = as("container");
  const json = as("json");
  const { type } = writerOf(parseExact(definition));
  const writtenWith = (written: string) => datum.decodeWith?.(written) as Decode;
  const reader = (ofDatum: Decode) => (data: Uint8Array) => {
    const isContainer = data[0] === 0x4f && data[1] === 0x62 && data[2] === 0x6a && data[3] === 1;
    return toJson(isContainer ? container.decode?.(data) : isJson(data) ? json.decode?.(data) : ofDatum(data), type);
  };
  return {
    subject,
    definition,
    decode: reader((data) => datum.decode?.(data)),
    decodeWith: (written) => reader(writtenWith(written)),
  };
}

/** A number alone is none: every byte from `0` to `9` is also a `long`. */
function isJson(data: Uint8Array): boolean {
  try {
    return /^[{["]/.test(utf8.decode(data)) && JSON.parse(utf8.decode(data)) !== undefined;
  } catch {
    return false;
  }
}

/**
 * What JSON has no word for, as `danube produce --schema avro:…` reads it: longs by their digits, and bytes as Avro has them in JSON. Decimals are
 * such bytes, too, except where those would be read as digits.
 */
function toJson(value: unknown, type: avsc.Type | undefined): string {
  if (type instanceof WrappedUnionType) {
    // Where avsc tells branches by their names only, the value is an object with that name, and a method `unwrap`.
    const [[name, inner] = [""]] = typeof Object(value).unwrap === "function" ? Object.entries(Object(value)) : [];
    const named = type.types.find(({ branchName }) => branchName === name);
    return named ? `{${JSON.stringify(name)}:${toJson(inner, named)}}` : toJson(value, branchOf(type, value));
  }
  if (typeof value === "bigint") {
    return String(value);
  }
  if (isBytes(value)) {
    const text = Buffer.from(value).toString("latin1");
    const isDecimal = type instanceof NamedLogicalType && type.attributes.logicalType === "decimal";
    return JSON.stringify(
      isDecimal && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text) ? decimalText(value, type.attributes.scale) : text,
    );
  }
  if (Array.isArray(value)) {
    const items = type instanceof ArrayType ? type.itemsType : undefined;
    return `[${value.map((item) => toJson(item, items)).join(",")}]`;
  }
  if (typeof value === "object" && value !== null && !(value instanceof Date)) {
    const members = Object.entries(value).map(
      ([name, inner]) => `${JSON.stringify(name)}:${toJson(inner, memberOf(type, name))}`,
    );
    return `{${members.join(",")}}`;
  }
  return JSON.stringify(value) ?? "null";
}

const { ArrayType, MapType, RecordType, WrappedUnionType } = avsc.types;

function memberOf(type: avsc.Type | undefined, name: string): avsc.Type | undefined {
  return type instanceof RecordType
    ? type.fields.find((field) => field.name === name)?.type
    : type instanceof MapType
      ? type.valuesType
      : undefined;
}

/** The only branch that can have the value, as far as it has decimals. */
function branchOf({ types }: avsc.types.WrappedUnionType, value: unknown): avsc.Type | undefined {
  return types.find((type) =>
    isBytes(value)
      ? type instanceof NamedLogicalType && type.attributes.logicalType === "decimal"
      : Array.isArray(value)
        ? type instanceof ArrayType
        : type instanceof RecordType || type instanceof MapType,
  );
}

function decimalText(bytes: Uint8Array, scale = 0): string {
  const value = BigInt.asIntN(bytes.length * 8, BigInt(`0x${Buffer.from(bytes).toString("hex")}`));
  const digits = String(value < 0n ? -value : value).padStart(scale + 1, "0");
  const whole = digits.slice(0, digits.length - scale);
  return `${value < 0n ? "-" : ""}${whole}${scale > 0 ? `.${digits.slice(-scale)}` : ""}`;
}
