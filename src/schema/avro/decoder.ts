import avsc from "avsc";
import { depthLimitError, maxDepth } from "../limits.ts";
import { parseExact } from "../long-numbers.ts";
import { Buffer } from "./buffer.ts";
import { AvroCursor } from "./cursor.ts";
import { ScaledDecimal } from "./decimal-strings.ts";
import type { DecimalScales } from "./definition.ts";
import { isWrapped, withTimeString } from "./time-strings.ts";
import {
  type AvroType,
  candidateBranches,
  compileWithoutDefaults,
  defaultOf,
  isUnion,
  Mismatch,
  maxNameLength,
  namesMatch,
  prependPath,
  setEntry,
  toError,
  type Union,
} from "./types.ts";
import { allocationCost, bufferCost, costOfDefault, costOfType, storageCost } from "./value-cost.ts";

// Decodes Avro's binary encoding with schema resolution (specification 1.12). avsc also implements schema resolution,
// but checks compatibility once per schema instead of per message. It therefore rejects messages because of differing
// namespaces, enum symbols or union branches that the messages do not use, or defaults that belong to another branch.
// avsc also picks the first union branch that can hold a value, which can turn bytes into a string.

const { ArrayType, EnumType, FixedType, MapType, RecordType, WrappedUnionType } = avsc.types;

/** Reads a value and advances the cursor. */
type ReadFn = (cursor: AvroCursor) => unknown;

/** Decodes a message. `size` is the number of bytes that the budget is based on. Default: the length of `data`. */
export type AvroDecoder = (data: Buffer, size?: number) => unknown;

/**
 * Creates a decoder that reads data written with the definition `writerDefinition` and resolves it to the reader's
 * schema.
 */
export function createResolvingDecoder(reader: AvroType, writerDefinition: string): AvroDecoder {
  const writer = compileWithoutDefaults(parseExact(writerDefinition));
  const read = createCompiler(reader, writer.scales)(reader.type, writer.type);
  return (data, size) => {
    const cursor = new AvroCursor(data, size, reader.maxDecodedValues);
    try {
      const value = read(cursor);
      if (cursor.position !== data.length) {
        throw new TypeError("unexpected trailing bytes after the value");
      }
      return value;
    } catch (error) {
      throw toError(error);
    }
  };
}

/** Compiles and caches a read function for each pair of reader and writer type. */
function createCompiler(reader: AvroType, writerScales: DecimalScales): (type: avsc.Type, writer: avsc.Type) => ReadFn {
  const cache = new Map<avsc.Type, Map<avsc.Type, ReadFn>>();

  function compile(type: avsc.Type, writer: avsc.Type): ReadFn {
    const byReaderType = cache.get(writer) ?? new Map<avsc.Type, ReadFn>();
    cache.set(writer, byReaderType);
    const cached = byReaderType.get(type);
    if (cached) {
      return cached;
    }
    // Types may be recursive.
    byReaderType.set(type, (cursor) => read(cursor));
    const read = compileUncached(type, writer);
    byReaderType.set(type, read);
    return read;
  }

  function compileUncached(type: avsc.Type, writer: avsc.Type): ReadFn {
    if (writer instanceof WrappedUnionType) {
      const names = new Set(writer.types.map(({ name }) => name));
      const branches = writer.types.map((branch) => {
        // A field that the reader lacks is decoded with the writer's type, and then dropped.
        const target = type === writer ? branch : type;
        return isUnion(target)
          ? compileUnion(target, branch, candidateBranches(target.types, branch, names))
          : compile(target, branch);
      });
      return (cursor) => itemAt(branches, cursor.int(), "branch")(cursor);
    }
    if (isUnion(type)) {
      return compileUnion(type, writer, type.types);
    }
    if (!canResolve(type, writer)) {
      return () => {
        throw new Mismatch(`must be ${type.toString()}, but was written as ${nameOf(writer)}`);
      };
    }
    if (type instanceof ArrayType && writer instanceof ArrayType) {
      return compileArray(compile(type.itemsType, writer.itemsType), costOfType(type.itemsType));
    }
    if (type instanceof MapType && writer instanceof MapType) {
      return compileMap(compile(type.valuesType, writer.valuesType));
    }
    if (reader.scales?.has(type)) {
      return compileDecimal(type, writer);
    }
    if (reader.times?.has(type)) {
      return compileTime(type, writer);
    }
    return type instanceof RecordType && writer instanceof RecordType
      ? compileRecord(type, writer)
      : compileScalar(type, writer);
  }

  /** Reads a decimal that will be formatted. Only the writer's scale gives its bytes the value that was sent. */
  function compileDecimal(type: avsc.Type, writer: avsc.Type): ReadFn {
    if (writer.typeName === "string") {
      return () => {
        throw new Mismatch("must be a decimal, but was written as string");
      };
    }
    const read = compileScalar(type, writer);
    const scale = writerScales.get(writer);
    if (scale === undefined || scale === reader.scales?.get(type)) {
      return read;
    }
    return (cursor) => {
      // The scale comes from the message, and determines the length of the string.
      cursor.budget.spend(scale);
      return new ScaledDecimal(read(cursor) as Buffer, scale);
    };
  }

  function compileTime(type: avsc.Type, writer: avsc.Type): ReadFn {
    const read = compileScalar(type, writer);
    return (cursor) => {
      cursor.budget.spend(allocationCost);
      return withTimeString(reader.times, type, read(cursor));
    };
  }

  /** Reads a value into the union branch that equals the writer's type, or else the first branch that can hold it. */
  function compileUnion(union: Union, writer: avsc.Type, candidates: readonly avsc.Type[]): ReadFn {
    const isSame = (branch: avsc.Type) => branch.typeName === writer.typeName && branch.name === writer.name;
    const branches = candidates.filter((branch) => canResolve(branch, writer));
    const readFns = branches
      .sort((a, b) => Number(isSame(b)) - Number(isSame(a)))
      .map((branch): ReadFn => {
        const read = compile(branch, writer);
        return isWrapped(reader.times, union, branch) ? (cursor) => branch.wrap(read(cursor)) : read;
      });
    if (readFns.length === 0) {
      return () => {
        throw new Mismatch(`must be ${union.toString()}, but was written as ${nameOf(writer)}`);
      };
    }
    const [first] = readFns;
    return first !== undefined && readFns.length === 1 ? first : (cursor) => readFirstMatch(readFns, cursor);
  }

  function compileRecord(type: avsc.types.RecordType, writer: avsc.types.RecordType): ReadFn {
    const { length } = type.fields;
    const writerFields = new Map(writer.fields.map((field) => [field.name, field]));
    const sources = type.fields.map((field) => findWriterField(field, writerFields));
    const targetsBySource = new Map<avsc.types.Field, { field: avsc.types.Field; i: number }[]>();
    for (const [i, field] of type.fields.entries()) {
      const source = sources[i];
      if (source) {
        targetsBySource.set(source, [...(targetsBySource.get(source) ?? []), { field, i }]);
      }
    }
    // Fields are read in the writer's order, and one writer field may fill several reader fields. Fields that the
    // reader lacks are stored in an extra slot at the end, which is ignored.
    const steps = writer.fields.flatMap((source) => {
      const targets = targetsBySource.get(source) ?? [{ field: source, i: length }];
      return targets.map(({ field, i }, n) => {
        const read = compile(field.type, source.type);
        return {
          name: field.name,
          i,
          cost: costOfType(field.type),
          read: n < targets.length - 1 ? withoutAdvancing(read) : read,
        };
      });
    });
    const missingFields = type.fields.flatMap((field, i) => (sources[i] ? [] : [{ field, i }]));
    const cost = steps.reduce((sum, step) => sum + step.cost, 0);
    const Record = type.recordConstructor;
    return (cursor) => {
      cursor.budget.spend(cost);
      if (++cursor.depth > maxDepth) {
        throw depthLimitError();
      }
      const values: unknown[] = new Array(length);
      let step = 0;
      try {
        for (; step < steps.length; step++) {
          const { i, read } = steps[step] as (typeof steps)[number];
          values[i] = read(cursor);
        }
      } catch (error) {
        throw prependPath(error, steps[step]?.name as string);
      }
      for (const { field, i } of missingFields) {
        values[i] = defaultOf(reader, field);
        cursor.budget.spend(costOfDefault(values[i]));
      }
      cursor.depth--;
      return new Record(...values);
    };
  }

  return compile;
}

function nameOf({ name, typeName }: avsc.Type): string {
  return (name ?? typeName).slice(0, maxNameLength);
}

/** The writer's field that matches a reader's field, by name or alias. */
export function findWriterField(
  { name, aliases }: avsc.types.Field,
  writerFields: ReadonlyMap<string, avsc.types.Field>,
): avsc.types.Field | undefined {
  const matchedName = [name, ...aliases].find((candidate) => writerFields.has(candidate));
  return matchedName === undefined ? undefined : writerFields.get(matchedName);
}

/** Reads without advancing the cursor. */
function withoutAdvancing(read: ReadFn): ReadFn {
  return (cursor) => {
    const start = cursor.position;
    const value = read(cursor);
    cursor.position = start;
    return value;
  };
}

/**
 * The cost that a failed union branch adds to the budget. Throwing an error takes about as long as decoding 100
 * records.
 */
const retryCost = 100 * allocationCost;

/** Tries each read function from the same position, and returns the first result that matches the data. */
function readFirstMatch(readFns: readonly ReadFn[], cursor: AvroCursor): unknown {
  const { position: start, depth } = cursor;
  let deepest: Mismatch | undefined;
  for (const read of readFns) {
    try {
      return read(cursor);
    } catch (error) {
      if (!(error instanceof Mismatch)) {
        throw error;
      }
      if (!deepest || error.depth > deepest.depth) {
        deepest = error;
      }
      // Strings and bytes cost the same regardless of their length, but the next branch reads them again.
      cursor.budget.spend(retryCost + (cursor.position - start) / 8);
      cursor.position = start;
      cursor.depth = depth;
    }
  }
  throw deepest;
}

function compileArray(readItem: ReadFn, itemCost: number): ReadFn {
  return (cursor) => {
    const items: unknown[] = [];
    try {
      for (let remaining = cursor.blockCount(itemCost); remaining > 0; remaining = cursor.blockCount(itemCost)) {
        for (; remaining > 0; remaining--) {
          items.push(readItem(cursor));
        }
      }
    } catch (error) {
      throw prependPath(error, items.length);
    }
    cursor.budget.spend(items.length > 0 ? storageCost : 0);
    return items;
  };
}

function compileMap(readValue: ReadFn): ReadFn {
  return (cursor) => {
    const map: Record<string, unknown> = {};
    let name = "";
    let size = 0;
    try {
      for (let remaining = cursor.blockCount(); remaining > 0; remaining = cursor.blockCount()) {
        for (; remaining > 0; remaining--) {
          name = cursor.string();
          setEntry(map, size++, name, readValue(cursor));
        }
      }
    } catch (error) {
      throw prependPath(error, name);
    }
    cursor.budget.spend(size > 0 ? storageCost : 0);
    return map;
  };
}

/** The allowed type promotions, by writer type. */
const promotions: Readonly<Record<string, readonly string[]>> = {
  int: ["abstract:long", "float", "double"],
  "abstract:long": ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

/** Whether values of the writer's type can resolve to `type`. */
function canResolve(type: avsc.Type, writer: avsc.Type): boolean {
  const readerKind = type.typeName;
  const writerKind = writer.typeName;
  const sizesMatch = !(type instanceof FixedType && writer instanceof FixedType) || type.size === writer.size;
  return readerKind === writerKind
    ? sizesMatch && (writer.name === undefined || namesMatch(type, writer))
    : promotions[writerKind]?.includes(readerKind) === true;
}

function compileScalar(type: avsc.Type, writer: avsc.Type): ReadFn {
  if (type instanceof EnumType && writer instanceof EnumType) {
    return compileEnum(type, writer);
  }
  if (writer instanceof FixedType) {
    const { size } = writer;
    return (cursor) => readBytes(cursor, size);
  }
  const { typeName } = type;
  switch (writer.typeName as string) {
    case "null":
      return () => null;
    case "boolean":
      return (cursor) => cursor.byte() !== 0;
    case "int":
      return (cursor) => cursor.int32();
    case "abstract:long":
      return typeName === "abstract:long" ? (cursor) => cursor.long() : (cursor) => Number(cursor.long());
    case "float":
      return (cursor) => cursor.float();
    case "double":
      return (cursor) => cursor.double();
    default:
      return typeName === "bytes" ? (cursor) => readBytes(cursor, cursor.int()) : (cursor) => cursor.string();
  }
}

const noBytes = Buffer.alloc(0);

/** Copies the bytes, because a view would keep the whole message in memory. */
function readBytes(cursor: AvroCursor, length: number): Buffer {
  cursor.budget.spend(bufferCost);
  // A copy of nothing would get an ArrayBuffer of its own, which doubles its size.
  return length === 0 ? noBytes.subarray() : Buffer.from(cursor.bytes(length));
}

function compileEnum(type: avsc.types.EnumType, writer: avsc.types.EnumType): ReadFn {
  const { default: defaultSymbol } = type as { default?: string };
  const readerSymbols = new Set(type.symbols);
  const symbols = writer.symbols.map((symbol) => (readerSymbols.has(symbol) ? symbol : defaultSymbol));
  return (cursor) => {
    const i = cursor.int();
    const symbol = symbols[i];
    if (symbol === undefined) {
      const writerSymbol = JSON.stringify(itemAt(writer.symbols, i, "symbol").slice(0, maxNameLength));
      throw new Mismatch(`must be ${type.toString()}, but was written as ${writerSymbol}`);
    }
    return symbol;
  };
}

function itemAt<T>(list: readonly T[], i: number, label: string): T {
  const item = list[i];
  if (item === undefined) {
    throw new TypeError(`invalid Avro data for this schema: ${label} index ${i} is out of range`);
  }
  return item;
}
