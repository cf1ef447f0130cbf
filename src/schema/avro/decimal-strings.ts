import avsc from "avsc";
import { LimitError } from "../limits.ts";
import { Buffer } from "./buffer.ts";
import type { DecimalScales } from "./definition.ts";
import { formatDecimal } from "./logical.ts";

// Implements `decimals: "string"` as a pass over the decoded value, so that it covers all encodings and field defaults.

const { ArrayType, EnumType, MapType, RecordType, StringType, UnwrappedUnionType, WrappedUnionType } = avsc.types;

/** A decimal whose writer used another scale than the reader's schema has. */
export class ScaledDecimal {
  readonly bytes: Uint8Array;
  readonly scale: number;

  constructor(bytes: Uint8Array, scale: number) {
    this.bytes = bytes;
    this.scale = scale;
  }
}

/** Enough for more than 9,000 digits. Formatting a bigint takes superlinear time. */
const maxDecimalBytes = 4_096;

/** Replaces the decimals in a decoded value with strings. Modifies records and maps in place. */
export function withDecimalStrings(type: avsc.Type, value: unknown, scales: DecimalScales): unknown {
  if (typeof value !== "object" || value === null) {
    return value;
  }
  const scale = scales.get(type);
  if (scale !== undefined) {
    return format(value instanceof ScaledDecimal ? value : { bytes: value as Uint8Array, scale });
  }
  if (type instanceof UnwrappedUnionType) {
    return convertUnwrapped(type.types, value, scales);
  }
  if (type instanceof ArrayType) {
    return (value as unknown[]).map((item) => withDecimalStrings(type.itemsType, item, scales));
  }
  const members = value as Record<string, unknown>;
  const convert = (name: string, memberType: avsc.Type): void => {
    members[name] = withDecimalStrings(memberType, members[name], scales);
  };
  if (type instanceof RecordType) {
    for (const field of type.fields) {
      convert(field.name, field.type);
    }
  } else if (type instanceof MapType) {
    for (const name of Object.keys(members)) {
      convert(name, type.valuesType);
    }
  } else if (type instanceof WrappedUnionType) {
    const [name = ""] = Object.keys(members);
    convert(name, type.types.find(({ branchName }) => branchName === name) as avsc.Type);
  }
  return value;
}

/** Converts the value of a union whose branches all have different JavaScript types. */
function convertUnwrapped(branches: readonly avsc.Type[], value: object, scales: DecimalScales): unknown {
  // A time that is wrapped with its branch name would be taken for a record.
  if (typeof (value as { unwrap?: unknown }).unwrap === "function") {
    return value;
  }
  const isBytes = Buffer.isBuffer(value) || value instanceof ScaledDecimal;
  const typeNames = isBytes ? ["bytes", "fixed"] : Array.isArray(value) ? ["array"] : ["record", "error", "map"];
  const branch = branches.find(({ typeName }) => typeNames.includes(typeName)) as avsc.Type;
  const converted = withDecimalStrings(branch, value, scales);
  // Without a wrapper, the decimal could not be distinguished from a value of the string branch.
  const isAmbiguous =
    scales.has(branch) && branches.some((type) => type instanceof StringType || type instanceof EnumType);
  return isAmbiguous ? branch.wrap(converted) : converted;
}

function format({ bytes, scale }: ScaledDecimal): string {
  if (bytes.length > maxDecimalBytes) {
    throw new LimitError(`a decimal exceeds the limit of ${maxDecimalBytes} bytes`);
  }
  return formatDecimal(bytes, scale);
}
