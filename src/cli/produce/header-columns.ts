import { hasDates, hasNumbers } from "./cell-values.ts";
import { createNameFinder } from "./column-names.ts";

/** The fields of a schema that CSV columns can fill. */
export interface ColumnTypes {
  readonly fieldNames: readonly string[];
  /**
   * Returns the types that a field accepts, or an empty array if the schema states none. Each type is a JSON type name
   * or one of these:
   *
   * - `"decimal"`, `"date"`, `"timestamp"`, `"local-timestamp"`, or an Avro timestamp type.
   * - `"nonempty-string"`: a string type that rejects `""`, such as an enum. `"empty-string"` accepts only `""`.
   */
  typesOf(name: string): readonly string[];
}

/** A CSV column, with the schema field that it fills. */
export interface Column {
  /** The name of the field, or else the header's name without surrounding spaces. */
  readonly name: string;
  /** The fields that the header's name may mean. Several make it ambiguous. */
  readonly fields: readonly string[];
  readonly types: readonly string[];
  /** Whether the cells of this column are parsed as numbers. */
  readonly isNumeric: boolean;
  /** Whether the cells of this column are parsed as dates or timestamps. */
  readonly isDate: boolean;
}

/** Matches the names of a header to the fields of a schema. A field with a column of its exact name takes no other. */
export function matchColumns(names: readonly string[], { fieldNames, typesOf }: ColumnTypes): Column[] {
  const exactNames = new Set(names.map((name) => name.trim()));
  const findFields = createNameFinder(fieldNames);
  return names.map((headerName) => {
    const trimmed = headerName.trim();
    const fields = trimmed ? findFields(headerName).filter((field) => field === trimmed || !exactNames.has(field)) : [];
    const [name = trimmed] = fields;
    const types = typesOf(name);
    return { name, fields, types, isNumeric: name !== "" && hasNumbers(types), isDate: name !== "" && hasDates(types) };
  });
}

/** Whether the schema has a field for a column, or at least its type. */
export function isDescribed({ fields, types }: Column): boolean {
  return fields.length > 0 || types.length > 0;
}

/** Creates a function that counts the fields that the cells of a record name. */
export function createFieldCounter(types: ColumnTypes | undefined): (texts: readonly string[]) => number {
  const findFields = createNameFinder(types?.fieldNames ?? []);
  return (texts) => new Set(texts.filter(Boolean).flatMap((text) => findFields(text).slice(0, 1))).size;
}

/** Whether `count` is more than half of the cells that are not empty. */
export function isMostOf(count: number, texts: readonly string[]): boolean {
  return 2 * count > texts.filter(Boolean).length;
}
