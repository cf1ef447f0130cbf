import { type DescField, type DescMessage, type Registry, ScalarType } from "@bufbuild/protobuf";
import { isWrapperDesc } from "@bufbuild/protobuf/wkt";
import { isPlainObject } from "../lib/cross-realm.ts";
import { LongNumber } from "../schema/long-numbers.ts";

const { INT64, UINT64, SINT64, FIXED64, SFIXED64, FLOAT, DOUBLE, BOOL, STRING, BYTES } = ScalarType;
const longTypes: readonly (ScalarType | undefined)[] = [INT64, UINT64, SINT64, FIXED64, SFIXED64];

/** The JSON type of a scalar. */
export function jsonTypeOf(scalar: ScalarType): "boolean" | "string" | "number" | "integer" {
  if (scalar === STRING || scalar === BYTES) {
    return "string";
  }
  return scalar === BOOL ? "boolean" : scalar === FLOAT || scalar === DOUBLE ? "number" : "integer";
}

/**
 * Prepares the result of `parseExact` for protobuf-es by converting 64-bit integers to strings. Throws if an integer
 * has lost precision. `message` is `undefined` for untyped JSON, such as the contents of a `Struct`.
 */
export function withExactIntegers(message: DescMessage | undefined, json: unknown, registry: Registry): unknown {
  function convertMessage(type: DescMessage | undefined, value: unknown): unknown {
    if (type && isWrapperDesc(type)) {
      return convertField(type.fields[0], value);
    }
    if (!isPlainObject(value)) {
      return Array.isArray(value)
        ? value.map((item) => convertMessage(undefined, item))
        : convertScalar(undefined, value);
    }
    const packed = type?.typeName === "google.protobuf.Any" && String(value["@type"]).replace(/^.*\//, "");
    const fields = (packed ? registry.getMessage(packed) : type)?.fields ?? [];
    return mapValues(value, (inner, name) => {
      const field = fields.find((candidate) => candidate.name === name || candidate.jsonName === name);
      return field && !isJsonType(field.parent) ? convertField(field, inner) : convertMessage(undefined, inner);
    });
  }

  function convertField(field: DescField, value: unknown): unknown {
    const convertItem = (item: unknown) =>
      field.scalar === undefined || isPlainObject(item)
        ? convertMessage(field.message, item)
        : convertScalar(field, item);
    if (field.fieldKind === "list" && Array.isArray(value)) {
      return value.map(convertItem);
    }
    return field.fieldKind === "map" && isPlainObject(value) ? mapValues(value, convertItem) : convertItem(value);
  }

  return convertMessage(message, json);
}

/** Checks whether a message type holds arbitrary JSON. The JSON keys of such a type are not Protobuf field names. */
function isJsonType({ typeName }: DescMessage): boolean {
  return typeName === "google.protobuf.Struct" || typeName === "google.protobuf.Value";
}

function convertScalar(field: DescField | undefined, value: unknown): unknown {
  if (typeof value === "bigint") {
    // Convert even for string fields and Struct values, because a double would lose digits.
    return String(value);
  }
  const number = value instanceof LongNumber ? Number(value.text) : value;
  if (
    field &&
    longTypes.includes(field.scalar) &&
    typeof number === "number" &&
    Math.abs(number) > Number.MAX_SAFE_INTEGER
  ) {
    throw new Error(`${field.name} may lose precision; write the integer without a fraction or exponent`);
  }
  return number;
}

function mapValues(object: object, transform: (value: unknown, name: string) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, transform(value, name)]));
}
