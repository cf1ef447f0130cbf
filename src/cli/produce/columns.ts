import { UsageError } from "../usage.ts";
import type { Convention } from "./cell-numbers.ts";

/** The layout of a table. Filled in from the options and from the first lines of the input. */
export interface Table {
  /** The column separator. */
  separator?: string | undefined;
  /** The separator that the file extension implies. It is used only if it occurs in the first records. */
  likely?: string | undefined;
  /** Whether quoted cells may escape a quote as `\"` as well as `""`, as Spark, Hadoop and MySQL exports do. */
  hasEscapes?: boolean | undefined;
  /** Whether the first record contains the column names. */
  hasHeader?: boolean | undefined;
  /** Whether the key is read from a CSV column, which may be quoted and contain newlines. */
  isCsv?: boolean | undefined;
  /** The name of the key column, which is looked up in the header. */
  wanted?: string | undefined;
  /** Whether to read all column names from the header into `names`. */
  wantsNames?: boolean | undefined;
  names?: readonly string[] | undefined;
  /** The 1-based position of the key column in the header. */
  place?: number | undefined;
  /** The value of `--decimal`. */
  decimal?: Convention | undefined;
  /** The decimal separators found in skipped and sampled records, by column index, in order of appearance. */
  conventions?: Map<number, Convention> | undefined;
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
export function missing(why: string): never {
  throw new Error(why);
}

/** The error message for a line with too few columns. */
export function only(columns: number): string {
  return `too few columns: found ${columns}`;
}

/** Parses the column specifier of `--key-from`, which is either `N` or `N,SEPARATOR`. */
export function columnOf(kind: string, rest: string): { column: number; separator: string | undefined } {
  const [, column, , separator] = /^([1-9]\d{0,5})(,(.*))?$/su.exec(rest) ?? [];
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
export function quotedCell(text: string, column: number, dialect: Dialect): Cell {
  let from = 0;
  for (let n = 1; ; n++) {
    const cell = cellAt(text, from, dialect, n);
    if (n === column) {
      return cell;
    }
    if (cell.to === text.length) {
      missing(only(n));
    }
    from = cell.to + dialect.separator.length;
  }
}

/** Reads all cells of a record. */
export function quotedCells(text: string, dialect: Dialect): string[] {
  const values: string[] = [];
  for (let from = 0; ; ) {
    const { value, to } = cellAt(text, from, dialect, values.length + 1);
    values.push(value);
    if (to === text.length) {
      return values;
    }
    from = to + dialect.separator.length;
  }
}

/** The 1-based position of a column in a header, or 0 if it is not found. */
export function placeOf(names: readonly string[], wanted: string): number {
  const plain = (text: string) => text.trim().toLowerCase();
  return names.indexOf(wanted) + 1 || names.map(plain).indexOf(plain(wanted)) + 1;
}

function cellAt(text: string, from: number, { separator, hasEscapes }: Dialect, n: number): Cell {
  const quote = quoteAt(text, from);
  const close = quote === undefined ? undefined : closing(text, quote + 1, hasEscapes);
  const to = close === undefined ? undefined : afterQuotes(text, close, separator);
  if (quote !== undefined && to !== undefined) {
    const inner = text.slice(quote + 1, close);
    return { value: hasEscapes ? inner.replace(/["\\](["\\])/g, "$1") : inner.replaceAll('""', '"'), from, to };
  }
  if (quote === undefined || mayHaveLoneQuotes(separator)) {
    const end = endOf(text, from, separator);
    return { value: text.slice(from, end), from, to: end };
  }
  return missing(
    close === undefined ? "unterminated quoted field" : `unexpected text after the closing quote in column ${n}`,
  );
}

/**
 * Classifies the quoting of a line: `"open"` if it ends inside a quoted cell, `"broken"` if text follows a closing
 * quote, which is invalid CSV, and `"whole"` otherwise. `open` indicates whether the line starts inside a quoted cell.
 */
export function shapeOf(line: string, { separator, hasEscapes }: Dialect, open: boolean): "whole" | "open" | "broken" {
  const mayBeLone = mayHaveLoneQuotes(separator);
  let isBroken = false;
  for (let from = 0, isOpen = open; from <= line.length; isOpen = false) {
    const quote = isOpen ? -1 : quoteAt(line, from);
    let end: number | undefined;
    if (quote !== undefined) {
      const close = closing(line, quote + 1, hasEscapes);
      const isLone = mayBeLone && line.slice(quote + 1, close).includes(separator) && (isOpen || close === undefined);
      if (close === undefined && !isLone) {
        return "open";
      }
      end = close === undefined || isLone ? undefined : afterQuotes(line, close, separator);
      if (end === undefined) {
        if (isOpen && mayBeLone) {
          return "broken";
        }
        isBroken ||= !mayBeLone;
        end = mayBeLone ? undefined : endOf(line, close as number, separator);
      }
    }
    from = (end ?? endOf(line, from, separator)) + separator.length;
  }
  return isBroken ? "broken" : "whole";
}

/**
 * Checks whether files with this separator may contain quotes as literal text. Tab- and pipe-separated files are often
 * written without quoting. In such files, a quote is treated as literal if the quoted text would contain both
 * separators and newlines, or if the closing quote is not at the end of the cell.
 */
export function mayHaveLoneQuotes(separator: string): boolean {
  return separator === "\t" || separator === "|";
}

/** The index of a cell's opening quote, if it has one. */
function quoteAt(text: string, from: number): number | undefined {
  let at = from;
  while (text[at] === " ") {
    at++;
  }
  return text[at] === '"' ? at : undefined;
}

function endOf(text: string, from: number, separator: string): number {
  const end = text.indexOf(separator, from);
  return end < 0 ? text.length : end;
}

/** The index of the closing quote for quoted text that starts at `from`, if there is one. */
export function closing(text: string, from: number, hasEscapes: boolean | undefined): number | undefined {
  let at = text.indexOf('"', from);
  while (at >= 0) {
    if (hasEscapes && isEscaped(text, from, at)) {
      at = text.indexOf('"', at + 1);
    } else if (text[at + 1] === '"') {
      at = text.indexOf('"', at + 2);
    } else {
      return at;
    }
  }
  return undefined;
}

/** Whether an odd number of backslashes precedes the index `at`. */
function isEscaped(text: string, from: number, at: number): boolean {
  let before = at;
  while (before > from && text[before - 1] === "\\") {
    before--;
  }
  return (at - before) % 2 === 1;
}

/** Returns the end index of a quoted cell, including trailing spaces, or `undefined` if text follows the last quote. */
function afterQuotes(text: string, close: number, separator: string): number | undefined {
  let to = close + 1;
  while (text[to] === " " && !text.startsWith(separator, to)) {
    to++;
  }
  return to === text.length || text.startsWith(separator, to) ? to : undefined;
}

/** The number of columns in a line, or 0 if its quoting is malformed. */
export function columnsIn(text: string, dialect: Dialect): number {
  try {
    return quotedCells(text, dialect).length;
  } catch {
    return 0;
  }
}
