import { hasNumbers } from "./cell-values.ts";
import type { ColumnTypes } from "./column-types.ts";

/** A CSV column, with the schema field that it fills. */
export interface Column {
  readonly name: string;
  readonly types: readonly string[];
  /** Whether the header has a space between the separator and this column's name. */
  readonly isSpaced: boolean;
  /** Whether the cells of this column are parsed as numbers. */
  readonly isNumeric: boolean;
}

/** Matches the names of a header to the fields of a schema, ignoring surrounding spaces and uppercase if necessary. */
export function matchColumns(names: readonly string[], typesOf: ColumnTypes): Column[] {
  const headerNames = new Set(names);
  return names.map((headerName) => {
    const spellings = [headerName, headerName.trim(), headerName.trim().toLowerCase()];
    const name =
      spellings.find(
        (spelling) => typesOf(spelling).length > 0 && (spelling === headerName || !headerNames.has(spelling)),
      ) ?? headerName;
    const types = typesOf(name);
    const isNumeric = name !== "" && hasNumbers(types);
    return { name, types, isSpaced: name !== headerName && headerName.startsWith(" "), isNumeric };
  });
}
