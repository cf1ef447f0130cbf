import { Buffer } from "node:buffer";
import { type CastingFunction, CsvError, type Options, parse } from "csv-parse/sync";
import { fail, type Table } from "./columns.ts";

/** How cells are separated and quoted. */
export type Dialect = Pick<Table, "separator" | "quotes">;

/** A cell of a CSV record. */
export interface Cell {
  readonly value: string;
  /** The cell as it is written, with its quotes. */
  readonly source: string;
  readonly isQuoted: boolean;
}

/** Far more than spreadsheets and databases allow. Without a limit, a line of separators would exhaust the heap. */
const maxColumns = 100_000;

export const quotesHint = 'pass --quotes backslash if quotes are escaped as \\", or --quotes none if they are text';

/** The parser's options for a style of quoting. */
export function quoteOptions({ quotes }: Dialect): Pick<Options, "quote" | "escape"> {
  return { quote: quotes === "none" ? null : '"', escape: quotes === "backslash" ? "\\" : '"' };
}

/** Tab- and pipe-separated files are often written without quoting, so their quotes may be text. */
export function mayBeUnquoted({ separator, quotes }: Dialect): boolean {
  return quotes === undefined && (separator === "\t" || separator === "|");
}

/** Reads the cells of a record. Throws if the record is malformed. */
export function readCells(record: string, dialect: Dialect): Cell[] {
  const cells: Cell[] = [];
  try {
    parse(record, { ...recordOptions(record, dialect), cast: collectInto(cells, record, dialect) });
  } catch (error) {
    if (!(error instanceof CsvError)) {
      throw error;
    }
    // The parser's messages quote the data, which may be confidential.
    return mayBeUnquoted(dialect) && !isUnclosed(error)
      ? readCells(record, { ...dialect, quotes: "none" })
      : fail(`misplaced quote in column ${cells.length + 1}; ${quotesHint}`);
  }
  // The parser finds no record in blank text.
  return cells.length > 0 ? cells : [{ value: record, source: record, isQuoted: false }];
}

/** Like {@link readCells}, but returns no cells for a malformed record, which is reported when it is converted. */
export function tryReadCells(record: string, dialect: Dialect): Cell[] {
  try {
    return readCells(record, dialect);
  } catch {
    return [];
  }
}

/** The values of cells, without surrounding spaces. */
export function textsOf(cells: readonly Cell[] = []): string[] {
  return cells.map(({ value }) => value.trim());
}

/** Checks whether text ends inside a quoted cell, and whether its quotes are valid up to there. */
export function classifyQuoting(text: string, dialect: Dialect): "complete" | "open" | "malformed" {
  try {
    parse(text, recordOptions(text, dialect));
    return "complete";
  } catch (error) {
    return isUnclosed(error as CsvError) ? "open" : "malformed";
  }
}

function isUnclosed({ code }: CsvError): boolean {
  return code === "CSV_QUOTE_NOT_CLOSED";
}

function recordOptions(record: string, dialect: Dialect): Options & { columns?: false } {
  return {
    ...quoteOptions(dialect),
    delimiter: dialect.separator ?? ",",
    record_delimiter: "\n",
    // Some exporters write spaces around quotes. With this option, any other text after a closing quote is an error.
    trim: true,
    // A quote in unquoted text, as in 27" screen, is literal, unless it may result from a misread \".
    relax_quotes: dialect.quotes !== undefined || !hasEscapeInQuotedCell(record, dialect),
  };
}

function hasEscapeInQuotedCell(record: string, { separator = "," }: Dialect): boolean {
  const before = record.slice(0, record.lastIndexOf('\\"') + 1);
  return before.split(separator).some((cell) => cell.trimStart().startsWith('"'));
}

/** The parser drops the backslash of every escape, but in `"C:\dir"` it is text. */
function unescapeCell(source: string): string {
  return source
    .trim()
    .slice(1, -1)
    .replace(/\\(["\\])/g, "$1");
}

/** Returns a callback for the parser that adds each cell of `record` to `cells`. */
function collectInto(cells: Cell[], record: string, { separator = ",", quotes }: Dialect): CastingFunction {
  const data = Buffer.from(record);
  let byteIndex = 0;
  let index = 0;
  return (value, { bytes, quoting: isQuoted }) => {
    // The parser trims unquoted cells too, so those are taken from the record.
    const source = record.slice(index, index + data.toString("utf8", byteIndex, bytes).length);
    cells.push({ value: !isQuoted ? source : quotes === "backslash" ? unescapeCell(source) : value, source, isQuoted });
    if (cells.length > maxColumns) {
      fail(
        `too many columns: the limit is ${maxColumns.toLocaleString("en")}; check the separator and the line endings`,
      );
    }
    byteIndex = bytes + Buffer.byteLength(separator);
    index += source.length + separator.length;
  };
}
