import { hasDates, hasNumbers } from "./cell-values.ts";

/**
 * Returns the types that a field accepts, or an empty array if the schema has no such field. Each type is a JSON type
 * name or one of these:
 *
 * - `"decimal"`, `"date"`, `"timestamp"`, `"local-timestamp"`, or an Avro timestamp type.
 * - `"nonempty-string"`: a string type that rejects `""`, such as an enum. `"empty-string"` accepts only `""`.
 * - `"symbol"`: a string that the schema validates, for cells that no other type accepts.
 */
export type ColumnTypes = (name: string) => readonly string[];

/** A CSV column, with the schema field that it fills. */
export interface Column {
  readonly name: string;
  readonly types: readonly string[];
  /** Whether the header has a space between the separator and this column's name. */
  readonly isSpaced: boolean;
  /** Whether the cells of this column are parsed as numbers. */
  readonly isNumeric: boolean;
  /** Whether the cells of this column are parsed as dates or timestamps. */
  readonly isDate: boolean;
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
    const isDate = name !== "" && hasDates(types);
    return { name, types, isSpaced: name !== headerName && headerName.startsWith(" "), isNumeric, isDate };
  });
}

/** The number of names that match a field. */
export function countFields(names: readonly string[], typesOf: ColumnTypes): number {
  return matchColumns(names, typesOf).filter(({ types }) => types.length > 0).length;
}

/** Whether most of the names match a field. */
export function isHeader(names: readonly string[], typesOf: ColumnTypes): boolean {
  return 2 * countFields(names, typesOf) > names.length;
}

/** Describes a column that is left out although it differs from an unfilled field only in spelling, if there is one. */
export function describeMisspelledColumn(names: readonly string[], typesOf: ColumnTypes): string | undefined {
  const columns = matchColumns(names, typesOf);
  const filled = new Set(columns.map(({ name }) => name));
  for (const { name } of columns.filter(({ types }) => types.length === 0)) {
    const field = name
      .trim()
      .toLowerCase()
      .replaceAll(/[\s-]+/g, "_");
    if (!filled.has(field) && typesOf(field).length > 0) {
      return `the header's column ${JSON.stringify(name)} does not fill the field ${JSON.stringify(field)}; rename the column`;
    }
  }
  return undefined;
}
