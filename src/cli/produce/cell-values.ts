import type { FileDateOrder } from "./cell-dates.ts";
import { type NumberState, toJsonNumber } from "./cell-numbers.ts";
import { isTimeType, toJsonTime } from "./cell-times.ts";
import { parseOrExplain } from "./json-syntax.ts";

const numericTypes: readonly string[] = ["number", "integer", "decimal"];

function isText(types: readonly string[]): boolean {
  return types.length === 0 || types.includes("string") || types.includes("nonempty-string");
}

/** Whether the cells of a column with these types are parsed as numbers. */
export function hasNumbers(types: readonly string[]): boolean {
  return !isText(types) && types.some((type) => numericTypes.includes(type));
}

/** Whether the cells of a column with these types are parsed as dates or timestamps. */
export function hasDates(types: readonly string[]): boolean {
  return !isText(types) && types.some(isTimeType);
}

/** Whether `""` is a valid value of a column with these types. */
export function acceptsEmptyString(types: readonly string[]): boolean {
  return types.length === 0 || types.includes("string") || types.includes("empty-string");
}

/**
 * Converts a cell to JSON text, so that numbers keep all their digits. Returns `undefined` to omit the field.
 *
 * A `float` or `double` field later takes the nearest value that it can hold. An Avro integer field drops a fraction that
 * is too small for a double, as in `1.00000000000000000001`.
 */
export function cellToJson(
  cell: string,
  types: readonly string[],
  numberState: NumberState,
  dateOrder: FileDateOrder,
): string | undefined {
  const accepts = (...candidates: readonly string[]) => candidates.some((type) => types.includes(type));
  const text = cell.trim();
  if (cell !== "" && isText(types)) {
    return JSON.stringify(cell);
  }
  if (text === "") {
    return accepts("null") ? "null" : acceptsEmptyString(types) ? '""' : undefined;
  }
  const number = accepts(...numericTypes) ? toJsonNumber(numberState, text, !accepts("number")) : undefined;
  if (number !== undefined) {
    return accepts("decimal") ? `"${number}"` : number;
  }
  if (accepts("boolean") && /^(true|false|t|f|1|0)$/i.test(text)) {
    return String(/^[t1]/i.test(text));
  }
  if (accepts("object", "array") && /^[[{]/.test(text)) {
    // Validate the JSON, so that a cell cannot inject members into the object.
    parseOrExplain(text);
    return text;
  }
  const timeTypes = types.filter(isTimeType);
  if (timeTypes.length > 0) {
    return toJsonTime(text, timeTypes, dateOrder);
  }
  if (accepts("number") && /^(NaN|-?Infinity)$/.test(text)) {
    return JSON.stringify(text);
  }
  const expected = types.flatMap((type) => acceptedForms[type] ?? []);
  throw new Error(`expected ${[...new Set(expected)].join(" or ")}`);
}

const acceptedForms: Readonly<Record<string, string>> = {
  integer: "an integer such as 1250",
  number: "a number such as 1250.5",
  decimal: "a number such as 1250.5",
  boolean: "true or false",
  object: "a JSON object",
  array: "a JSON array",
  "empty-string": "an empty cell",
  null: "an empty cell",
};
