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
export function columnsOf(names: readonly string[], typesOf: ColumnTypes): Column[] {
  const all = new Set(names);
  return names.map((given) => {
    const spellings = [given, given.trim(), given.trim().toLowerCase()];
    const name = spellings.find((one) => typesOf(one).length > 0 && (one === given || !all.has(one))) ?? given;
    const types = typesOf(name);
    const isNumeric = name !== "" && hasNumbers(types);
    return { name, types, isSpaced: name !== given && given.startsWith(" "), isNumeric };
  });
}
