import { type DescEnum, ScalarType } from "@bufbuild/protobuf";
import { kindOf } from "../../lib/check.ts";
import { asBytes, isPlainObject } from "../../lib/cross-realm.ts";

// Rejects the scalar values that protobuf-es would silently coerce. It rejects numbers that are out of range itself.

/** Returns a value in the form that protobuf-es encodes, or throws an {@link InvalidValue}. */
export type Converter = (input: unknown) => unknown;

/** Describes an invalid value. Its path is collected while the stack unwinds, so valid values do not pay for paths. */
export class InvalidValue {
  readonly problem: string;
  /** The path, starting with the innermost key. */
  readonly keys: (string | number)[] = [];

  constructor(problem: string) {
    this.problem = problem;
  }
}

export function scalarConverter(type: ScalarType): Converter {
  switch (type) {
    case ScalarType.STRING:
      return checkString;
    case ScalarType.BOOL:
      return (input) => (typeof input === "boolean" ? input : reject("bool", input));
    case ScalarType.BYTES:
      return toBytes;
    default: {
      const name = ScalarType[type].toLowerCase();
      return (input) => (typeof input === "number" || isNumeric(input) ? input : reject(name, input));
    }
  }
}

/** Checks a singular field of a closed enum, which consumers would decode as unset if the number is not declared. */
export function closedEnumConverter({ typeName, values }: DescEnum): Converter {
  const numbers = new Set(values.map(({ number }) => number));
  return (input) =>
    isNumeric(input) && numbers.has(Number(input)) ? input : reject(`a value of enum ${typeName}`, input);
}

export function checkString(input: unknown): string {
  if (typeof input !== "string") {
    return reject("string", input);
  }
  return input.isWellFormed() ? input : reject("well-formed unicode", input);
}

/** Whether a map key arrives unchanged. protobuf-es would read `"1.5"` as 1, `""` as 0 and `"no"` as true. */
export function isValidKey(type: ScalarType, key: string): boolean {
  if (type === ScalarType.STRING) {
    return key.isWellFormed();
  }
  return type === ScalarType.BOOL ? key === "true" || key === "false" : /^(?:0|-?[1-9]\d{0,19})$/.test(key);
}

/** Whether a value is a number, the text of one, or an instance that prints as one, such as a `Long`. */
function isNumeric(input: unknown): boolean {
  if (typeof input === "number" || typeof input === "bigint") {
    return true;
  }
  const isInstance = typeof input === "object" && input !== null && !isPlainObject(input) && !("length" in input);
  if (typeof input !== "string" && !isInstance) {
    return false;
  }
  const text = String(input);
  return Number.isFinite(Number(text)) ? text.trim() !== "" : /^(?:[+-]?Infinity|NaN)$/.test(text);
}

function toBytes(input: unknown): Uint8Array {
  // Unlike `every`, `findIndex` visits the holes of a sparse array.
  if (Array.isArray(input) && input.findIndex((byte) => typeof byte !== "number" || (byte & 0xff) !== byte) < 0) {
    return Uint8Array.from(input);
  }
  return asBytes(input) ?? reject("bytes", input);
}

export function reject(expected: string, input: unknown): never {
  throw new InvalidValue(`must be ${expected}, received ${kindOf(input)}`);
}
