import { create, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { Budget, LimitError } from "../limits.ts";

// Two bytes can decode to an object with all fields of a message type, and protobuf-es has no limit on the number of
// objects. This module counts them before any is allocated. The unit is one number, or about eight bytes of memory.

const objectCost = 8;
/** The cost of the empty list, map or oneof that a message is created with. */
const emptyCollectionCost = 4;
const bytesCost = 12;
const unknownFieldCost = 16;

/** The limit for a message of 4 MiB. Smaller messages get as much, because sparse rows decode to many values per byte. */
const minLimit = 11_400_000;

/** The nesting limit of protobuf-es. */
const maxDepth = 100;

/** The costs of a message type or a map entry. */
interface Costs {
  /** The cost of an empty message. */
  readonly empty: number;
  /** Indexed by field number. */
  readonly fields: (FieldCosts | undefined)[];
}

interface FieldCosts {
  /** The wire type of the declared type. protobuf-es uses it regardless of the wire type in the data. */
  readonly wireType: WireType;
  readonly isList: boolean;
  readonly cost: number;
  readonly child: Costs | undefined;
  /** The numbers of a closed enum. Other numbers are decoded as unknown fields. */
  readonly numbers: ReadonlySet<number> | undefined;
}

/** Creates a function that throws a {@link LimitError} if a message decodes to too many values for its size. */
export function createValueLimit(descriptor: DescMessage, maxDecodedValues: number): (data: Uint8Array) => void {
  const types = new Map<DescMessage, Costs>();
  const costs = costsOf(descriptor, types);
  // Every value has at least two bytes. A sparse array is slow to iterate, so `Object.values` lists the fields.
  const fields = [...types.values()].flatMap((type) => Object.values(type.fields));
  const maxCostPerByte = fields.reduce((max, field) => Math.max(max, field?.cost ?? 0), unknownFieldCost) / 2;
  return (data) => {
    const limit = Math.max(minLimit, 3_000_000 + 2 * data.length, maxDecodedValues);
    // Most messages are too small to reach the limit.
    if (data.length * maxCostPerByte > limit) {
      const budget = new Budget(limit, "decoded values", "maxDecodedValues");
      countMessage(costs, new BinaryReader(data), data.length, budget, 1);
    }
  };
}

function costsOf(descriptor: DescMessage, types: Map<DescMessage, Costs>): Costs {
  let costs = types.get(descriptor);
  if (!costs) {
    const presets = Object.entries(create(descriptor)).filter(([name]) => name !== "$typeName");
    const empty = presets.reduce((sum, [, value]) => sum + (typeof value === "object" ? emptyCollectionCost : 1), 0);
    costs = { empty: objectCost + empty, fields: [] };
    // Cached before it is complete, because types may be recursive.
    types.set(descriptor, costs);
    for (const field of descriptor.fields) {
      costs.fields[field.number] = fieldCostsOf(field, types);
    }
  }
  return costs;
}

function fieldCostsOf(field: DescField, types: Map<DescMessage, Costs>): FieldCosts {
  const child = field.message && costsOf(field.message, types);
  const value = child ? childCosts(child, child.empty) : scalarCosts(field.scalar ?? ScalarType.INT32);
  if (field.fieldKind === "map") {
    // An entry has a value even if the data omits it, so the entry bears the cost.
    const fields = [undefined, scalarCosts(field.mapKey), { ...value, cost: 0 }];
    return childCosts({ empty: objectCost, fields }, objectCost + value.cost);
  }
  const isClosedEnum = field.fieldKind === "enum" && !field.enum.open;
  return {
    ...value,
    wireType: "delimitedEncoding" in field && field.delimitedEncoding ? WireType.StartGroup : value.wireType,
    isList: field.fieldKind === "list",
    numbers: isClosedEnum ? new Set(field.enum.values.map(({ number }) => number)) : undefined,
  };
}

function childCosts(child: Costs, cost: number): FieldCosts {
  return { wireType: WireType.LengthDelimited, isList: false, cost, child, numbers: undefined };
}

/** Scalars other than bytes are free, because their memory is proportional to their encoded size. */
function scalarCosts(type: ScalarType): FieldCosts {
  const cost = type === ScalarType.BYTES ? bytesCost : 0;
  return { wireType: wireTypeOf(type), isList: false, cost, child: undefined, numbers: undefined };
}

function wireTypeOf(type: ScalarType): WireType {
  switch (type) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return WireType.LengthDelimited;
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.Bit64;
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return WireType.Bit32;
    default:
      return WireType.Varint;
  }
}

/** Counts the fields up to `end`, or up to the end of a group. It must advance exactly as protobuf-es does. */
function countMessage({ fields }: Costs, reader: BinaryReader, end: number, budget: Budget, depth: number): void {
  // Map entries are levels here, but not in protobuf-es, which enforces the exact limit.
  if (depth > 2 * maxDepth) {
    throw new LimitError(`nesting exceeds the limit of ${maxDepth} levels`);
  }
  while (reader.pos < end) {
    const tag = reader.uint32();
    const wireType: WireType = tag & 7;
    if (wireType === WireType.EndGroup && end === groupEnd) {
      return;
    }
    const field = fields[tag >>> 3];
    if (!field) {
      budget.spend(unknownFieldCost);
      reader.skip(wireType, tag >>> 3);
    } else if (field.child) {
      budget.spend(field.cost);
      const childEnd = field.wireType === WireType.StartGroup ? groupEnd : reader.uint32() + reader.pos;
      countMessage(field.child, reader, childEnd, budget, depth + 1);
    } else if (field.numbers) {
      budget.spend(field.numbers.has(reader.int32()) ? 0 : unknownFieldCost);
    } else if (field.isList && wireType === WireType.LengthDelimited && field.wireType !== wireType) {
      skipPacked(reader, field.wireType);
    } else {
      budget.spend(field.cost);
      skipScalar(reader, field.wireType);
    }
  }
}

/** A group has no length. The reader throws if the data ends before the group does. */
const groupEnd = Number.POSITIVE_INFINITY;

/** Skips to the last item of a packed list and reads it, because protobuf-es lets that item run past the list's end. */
function skipPacked(reader: BinaryReader, wireType: WireType): void {
  const length = reader.uint32();
  if (length > 0) {
    const step = wireType === WireType.Varint ? 1 : wireType === WireType.Bit64 ? 8 : 4;
    reader.pos += length - 1 - ((length - 1) % step);
    skipScalar(reader, wireType);
  }
}

/** Unlike `reader.skip`, this allocates nothing. */
function skipScalar(reader: BinaryReader, wireType: WireType): void {
  if (wireType === WireType.Varint) {
    reader.bool();
    return;
  }
  const length = wireType === WireType.LengthDelimited ? reader.uint32() : wireType === WireType.Bit64 ? 8 : 4;
  reader.pos += length;
  if (reader.pos > reader.len) {
    throw new RangeError("premature EOF");
  }
}
