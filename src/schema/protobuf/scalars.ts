import { type DescEnum, ScalarType } from "@bufbuild/protobuf";
import { kindOf } from "../../lib/check.ts";
import { asBytes, classOf, isBytes } from "../../lib/cross-realm.ts";

// Converts scalar values that keep their meaning, and rejects those that protobuf-es would silently change. It rejects
// numbers that are out of range itself.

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

const booleans = new Map<unknown, boolean>([
  [0, false],
  [1, true],
  [0n, false],
  [1n, true],
]);

export function scalarConverter(type: ScalarType): Converter {
  switch (type) {
    case ScalarType.STRING:
      return (input) => checkString(typeof input === "string" ? input : (textOf(input) ?? input));
    case ScalarType.BOOL:
      return (input) => (typeof input === "boolean" ? input : (booleans.get(input) ?? reject("bool", input)));
    case ScalarType.BYTES:
      return toBytes;
    default: {
      const name = ScalarType[type].toLowerCase();
      // A 32-bit type cannot hold the milliseconds of a Date.
      const convert: Converter = /64|double/.test(name)
        ? (input) => numberOf(input) ?? reject(name, input)
        : (input) => reject(name, input);
      const keep: Converter = name.endsWith("64") ? withAllDigits : (input) => input;
      return (input) => (typeof input === "number" ? input : isNumeric(input) ? keep(input) : convert(input));
    }
  }
}

/** Replaces an object that prints as a large integer with its text. protobuf-es would use `valueOf`, which may round. */
function withAllDigits(input: unknown): unknown {
  const text = typeof input === "object" && classOf(input) !== "Number" ? String(input) : "";
  return text.length > 15 && /^-?\d+$/.test(text) ? text : input;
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

/** Converts a map key to a valid one with the same meaning, such as `"07"` to `"7"` for an integer, if there is one. */
export function toKey(type: ScalarType, input: unknown): string | undefined {
  const text =
    typeof input === "string" ? input : textOf(type === ScalarType.BOOL ? (booleans.get(input) ?? input) : input);
  if (text === undefined || isValidKey(type, text)) {
    return text;
  }
  return type !== ScalarType.BOOL && /^(?:[+-]?\d{1,40}|0x[\da-f]{1,16})$/i.test(text.trim())
    ? String(BigInt(text))
    : undefined;
}

/** Returns the text of a finite number, a bigint, a boolean, or an object with its own text form, such as a URL. */
export function textOf(input: unknown): string | undefined {
  if (typeof input !== "object" || input === null) {
    return Number.isFinite(input) || typeof input === "bigint" || typeof input === "boolean"
      ? String(input)
      : undefined;
  }
  // The text of an array loses its structure. That of a Date depends on the time zone, and has no milliseconds.
  if (typeof input.toString !== "function" || Array.isArray(input) || classOf(input) === "Date") {
    return undefined;
  }
  const text = String(input);
  if (ArrayBuffer.isView(input)) {
    // Only a Buffer prints as its content, and it replaces invalid UTF-8.
    return isBytes(input) && "readUInt8" in input && !text.includes("\ufffd") ? text : undefined;
  }
  return text.startsWith("[object ") ? undefined : text;
}

/** Returns the number that a boolean or an object stands for, such as the milliseconds of a `Date`. */
function numberOf(input: unknown): number | undefined {
  const value: unknown = typeof input?.valueOf === "function" ? input.valueOf() : undefined;
  return typeof value === "boolean" || Number.isFinite(value) ? Number(value) : undefined;
}

/** Whether a value is a number, the text of one, or an object that prints as one, such as a `Long`. */
function isNumeric(input: unknown): boolean {
  if (typeof input === "number" || typeof input === "bigint") {
    return true;
  }
  const text = typeof input === "string" ? input : textOf(input);
  if (text === undefined || ArrayBuffer.isView(input)) {
    return false;
  }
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
