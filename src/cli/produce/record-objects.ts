import { Buffer } from "node:buffer";
import { DanubeError } from "../../errors.ts";
import { learnConvention, type NumberState, numberOf } from "./cell-numbers.ts";
import { isTimeType, timeOf } from "./cell-times.ts";
import type { ColumnTypes } from "./column-types.ts";
import { quotedCells, type Table } from "./columns.ts";
import { parseOrExplain } from "./json-syntax.ts";
import { textIn } from "./line-values.ts";

interface Column {
  readonly name: string;
  readonly types: readonly string[];
  /** Whether the header has a space between the separator and this column's name. */
  readonly isSpaced: boolean;
  /** Whether the cells of this column are parsed as numbers. */
  readonly isNumeric: boolean;
}

/** Converts CSV records to JSON objects keyed by column name. Throws if a cell cannot be converted exactly. */
export function recordObjects(table: Table, typesOf: ColumnTypes): (record: Uint8Array) => Uint8Array {
  let columns: Column[] | undefined;
  const numbers: NumberState = {};
  return (record) => {
    const { names = [], separator = ",", hasEscapes, skippedConventions } = table;
    if (!columns) {
      columns = columnsOf(names, typesOf);
      numbers.convention = columns
        .map(({ isNumeric }, i) => (isNumeric ? skippedConventions?.[i] : undefined))
        .find(Boolean);
    }
    const cells = quotedCells(textIn(record), { separator, hasEscapes });
    // Spreadsheets export empty, unnamed columns.
    const unnamed = cells.findIndex((cell, i) => cell !== "" && !names[i]);
    if (unnamed >= 0 || cells.length <= names.findLastIndex(Boolean)) {
      throw new Error(
        unnamed >= 0
          ? `column ${unnamed + 1} has no name in the header; use --skip-lines to skip lines above the header`
          : `too few columns: the header has ${names.length}, the record has ${cells.length}`,
      );
    }
    // Detect the decimal separator from all cells first, so that a later 12,5 determines how an earlier 1.250 is read.
    for (const [i, { name, isNumeric }] of columns.entries()) {
      if (isNumeric) {
        inColumn(name, () => learnConvention(numbers, (cells[i] as string).trim()));
      }
    }
    const members = columns.flatMap(({ name, types, isSpaced }, i) => {
      const cell = cells[i] as string;
      const value = name && inColumn(name, () => jsonOf(isSpaced ? cell.replace(/^ /, "") : cell, types, numbers));
      return value ? [`${JSON.stringify(name)}:${value}`] : [];
    });
    return Buffer.from(`{${members.join()}}`);
  };
}

const numericTypes: readonly string[] = ["number", "integer", "decimal"];

function columnsOf(names: readonly string[], typesOf: ColumnTypes): Column[] {
  const all = new Set<string>();
  for (const name of names) {
    if (name !== "" && all.has(name)) {
      throw new Error(`duplicate column ${JSON.stringify(name)} in the CSV header`);
    }
    all.add(name);
  }
  return names.map((given) => {
    const spellings = [given, given.trim(), given.trim().toLowerCase()];
    const name = spellings.find((one) => typesOf(one).length > 0 && (one === given || !all.has(one))) ?? given;
    const types = typesOf(name);
    const isNumeric = name !== "" && !types.includes("string") && types.some((type) => numericTypes.includes(type));
    return { name, types, isSpaced: name !== given && given.startsWith(" "), isNumeric };
  });
}

function inColumn<T>(name: string, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    const message = `column ${JSON.stringify(name)}: ${(error as Error).message}`;
    throw new DanubeError("SCHEMA_REJECTED", message, { outcome: "not-sent" });
  }
}

/** Converts a cell to JSON text, so that numbers keep all their digits. Returns `undefined` to omit the field. */
function jsonOf(cell: string, types: readonly string[], numbers: NumberState): string | undefined {
  const takes = (...some: readonly string[]) => some.some((type) => types.includes(type));
  const text = cell.trim();
  if (types.length === 0 || takes("string")) {
    return cell === "" && takes("null") ? "null" : JSON.stringify(cell);
  }
  if (text === "") {
    return takes("null") ? "null" : undefined;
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
  const timeType = types.find(isTimeType);
  if (timeType) {
    return timeOf(text, timeType);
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
  null: "an empty cell",
};
