import { Buffer } from "node:buffer";
import avsc from "avsc";
import { isBytes } from "../../lib/cross-realm.ts";
import { type AvroEncoding, avro } from "../../schema/avro/avro.ts";
import { isContainer } from "../../schema/avro/container.ts";
import { decimalText, mayBeDecimalBytes } from "../../schema/avro/logical.ts";
import { NamedLogicalType, writerOf } from "../../schema/avro/types.ts";
import { parseExact } from "../../schema/long-numbers.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";

const utf8 = new TextDecoder("utf-8", { fatal: true });

type Decode = (data: Uint8Array) => unknown;

/**
 * Avro as JSON. Loaded only when it is needed: who reads no Avro need not have `avsc`. Nothing tells how a message is encoded, and it shows: containers
 * begin with `Obj`, and no record in Avro's binary encoding is JSON by chance.
 */
export function avroText(subject: string, definition: string): PayloadDecoder<string> {
  const as = (encoding: AvroEncoding) => avro(subject, { schema: definition, encoding });
  const datum = as("datum");
  const container = as("container");
  const json = as("json");
  const { type } = writerOf(parseExact(definition));
  const writtenWith = (written: string) => datum.decodeWith?.(written) as Decode;
  const plainJson = as("plain-json");
  const ofJson: Decode = (data) => {
    try {
      return json.decode?.(data);
    } catch {
      return plainJson.decode?.(data);
    }
  };
  const reader = (ofDatum: Decode) => (data: Uint8Array) =>
    toJson(isContainer(data) ? container.decode?.(data) : isJson(data) ? ofJson(data) : ofDatum(data), type);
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
 * such bytes, too, except where those could be mistaken for text.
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
      isDecimal && !mayBeDecimalBytes(type, text) ? decimalText(value, type.attributes.scale) : text,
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
