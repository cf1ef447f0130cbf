import avsc from "avsc";
import { maxDepth, tooDeep } from "../limits.ts";
import { parseExact } from "../long-numbers.ts";
import { Buffer } from "./buffer.ts";
import { AvroCursor } from "./cursor.ts";
import { ScaledDecimal } from "./decimal-strings.ts";
import type { DecimalScales } from "./definition.ts";
import { type AvroType, defaultOf, Misfit, placed, writtenType } from "./types.ts";
import { allocationCost, costOfDefault, costOfType } from "./value-cost.ts";

// Decodes Avro's binary encoding with schema resolution (specification 1.12). avsc also implements schema resolution,
// but checks compatibility once per schema instead of per message. It therefore rejects messages because of differing
// namespaces, enum symbols or union branches that the messages do not use, or defaults that belong to another branch.
// avsc also picks the first union branch that can hold a value, which can turn bytes into a string.

const { ArrayType, EnumType, FixedType, MapType, RecordType, UnwrappedUnionType, WrappedUnionType } = avsc.types;

/** Reads a value and advances the cursor. */
type Read = (from: AvroCursor) => unknown;

/** Creates a decoder that reads data written with the definition `written` and resolves it to the reader's schema. */
export function decoderOf(reader: AvroType, written: string): (data: Buffer) => unknown {
  const writer = writtenType(parseExact(written));
  const read = createReadings(reader, writer.scales)(reader.type, writer.type);
  return (data) => {
    const from = new AvroCursor(data);
    const value = read(from);
    if (from.at !== data.length) {
      throw new TypeError("unexpected trailing bytes after the value");
    }
    return value;
  };
}

/** Compiles and caches a read function for each pair of reader and writer type. */
function createReadings(reader: AvroType, writtenScales: DecimalScales): (type: avsc.Type, writer: avsc.Type) => Read {
  const known = new Map<avsc.Type, Map<avsc.Type, Read>>();

  function readingOf(type: avsc.Type, writer: avsc.Type): Read {
    const ofWriter = known.get(writer) ?? new Map<avsc.Type, Read>();
    known.set(writer, ofWriter);
    const found = ofWriter.get(type);
    if (found) {
      return found;
    }
    // Types may be recursive.
    let read: Read | undefined;
    ofWriter.set(type, (from) => (read as Read)(from));
    read = made(type, writer);
    ofWriter.set(type, read);
    return read;
  }

  function made(type: avsc.Type, writer: avsc.Type): Read {
    if (writer instanceof WrappedUnionType) {
      // A field that the reader lacks is decoded with the writer's type, and then dropped.
      const branches = writer.types.map((branch) => readingOf(type === writer ? branch : type, branch));
      return (from) => indexed(branches, from.int(), "branch")(from);
    }
    if (isUnion(type)) {
      return branchReading(type, writer);
    }
    if (!isAlike(type, writer)) {
      return () => {
        throw new Misfit([], `must be ${type.toString()}, but was written as ${writer.name ?? writer.typeName}`);
      };
    }
    if (type instanceof ArrayType && writer instanceof ArrayType) {
      return arrayReading(readingOf(type.itemsType, writer.itemsType), costOfType(type.itemsType));
    }
    if (type instanceof MapType && writer instanceof MapType) {
      return mapReading(readingOf(type.valuesType, writer.valuesType));
    }
    if (reader.scales?.has(type)) {
      return decimalReading(type, writer);
    }
    return type instanceof RecordType && writer instanceof RecordType
      ? recordReading(type, writer)
      : scalarReading(type, writer);
  }

  /** Reads a decimal that will be formatted. Only the writer's scale gives its bytes the value that was sent. */
  function decimalReading(type: avsc.Type, writer: avsc.Type): Read {
    if (writer.typeName === "string") {
      return () => {
        throw new Misfit([], "must be a decimal, but was written as string");
      };
    }
    const read = scalarReading(type, writer);
    const scale = writtenScales.get(writer);
    if (scale === undefined || scale === reader.scales?.get(type)) {
      return read;
    }
    return (from) => {
      // The scale comes from the message, and determines the length of the string.
      from.values.spend(scale);
      return new ScaledDecimal(read(from) as Buffer, scale);
    };
  }

  /** Reads a value into the union branch that equals the writer's type, or else the first branch that can hold it. */
  function branchReading(union: Union, writer: avsc.Type): Read {
    const isSame = (branch: avsc.Type) => branch.typeName === writer.typeName && branch.name === writer.name;
    const branches = union.types.filter((branch) => isAlike(branch, writer));
    const readings = branches
      .sort((a, b) => Number(isSame(b)) - Number(isSame(a)))
      .map((branch): Read => {
        const read = readingOf(branch, writer);
        return union instanceof WrappedUnionType ? (from) => branch.wrap(read(from)) : read;
      });
    if (readings.length === 0) {
      return () => {
        throw new Misfit([], `must be ${union.toString()}, but was written as ${writer.name ?? writer.typeName}`);
      };
    }
    const [only] = readings;
    return only !== undefined && readings.length === 1 ? only : (from) => firstThatFits(readings, from);
  }

  function recordReading(type: avsc.types.RecordType, writer: avsc.types.RecordType): Read {
    const { length } = type.fields;
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    const sources = type.fields.map((field) => sourceOf(field, written));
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
      const places = targetsBySource.get(source) ?? [{ field: source, i: length }];
      return places.map(({ field, i }, n) => {
        const read = readingOf(field.type, source.type);
        return { name: field.name, i, cost: costOfType(field.type), read: n < places.length - 1 ? ahead(read) : read };
      });
    });
    const missing = type.fields.flatMap((field, i) => (sources[i] ? [] : [{ field, i }]));
    const cost = steps.reduce((sum, step) => sum + step.cost, 0);
    const Record = type.recordConstructor;
    return (from) => {
      from.values.spend(cost);
      if (++from.depth > maxDepth) {
        throw tooDeep();
      }
      const values: unknown[] = new Array(length);
      let step = 0;
      try {
        for (; step < steps.length; step++) {
          const { i, read } = steps[step] as (typeof steps)[number];
          values[i] = read(from);
        }
      } catch (error) {
        throw placed(error, steps[step]?.name as string);
      }
      for (const { field, i } of missing) {
        values[i] = defaultOf(reader, field);
        from.values.spend(costOfDefault(values[i]));
      }
      from.depth--;
      return new Record(...values);
    };
  }

  return readingOf;
}

type Union = avsc.types.UnwrappedUnionType | avsc.types.WrappedUnionType;

function isUnion(type: avsc.Type): type is Union {
  return type instanceof UnwrappedUnionType || type instanceof WrappedUnionType;
}

/** The writer's field that matches a reader's field, by name or alias. */
function sourceOf(
  { name, aliases }: avsc.types.Field,
  written: ReadonlyMap<string, avsc.types.Field>,
): avsc.types.Field | undefined {
  const found = [name, ...aliases].find((one) => written.has(one));
  return found === undefined ? undefined : written.get(found);
}

/** Reads without advancing the cursor. */
function ahead(read: Read): Read {
  return (from) => {
    const start = from.at;
    const value = read(from);
    from.at = start;
    return value;
  };
}

/**
 * The cost that a failed union branch adds to the budget. Throwing an error takes about as long as decoding 100
 * records.
 */
const retryCost = 100 * allocationCost;

/** Tries each read function from the same position, and returns the first result that matches the data. */
function firstThatFits(readings: readonly Read[], from: AvroCursor): unknown {
  const { at: start, depth } = from;
  let deepest: Misfit | undefined;
  for (const read of readings) {
    try {
      return read(from);
    } catch (error) {
      if (!(error instanceof Misfit)) {
        throw error;
      }
      if (!deepest || error.path.length > deepest.path.length) {
        deepest = error;
      }
      from.at = start;
      from.depth = depth;
      from.values.spend(retryCost);
    }
  }
  throw deepest;
}

function arrayReading(item: Read, itemCost: number): Read {
  return (from) => {
    const items: unknown[] = [];
    try {
      for (let left = from.block(itemCost); left > 0; left = from.block(itemCost)) {
        for (; left > 0; left--) {
          items.push(item(from));
        }
      }
    } catch (error) {
      throw placed(error, items.length);
    }
    return items;
  };
}

function mapReading(value: Read): Read {
  return (from) => {
    const map: Record<string, unknown> = {};
    let name = "";
    try {
      for (let left = from.block(); left > 0; left = from.block()) {
        for (; left > 0; left--) {
          name = from.string();
          if (name === "__proto__") {
            // A plain assignment would set the prototype.
            Object.defineProperty(map, name, { configurable: true, enumerable: true, writable: true });
          }
          map[name] = value(from);
        }
      }
    } catch (error) {
      throw placed(error, name);
    }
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
function isAlike(type: avsc.Type, writer: avsc.Type): boolean {
  const reads = type.typeName;
  const writes = writer.typeName;
  const isSized = !(type instanceof FixedType && writer instanceof FixedType) || type.size === writer.size;
  return reads === writes ? isSized && isNamedAlike(type, writer) : promotions[writes]?.includes(reads) === true;
}

/** Compares names and aliases, ignoring namespaces. */
function isNamedAlike(reader: avsc.Type, { name: written }: avsc.Type): boolean {
  const simple = (name: string | undefined) => name?.replace(/^.*\./, "");
  return (
    written === undefined || [reader.name, ...(reader.aliases ?? [])].some((name) => simple(name) === simple(written))
  );
}

function scalarReading(type: avsc.Type, writer: avsc.Type): Read {
  if (type instanceof EnumType && writer instanceof EnumType) {
    return enumReading(type, writer);
  }
  if (writer instanceof FixedType) {
    const { size } = writer;
    return (from) => copyOf(from.bytes(size));
  }
  const { typeName } = type;
  switch (writer.typeName as string) {
    case "null":
      return () => null;
    case "boolean":
      return (from) => from.byte() !== 0;
    case "int":
      return (from) => from.int32();
    case "abstract:long":
      return typeName === "abstract:long" ? (from) => from.long() : (from) => Number(from.long());
    case "float":
      return (from) => from.float();
    case "double":
      return (from) => from.double();
    default:
      return typeName === "bytes" ? (from) => copyOf(from.bytes(from.int())) : (from) => from.string();
  }
}

/** Copies the bytes, because a view would keep the whole message in memory. */
function copyOf(bytes: Buffer): Buffer {
  return Buffer.from(bytes);
}

function enumReading(type: avsc.types.EnumType, writer: avsc.types.EnumType): Read {
  const { default: other } = type as { default?: string };
  const known = new Set(type.symbols);
  const symbols = writer.symbols.map((symbol) => (known.has(symbol) ? symbol : other));
  return (from) => {
    const i = from.int();
    const symbol = symbols[i];
    if (symbol === undefined) {
      const written = JSON.stringify(indexed(writer.symbols, i, "symbol"));
      throw new Misfit([], `must be ${type.toString()}, but was written as ${written}`);
    }
    return symbol;
  };
}

function indexed<T>(list: readonly T[], i: number, what: string): T {
  const found = list[i];
  if (found === undefined) {
    throw new TypeError(`invalid Avro data for this schema: ${what} index ${i} is out of range`);
  }
  return found;
}
