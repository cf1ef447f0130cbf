import { UsageError } from "../usage.ts";
import type { DateFormat, DateOrder } from "./cell-dates.ts";
import type { DecimalConvention } from "./cell-numbers.ts";

/** The layout of a table. Filled in from the options and from the first lines of the input. */
export interface Table {
  /** The column separator. */
  separator?: string | undefined;
  /** The separator that the file extension implies. It is used only if it occurs in the first records. */
  impliedSeparator?: string | undefined;
  /** Whether quoted cells may escape a quote as `\"` as well as `""`, as Spark, Hadoop and MySQL exports do. */
  hasEscapes?: boolean | undefined;
  /** Whether the first record contains the column names. */
  hasHeader?: boolean | undefined;
  /** Whether the key is read from a CSV column, which may be quoted and contain newlines. */
  isCsv?: boolean | undefined;
  /** The name of the key column, which is looked up in the header. */
  keyColumnName?: string | undefined;
  /** Whether to read all column names from the header into `names`. */
  wantsNames?: boolean | undefined;
  names?: readonly string[] | undefined;
  /** The 1-based position of the key column in the header. */
  keyColumn?: number | undefined;
  /** The value of `--decimal`. */
  decimal?: DecimalConvention | undefined;
  /** The decimal separators found in skipped and sampled records, by column index, in order of appearance. */
  conventions?: Map<number, DecimalConvention> | undefined;
  /** The value of `--date-order`. */
  dateOrder?: DateOrder | undefined;
  /** The date formats found in the records so far, by column index. */
  dateFormats?: Map<number, Set<DateFormat>> | undefined;
}

/** One cell of a record. */
export interface Cell {
  /** The unquoted value. */
  readonly value: string;
  /** The range of the cell in the record, including its quotes. */
  readonly from: number;
  readonly to: number;
}

/** Throws an error for a line that has no usable key or cell. Unlike `throw`, this can be used in an expression. */
export function fail(message: string): never {
  throw new Error(message);
}

/** The error message for a line with too few columns. */
export function tooFewColumnsMessage(columns: number): string {
  return `too few columns: found ${columns}`;
}

/** Parses the column specifier of `--key-from`, which is either `N` or `N,SEPARATOR`. */
export function parseColumnSpec(kind: string, spec: string): { column: number; separator: string | undefined } {
  const [, column, , separator] = /^([1-9]\d{0,5})(,(.*))?$/su.exec(spec) ?? [];
  if (column === undefined || separator === "") {
    throw new UsageError(`--key-from ${kind}: expected N or N,SEPARATOR with N of at least 1`);
  }
  return { column: Number(column), separator: separator?.replaceAll("\\t", "\t") };
}

/** How cells are separated and quoted. */
export interface Dialect {
  readonly separator: string;
  readonly hasEscapes?: boolean | undefined;
}

/** Reads one cell of a record according to RFC 4180. Ignores spaces around quotes, which some exporters write. */
export function readCell(text: string, column: number, dialect: Dialect): Cell {
  let from = 0;
  for (let n = 1; ; n++) {
    const cell = cellAt(text, from, dialect, n);
    if (n === column) {
      return cell;
    }
    if (cell.to === text.length) {
      fail(tooFewColumnsMessage(n));
    }
    from = cell.to + dialect.separator.length;
  }
}

/** Far more than spreadsheets and databases allow. Without a limit, a line of separators would exhaust the heap. */
const maxColumns = 100_000;

/** Reads all cells of a record. Throws if there are too many. */
export function readCells(text: string, dialect: Dialect): string[] {
  const values: string[] = [];
  for (let from = 0; ; ) {
    const { value, to } = cellAt(text, from, dialect, values.length + 1);
    values.push(value);
    if (to === text.length) {
      return values;
    }
    if (values.length === maxColumns) {
      fail(
        `too many columns: the limit is ${maxColumns.toLocaleString("en")}; check the separator and the line endings`,
      );
    }
    from = to + dialect.separator.length;
  }
}

/** The 1-based position of a column in a header, or 0 if it is not found. */
export function findColumn(names: readonly string[], name: string): number {
  const normalize = (text: string) => text.trim().toLowerCase();
  return names.indexOf(name) + 1 || names.map(normalize).indexOf(normalize(name)) + 1;
}

const maxListedNames = 30;

/** Lists column or field names in a message. The list is abbreviated, because a malformed header can be huge. */
export function formatNames(names: readonly string[]): string {
  const list = names.slice(0, maxListedNames).map((name) => JSON.stringify(name.slice(0, 50)));
  return `${list.join(", ")}${names.length > list.length ? ` and ${names.length - list.length} more` : ""}`;
}

function cellAt(text: string, from: number, { separator, hasEscapes }: Dialect, n: number): Cell {
  const quote = findOpeningQuote(text, from);
  const close = quote === undefined ? undefined : findClosingQuote(text, quote + 1, hasEscapes);
  const to = close === undefined ? undefined : findQuotedCellEnd(text, close, separator);
  if (quote !== undefined && to !== undefined) {
    const inner = text.slice(quote + 1, close);
    return { value: hasEscapes ? inner.replace(/["\\](["\\])/g, "$1") : inner.replaceAll('""', '"'), from, to };
  }
  if (quote === undefined || allowsLiteralQuotes(separator)) {
    const end = findCellEnd(text, from, separator);
    return { value: text.slice(from, end), from, to: end };
  }
  return fail(
    close === undefined ? "unterminated quoted field" : `unexpected text after the closing quote in column ${n}`,
  );
}

export type Quoting = "complete" | "open" | "malformed";

/**
 * Classifies the quoting of a line: `"open"` if it ends inside a quoted cell, `"malformed"` if text follows a closing
 * quote, which is invalid CSV, and `"complete"` otherwise. `startsInQuotes` indicates whether the line starts inside a
 * quoted cell.
 */
export function classifyQuoting(line: string, { separator, hasEscapes }: Dialect, startsInQuotes: boolean): Quoting {
  const mayBeLiteral = allowsLiteralQuotes(separator);
  let isBroken = false;
  for (let from = 0, isOpen = startsInQuotes; from <= line.length; isOpen = false) {
    const quote = isOpen ? -1 : findOpeningQuote(line, from);
    let end: number | undefined;
    if (quote !== undefined) {
      const close = findClosingQuote(line, quote + 1, hasEscapes);
      const isLiteral =
        mayBeLiteral && line.slice(quote + 1, close).includes(separator) && (isOpen || close === undefined);
      if (close === undefined && !isLiteral) {
        return "open";
      }
      end = close === undefined || isLiteral ? undefined : findQuotedCellEnd(line, close, separator);
      if (end === undefined) {
        if (isOpen && mayBeLiteral) {
          return "malformed";
        }
        isBroken ||= !mayBeLiteral;
        end = mayBeLiteral ? undefined : findCellEnd(line, close as number, separator);
      }
    }
    from = (end ?? findCellEnd(line, from, separator)) + separator.length;
  }
  return isBroken ? "malformed" : "complete";
}

/**
 * Checks whether files with this separator may contain quotes as literal text. Tab- and pipe-separated files are often
 * written without quoting. In such files, a quote is treated as literal if the quoted text would contain both
 * separators and newlines, or if the closing quote is not at the end of the cell.
 */
export function allowsLiteralQuotes(separator: string): boolean {
  return separator === "\t" || separator === "|";
}

/** The index of a cell's opening quote, if it has one. */
function findOpeningQuote(text: string, from: number): number | undefined {
  let index = from;
  while (text[index] === " ") {
    index++;
  }
  return text[index] === '"' ? index : undefined;
}

/** The index at which an unquoted cell ends. */
export function findCellEnd(text: string, from: number, separator: string): number {
  const end = text.indexOf(separator, from);
  return end < 0 ? text.length : end;
}

/** The index of the closing quote for quoted text that starts at `from`, if there is one. */
export function findClosingQuote(text: string, from: number, hasEscapes: boolean | undefined): number | undefined {
  let index = text.indexOf('"', from);
  while (index >= 0) {
    if (hasEscapes && isEscaped(text, from, index)) {
      index = text.indexOf('"', index + 1);
    } else if (text[index + 1] === '"') {
      index = text.indexOf('"', index + 2);
    } else {
      return index;
    }
  }
  return undefined;
}

/** Whether an odd number of backslashes precedes the index `index`. */
function isEscaped(text: string, from: number, index: number): boolean {
  let start = index;
  while (start > from && text[start - 1] === "\\") {
    start--;
  }
  return (index - start) % 2 === 1;
}

/** Returns the end index of a quoted cell, including trailing spaces, or `undefined` if text follows the last quote. */
function findQuotedCellEnd(text: string, close: number, separator: string): number | undefined {
  let to = close + 1;
  while (text[to] === " " && !text.startsWith(separator, to)) {
    to++;
  }
  return to === text.length || text.startsWith(separator, to) ? to : undefined;
}

/** The number of columns in a line, or 0 if its quoting is malformed. */
export function countColumns(text: string, dialect: Dialect): number {
  try {
    for (let n = 1, from = 0; ; n++) {
      const { to } = cellAt(text, from, dialect, n);
      if (to === text.length) {
        return n;
      }
      from = to + dialect.separator.length;
    }
  } catch {
    return 0;
  }
}
