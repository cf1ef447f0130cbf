import type avsc from "avsc";
import { parseExact } from "../long-numbers.ts";
import { at, inside } from "../value-path.ts";
import { NamedLogicalType, type Writer, writerOf } from "./types.ts";

// Finds violations of Avro's schema resolution rules. avsc reports only the first violation, and omits its path.

/** Lists the incompatibilities between a reader's and a writer's Avro schema, each prefixed with its path. */
export function avroFaults(reader: string, writer: string): string[] {
  const [{ type: reading, defaults }, { type: written }] = [reader, writer].map((text) =>
    writerOf(parseExact(text)),
  ) as [Writer, Writer];
  // The record pairs already compared, since records may be recursive.
  const compared = new Set<string>();

  function compare(path: string, r: avsc.Type, w: avsc.Type): string[] {
    const reads = branchesOf(r);
    const writes = branchesOf(w);
    if (reads.length === 1 && writes.length === 1) {
      return compareOne(path, r, w);
    }
    return writes.flatMap((branch) => {
      const faults = reads.map((one) => compareOne(path, one, branch));
      const same = reads.findIndex((one) => one.typeName === branch.typeName && one.name === branch.name);
      return faults.some(({ length }) => length === 0) ? [] : (faults[same] ?? [different(path, r, branch)]);
    });
  }

  function compareOne(path: string, r: avsc.Type, w: avsc.Type): string[] {
    if (isLogical(r) && isLogical(w) && named(r) !== named(w)) {
      return [different(path, r, w)];
    }
    const reads = plain(r);
    const writes = plain(w);
    if (isRecord(reads) && isRecord(writes)) {
      return isNamedAlike(reads, writes) ? compareRecords(path, reads, writes) : [different(path, r, w)];
    }
    if (reads.typeName === "array" && writes.typeName === "array") {
      const [items, written] = [reads, writes].map((type) => (type as avsc.types.ArrayType).itemsType);
      return compare(`${path}[]`, items as avsc.Type, written as avsc.Type);
    }
    if (reads.typeName === "map" && writes.typeName === "map") {
      const [values, written] = [reads, writes].map((type) => (type as avsc.types.MapType).valuesType);
      return compare(inside(path, "*"), values as avsc.Type, written as avsc.Type);
    }
    if (canRead(reads, writes)) {
      return [];
    }
    const { symbols = [] } = reads as Partial<avsc.types.EnumType>;
    const unknown = (writes as Partial<avsc.types.EnumType>).symbols?.filter((symbol) => !symbols.includes(symbol));
    return reads.typeName === "enum" && unknown && unknown.length > 0
      ? [at(path, `written with enum symbols unknown to the reader: ${unknown.join(", ")}`)]
      : [different(path, r, w)];
  }

  function compareRecords(path: string, r: avsc.types.RecordType, w: avsc.types.RecordType): string[] {
    const pair = `${r.name} ${w.name}`;
    if (compared.has(pair)) {
      return [];
    }
    compared.add(pair);
    return r.fields.flatMap((field) => {
      const source = w.fields.find(({ name }) => name === field.name || field.aliases.includes(name));
      if (source) {
        return compare(inside(path, field.name), field.type, source.type);
      }
      return field.defaultValue() !== undefined || defaults.has(field)
        ? []
        : [at(inside(path, field.name), "missing from the writer schema and has no default")];
    });
  }

  return compare("", reading, written);
}

function canRead(reader: avsc.Type, writer: avsc.Type): boolean {
  try {
    reader.createResolver(writer);
    return true;
  } catch {
    return false;
  }
}

function branchesOf(type: avsc.Type): readonly avsc.Type[] {
  return (type as Partial<avsc.types.WrappedUnionType>).types ?? [type];
}

const isLogical = (type: avsc.Type): type is NamedLogicalType => type instanceof NamedLogicalType;
const plain = (type: avsc.Type): avsc.Type => (isLogical(type) ? type.underlyingType : type);
const isRecord = (type: avsc.Type): type is avsc.types.RecordType => type.typeName === "record";

function isNamedAlike(reader: avsc.Type, writer: avsc.Type): boolean {
  const [name, ...aliases] = [reader.name, ...(reader.aliases ?? [])].map(lastPart);
  return lastPart(writer.name) === name || aliases.includes(lastPart(writer.name));
}

function lastPart(name: string | undefined): string {
  return name?.slice(name.lastIndexOf(".") + 1) ?? "";
}

/** Describes a type for error messages. */
function named(type: avsc.Type): string {
  if (isLogical(type)) {
    const { logicalType, scale } = type.attributes;
    return logicalType === "decimal" ? `decimal with scale ${scale ?? 0}` : logicalType;
  }
  return branchesOf(type).length > 1
    ? branchesOf(type).map(named).join(" or ")
    : [type.typeName.replace(/^abstract:/, ""), type.name].filter(Boolean).join(" ");
}

function different(path: string, reader: avsc.Type, writer: avsc.Type): string {
  return at(path, `written as ${named(writer)}, read as ${named(reader)}`);
}
