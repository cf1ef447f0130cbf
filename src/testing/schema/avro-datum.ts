import { Buffer, isUtf8 } from "node:buffer";
import { type AvroType, uuidPattern } from "./avro-types.ts";

const maxLength = 512 * 1024 * 1024;
const endOfInput = "failed to fill whole buffer";

/**
 * Throws unless real brokers accept the payload as exactly one datum of the type. They accept some truncated datums,
 * because they read a boolean, a string or a union that the payload does not complete as null.
 */
export function checkDatum(root: AvroType, payload: Uint8Array): void {
  checkNames(root, new Set());
  let offset = 0;

  /** Returns `undefined`, and moves to the end, if the payload is too short. */
  function take(length: number): Uint8Array | undefined {
    const bytes = payload.subarray(offset, offset + length);
    offset += bytes.length;
    return bytes.length === length ? bytes : undefined;
  }

  function readFixed(length: number, what: string): Uint8Array {
    return take(length) ?? fail(`Failed to read ${what}: ${endOfInput}`);
  }

  function takeLong(): bigint | undefined {
    let bits = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = take(1)?.[0];
      if (byte === undefined) {
        return undefined;
      }
      bits = BigInt.asUintN(64, bits | (BigInt(byte & 0x7f) << shift));
      if (byte < 0x80) {
        return (bits >> 1n) ^ -(bits & 1n);
      }
    }
    return fail("Overflow when decoding integer value");
  }

  function readLong(): bigint {
    return takeLong() ?? fail(`Failed to read bytes for decoding variable length integer: ${endOfInput}`);
  }

  function readInt(): bigint {
    const value = readLong();
    return value === BigInt.asIntN(32, value)
      ? value
      : fail(`Decoded integer out of range for i32: ${value}: number too large to fit in target type`);
  }

  function readBytes(): Uint8Array {
    return readFixed(toLength(readLong()), "bytes");
  }

  /** Returns whether the string is complete. */
  function takeString(): boolean {
    const bytes = take(toLength(readLong()));
    return bytes !== undefined && (isUtf8(bytes) || fail("Invalid utf-8 string"));
  }

  function readBlocks(readItem: () => void): void {
    for (let count = readLong(); count !== 0n; count = readLong()) {
      if (count < 0n) {
        // The size of the block, which is not checked.
        readLong();
      }
      // Once an item occupies no bytes, so do all the others.
      for (let left = toLength(count < 0n ? -count : count), start = -1; left > 0 && offset > start; left--) {
        start = offset;
        readItem();
      }
    }
  }

  function readUnion(branches: readonly AvroType[]): void {
    const index = takeLong();
    if (index !== undefined) {
      read(branches[toIndex(index, "i64")] ?? fail(`Union index ${index} out of bounds: ${branches.length}`));
    }
  }

  function readUuid(): void {
    // A length is expected even if the underlying type is fixed.
    const bytes = readBytes();
    if (bytes.length !== 16 && !uuidPattern.test(Buffer.from(bytes).toString())) {
      fail("Failed to convert &str to UUID");
    }
  }

  /** The bytes hold the unscaled value and the scale. */
  function readBigDecimal(): void {
    const { length } = readBytes();
    const end = offset;
    offset -= length;
    readBytes();
    readLong();
    if (offset > end) {
      fail("Unreadable big decimal scale");
    }
    offset = end;
  }

  function read(type: AvroType): unknown {
    const { base, kind, children, attributes, target } = type;
    const element = children[0] as AvroType;
    switch (["uuid", "duration", "big-decimal"].includes(kind) ? kind : base) {
      case "boolean": {
        const byte = take(1)?.[0] ?? 0;
        return byte > 1 && fail(`Invalid u8 for bool: ${byte}`);
      }
      case "int":
        return readInt();
      case "long":
        return readLong();
      case "float":
        return readFixed(4, base);
      case "double":
        return readFixed(8, base);
      case "duration":
        return readFixed(12, kind);
      case "fixed":
        return readFixed(Number(attributes["size"]), `fixed number of bytes '${attributes["size"]}': `);
      case "bytes":
        return readBytes();
      case "string":
        return takeString();
      case "uuid":
        return readUuid();
      case "big-decimal":
        return readBigDecimal();
      case "enum": {
        const [index, { length }] = [toIndex(readInt(), "i32"), attributes["symbols"] as string[]];
        return index >= length && fail(`Enum value index ${index} is out of bounds ${length}`);
      }
      case "array":
        return readBlocks(() => read(element));
      case "map":
        return readBlocks(() => (takeString() ? read(element) : fail("Map key is not a string; key type is Null")));
      case "union":
        return readUnion(children);
      case "record":
        return children.map(read);
      default:
        return target && read(target());
    }
  }

  read(root);
  if (offset < payload.length) {
    fail(`${payload.length - offset} trailing bytes after the record`);
  }
}

/**
 * Real brokers resolve names more strictly when they decode than when they register. They reject every payload of a
 * schema that defines a name twice, or that refers to a type by its alias, or to a fixed type with a logical type.
 */
function checkNames({ base, kind, name, children }: AvroType, defined: Set<string>): void {
  if (name !== undefined && base === "reference") {
    if (!defined.has(name)) {
      fail(`Unresolved schema reference: ${name}`);
    }
  } else if (name !== undefined && kind === base) {
    if (defined.has(name)) {
      fail(`Two named schema defined for same fullname: ${name}.`);
    }
    defined.add(name);
  }
  for (const child of children) {
    checkNames(child, defined);
  }
}

function toIndex(value: bigint, type: "i32" | "i64"): number {
  return value < 0n ? fail(`Cannot convert ${type} to usize: ${value}`) : Number(value);
}

function toLength(value: bigint): number {
  return value > maxLength
    ? fail(`Unable to allocate ${value} bytes (maximum allowed: ${maxLength})`)
    : toIndex(value, "i64");
}

function fail(message: string): never {
  throw new Error(message);
}
