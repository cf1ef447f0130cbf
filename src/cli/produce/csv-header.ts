import { findColumn, formatNames, type Table } from "./columns.ts";
import { readCells, tryReadCells } from "./csv-cells.ts";
import { sampleRecords } from "./csv-separator.ts";
import { countFields, isHeader } from "./header-columns.ts";
import { decodeUtf8, type Line } from "./lines.ts";

/**
 * Returns the index of a header that has a title above it, or 0. There is no doubt about such a header if most of its
 * columns are fields of the schema, and the lines above it have no field and too few cells to be rows.
 */
export function findHeaderBelowTitle(records: readonly Line[], table: Table): number {
  const { typesOf } = table;
  let titleWidth = 0;
  for (const [i, { data, problem }] of records.slice(0, sampleRecords).entries()) {
    if (!typesOf || problem) {
      break;
    }
    const names = tryReadCells(decodeUtf8(data), table).filter((name) => name.trim() !== "");
    if (countFields(names, typesOf) > 0) {
      return isHeader(names, typesOf) && titleWidth > 0 && titleWidth < names.length ? i : 0;
    }
    titleWidth = Math.max(titleWidth, names.length);
  }
  return 0;
}

/** Stores the column names and the position of the key column in `table`, if they are needed. */
export function readHeader(name: string, { data, number, problem }: Line, table: Table): void {
  const { keyColumnName } = table;
  const invalidHeaderError = ({ message }: Error): Error =>
    new Error(`invalid header on line ${number} of ${name}: ${message}`);
  // A header that could not be delimited has no data. It is an error even if unused, because it may include records.
  if (problem && (table.wantsNames || data.length === 0)) {
    throw invalidHeaderError(problem);
  }
  if (keyColumnName === undefined && !table.wantsNames) {
    return;
  }
  let names: string[];
  try {
    names = readCells(decodeUtf8(data), table);
  } catch (error) {
    throw invalidHeaderError(error as Error);
  }
  table.names = names;
  if (keyColumnName === undefined) {
    return;
  }
  const position = findColumn(names, keyColumnName);
  if (position === 0) {
    throw new Error(
      `column ${JSON.stringify(keyColumnName)} not found in the header on line ${number} of ${name}: columns are ${formatNames(names)}; use --skip-lines N to skip lines above the header`,
    );
  }
  table.keyColumn = position;
}
