import { type AvroField, type AvroType, isSameType } from "./avro-types.ts";

const promotions = ["int long", "float double", "long double", "int double", "bytes string", "string bytes"];

/**
 * Whether real brokers consider data written with the `writer` schema to be readable with the `reader` schema. Brokers
 * treat a union as compatible with any type. For records, they check only added fields and do not compare field types.
 */
export function canRead(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind === "union" || writer.kind === "union" || promotions.includes(`${writer.kind} ${reader.kind}`)) {
    return true;
  }
  if (isSameType(reader, writer)) {
    return true;
  }
  if (reader.kind !== writer.kind) {
    return false;
  }
  if (reader.kind === "record") {
    const added = reader.fields?.filter(({ name }) => !writer.fields?.some((field) => field.name === name)) ?? [];
    return reader.name === writer.name && added.every(isOptional);
  }
  const [readerElement] = reader.children;
  const [writerElement] = writer.children;
  return readerElement !== undefined && writerElement !== undefined && canRead(readerElement, writerElement);
}

/**
 * Checks whether a record field is optional. A union field is optional if it includes null. Any other field is optional
 * if it has a default.
 */
function isOptional({ type, fallback }: AvroField): boolean {
  return type.kind === "union" ? type.children.some(({ kind }) => kind === "null") : fallback !== undefined;
}
