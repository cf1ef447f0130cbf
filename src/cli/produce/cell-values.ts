import { type NumberState, numberOf } from "./cell-numbers.ts";
import { isTimeType, timeOf } from "./cell-times.ts";
import { parseOrExplain } from "./json-syntax.ts";

const numericTypes: readonly string[] = ["number", "integer", "decimal"];

function isText(types: readonly string[]): boolean {
  return types.length === 0 || types.includes("string") || types.includes("nonempty-string");
}

/** Whether the cells of a column with these types are parsed as numbers. */
export function hasNumbers(types: readonly string[]): boolean {
  return !isText(types) && types.some((type) => numericTypes.includes(type));
}

/** Converts a cell to JSON text, so that numbers keep all their digits. Returns `undefined` to omit the field. */
export function jsonOf(cell: string, types: readonly string[], numbers: NumberState): string | undefined {
  const takes = (...some: readonly string[]) => some.some((type) => types.includes(type));
  const text = cell.trim();
  if (cell !== "" && isText(types)) {
    return JSON.stringify(cell);
  }
  if (text === "") {
    return takes("null") ? "null" : types.length === 0 || takes("string", "empty-string") ? '""' : undefined;
  }
  const number = takes(...numericTypes) ? numberOf(numbers, text, !takes("number")) : undefined;
  if (number !== undefined) {
    return takes("decimal") ? `"${number}"` : number;
  }
  if (takes("boolean") && /^(true|false|t|f|1|0)$/i.test(text)) {
    return String(/^[t1]/i.test(text));
  }
  if (takes("object", "array") && /^[[{]/.test(text)) {
    // Validate the JSON, so that a cell cannot inject members into the object.
    parseOrExplain(text);
    return text;
  }
  const timeTypes = types.filter(isTimeType);
  if (timeTypes.length > 0) {
    return timeOf(text, timeTypes);
  }
  if (takes("symbol") || (takes("number") && /^(NaN|-?Infinity)$/.test(text))) {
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
