import { findColumn, formatNames, type Table } from "./columns.ts";
import { readCells } from "./csv-cells.ts";
import { decodeUtf8, type Line } from "./lines.ts";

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
    names = readCells(decodeUtf8(data), table).map(({ value }) => value);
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
