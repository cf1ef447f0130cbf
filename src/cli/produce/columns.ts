import { UsageError } from "../usage.ts";
import type { Convention } from "./cell-numbers.ts";

/** What the lines of a table have in common. It is found out when the first ones are read. */
export interface Table {
  /** What stands between columns. */
  separator?: string | undefined;
  /** What does by the name of the file, if it is in there. */
  likely?: string | undefined;
  /** Whether `\"` is a quotation mark within quotes, as Spark, Hadoop and MySQL write it, besides `""`. */
  hasEscapes?: boolean | undefined;
  /** Whether its first record names the columns. */
  hasHeader?: boolean | undefined;
  /** Whether keys are in columns that may have quotes, and line ends in them. */
  isCsv?: boolean | undefined;
  /** The name of the column that is looked for, in the header. */
  wanted?: string | undefined;
  /** Whether all names are needed, and what the header has of them. */
  wantsNames?: boolean | undefined;
  names?: readonly string[] | undefined;
  /** The place of `wanted`, from 1. */
  place?: number | undefined;
  /** By column: the number convention in the records before `--from-line`. */
  skippedConventions?: (Convention | undefined)[] | undefined;
}

/** A column in the text of a line. */
export interface Cell {
  /** Without its quotes. */
  readonly value: string;
  /** Where it stands, with its quotes. */
  readonly from: number;
  readonly to: number;
}

/** A line has not what is looked for in it. */
export function missing(why: string): never {
  throw new Error(why);
}

/** How many columns a line has, when that is too few. */
export function only(columns: number): string {
  return columns === 1 ? "there is 1 column" : `there are ${columns} columns`;
}

/** Reads `N` or `N,SEPARATOR`. */
export function columnOf(kind: string, rest: string): { column: number; separator: string | undefined } {
  const [, column, , separator] = /^([1-9]\d{0,5})(,(.*))?$/su.exec(rest) ?? [];
  if (column === undefined || separator === "") {
    throw new UsageError(`--key-from ${kind}: wants N or N,SEPARATOR, with N from 1, not ${JSON.stringify(rest)}`);
  }
  return { column: Number(column), separator: separator?.replaceAll("\\t", "\t") };
}

/** How cells are told from each other. */
export interface Dialect {
  readonly separator: string;
  readonly hasEscapes?: boolean | undefined;
}

/** A column as RFC 4180 has it, within one record. Blanks around quotes, which some programs write, are no part of it. */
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

/** All columns of a record. */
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

/** The place of a column in a header, from 1, or 0. */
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
  return missing(close === undefined ? "its quotes do not end" : `column ${n} goes on after its quotes`);
}

/**
 * Whether a cell in quotes is open at the end of a line, that was or was not `open` at its beginning. `"broken"`: one
 * goes on after its quotes, as none does in CSV.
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
 * Tables with tabs and bars are often written without any thought of quotes, so that a quotation mark may be text. It is where
 * what would be in quotes has both separators and line ends, or does not end with the cell.
 */
export function mayHaveLoneQuotes(separator: string): boolean {
  return separator === "\t" || separator === "|";
}

/** Where the quotes of a column open, if it has any. */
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

/** Where quotes that are open at `from` close, if they do. */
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

/** Whether an odd number of backslashes is before a place. */
function isEscaped(text: string, from: number, at: number): boolean {
  let before = at;
  while (before > from && text[before - 1] === "\\") {
    before--;
  }
  return (at - before) % 2 === 1;
}

/** The end of a cell whose quotes close at a place, with the blanks behind them; nothing if the cell goes on. */
function afterQuotes(text: string, close: number, separator: string): number | undefined {
  let to = close + 1;
  while (text[to] === " " && !text.startsWith(separator, to)) {
    to++;
  }
  return to === text.length || text.startsWith(separator, to) ? to : undefined;
}

/** Of a line whose quotes do not end: none that can be told. */
export function columnsIn(text: string, dialect: Dialect): number {
  try {
    return quotedCells(text, dialect).length;
  } catch {
    return 0;
  }
}
