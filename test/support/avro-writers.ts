// Writes the Avro encodings that topics can hold, but that the client only reads.

import avsc from "avsc";
import { type AvroOptions, avro } from "../../src/schema/avro/avro.ts";
import { formatDecimal } from "../../src/schema/avro/logical.ts";
import { compileWriter, NamedLogicalType } from "../../src/schema/avro/types.ts";
import { toAvroValue } from "../../src/schema/avro/values.ts";
import { parseExact } from "../../src/schema/long-numbers.ts";
import type { Schema } from "../../src/schema/schema.ts";

const { ArrayType, DoubleType, FloatType, MapType, RecordType, WrappedUnionType } = avsc.types;

/** Like `avro()`, but `encode` writes every encoding. */
export function anyAvro<T = unknown>(subject: string, options: AvroOptions): Schema<T> {
  const schema = avro<T>(subject, options);
  const { encoding = "datum", strict = true } = options;
  if (encoding === "datum") {
    return schema;
  }
  const definition = schema.definition as string;
  const datum = avro<T>(subject, { ...options, encoding: "datum" });
  const writer = compileWriter(parseExact(definition));
  return {
    ...schema,
    encode(value) {
      const data = datum.encode(value);
      return encoding === "container"
        ? toContainer(definition, data)
        : new TextEncoder().encode(
            stringify(writer.type, toAvroValue(writer, value, strict), encoding === "plain-json"),
          );
    },
  };
}

const long = (value: number) => avsc.Type.forSchema("long").toBuffer(value);
const sized = (data: Uint8Array) => Buffer.concat([long(data.length), data]);

export function toContainer(definition: string, datum: Uint8Array): Uint8Array {
  const metadata = ["avro.schema", definition, "avro.codec", "null"].map((text) => sized(Buffer.from(text)));
  const sync = Buffer.alloc(16, 7);
  const header = [Buffer.from("Obj\x01"), long(2), ...metadata, long(0), sync];
  return new Uint8Array(Buffer.concat([...header, long(1), sized(datum), sync]));
}

function stringify(type: avsc.Type, value: unknown, isPlain: boolean): string {
  const member = (name: string, type: avsc.Type, inner: unknown) =>
    `${JSON.stringify(name)}:${stringify(type, inner, isPlain)}`;
  if (type instanceof WrappedUnionType && value !== null) {
    const [[name, inner] = [""]] = Object.entries(value as object);
    const branch = type.types.find(({ branchName }) => branchName === name) as avsc.Type;
    return isPlain ? stringify(branch, inner, isPlain) : `{${member(name, branch, inner)}}`;
  }
  if (type instanceof NamedLogicalType) {
    const { logicalType, scale } = type.attributes;
    return isPlain && logicalType === "decimal"
      ? `"${formatDecimal(value as Uint8Array, scale)}"`
      : stringify(type.underlyingType, value, isPlain);
  }
  if (type instanceof RecordType) {
    return `{${type.fields.map(({ name, type }) => member(name, type, Object(value)[name])).join()}}`;
  }
  if (type instanceof ArrayType) {
    return `[${(value as unknown[]).map((item) => stringify(type.itemsType, item, isPlain)).join()}]`;
  }
  if (type instanceof MapType) {
    const members = Object.entries(value as object).map(([name, inner]) => member(name, type.valuesType, inner));
    return `{${members.join()}}`;
  }
  if (Object.is(value, -0) && (type instanceof DoubleType || type instanceof FloatType)) {
    return "-0";
  }
  return typeof value === "bigint" || typeof value === "number"
    ? String(value)
    : JSON.stringify(Buffer.isBuffer(value) ? value.toString("latin1") : value);
}
