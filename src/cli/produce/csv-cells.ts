import { Buffer } from "node:buffer";
import { CsvError, type Options, parse } from "csv-parse/sync";
import { fail, type Table } from "./columns.ts";

/** How cells are separated and quoted. */
export type Dialect = Pick<Table, "separator" | "quotes">;

interface Cell {
  readonly value: string;
  /** The cell as it is written, with its quotes. */
  readonly source: string;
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

/** Reads the values of a record's cells. Throws if the record is malformed. */
export function readCells(record: string, dialect: Dialect): string[] {
  return splitUnquoted(record, dialect) ?? readQuoted(record, dialect).map(({ value }) => value);
}

/** Like {@link readCells}, but returns no cells for a malformed record, which is reported when it is converted. */
export function tryReadCells(record: string, dialect: Dialect): string[] {
  try {
    return readCells(record, dialect);
  } catch {
    return [];
  }
}

/** Splits a record into its cells as they are written, with their quotes. Throws if the record is malformed. */
export function splitCells(record: string, dialect: Dialect): string[] {
  return splitUnquoted(record, dialect) ?? readQuoted(record, dialect).map(({ source }) => source);
}

/** Splits a record unless it has a quoted cell. Starting the parser costs more than converting a row. */
function splitUnquoted(record: string, dialect: Dialect): string[] | undefined {
  const cells = record.split(dialect.separator ?? ",", maxColumns + 1);
  const isQuoted =
    record.includes('"') &&
    cells.some((cell) => cell.trimStart().startsWith('"')) &&
    !(mayBeUnquoted(dialect) && classifyQuoting(record, dialect) === "malformed");
  return isQuoted ? undefined : limitColumns(cells);
}

function readQuoted(record: string, dialect: Dialect): Cell[] {
  return limitColumns(splitSimplyQuoted(record, dialect) ?? parseCells(record, dialect));
}

/** Splits a record if its quotes only enclose whole cells. Escapes, padding and errors are left to the parser. */
function splitSimplyQuoted(record: string, { separator = ",", quotes }: Dialect): Cell[] | undefined {
  const parts = record.split('"', 2 * maxColumns);
  if (quotes === "none" || parts.length % 2 === 0 || record.includes("\\")) {
    return undefined;
  }
  // A lone quote stands for each quoted cell, which may contain separators.
  const outline = parts.filter((_, i) => i % 2 === 0).join('"');
  const cells = outline.split(separator, maxColumns + 1);
  if (outline.includes("\n") || cells.filter((cell) => cell === '"').length !== (parts.length - 1) / 2) {
    return undefined;
  }
  let quotedCount = 0;
  return cells.map((cell) => {
    const value = cell === '"' ? (parts[2 * quotedCount++ + 1] as string) : cell;
    return { value, source: cell === '"' ? `"${value}"` : cell };
  });
}

/** Checks whether text ends inside a quoted cell, and whether its quotes are valid up to there. */
export function classifyQuoting(text: string, dialect: Dialect): "complete" | "open" | "malformed" {
  if (splitSimplyQuoted(text, dialect)) {
    return "complete";
  }
  if (splitSimplyQuoted(`${text}"`, dialect)) {
    return "open";
  }
  try {
    parse(text, recordOptions(text, dialect));
    return "complete";
  } catch (error) {
    return (error as CsvError).code === "CSV_QUOTE_NOT_CLOSED" ? "open" : "malformed";
  }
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

function parseCells(record: string, dialect: Dialect): Cell[] {
  const data = Buffer.from(record);
  const { separator = "," } = dialect;
  const cells: Cell[] = [];
  let byteIndex = 0;
  let index = 0;
  // The parser trims unquoted cells too, so those are taken from the record.
  const cast: Options["cast"] = (value, { bytes, quoting }) => {
    const source = record.slice(index, index + data.toString("utf8", byteIndex, bytes).length);
    cells.push({ value: !quoting ? source : dialect.quotes === "backslash" ? unescapeCell(source) : value, source });
    limitColumns(cells);
    byteIndex = bytes + Buffer.byteLength(separator);
    index += source.length + separator.length;
  };
  try {
    parse(data, { ...recordOptions(record, dialect), cast });
  } catch (error) {
    // The parser's messages quote the data, which may be confidential.
    throw error instanceof CsvError ? new Error(`misplaced quote in column ${cells.length + 1}; ${quotesHint}`) : error;
  }
  return cells;
}

function limitColumns<T>(cells: T[]): T[] {
  return cells.length <= maxColumns
    ? cells
    : fail(
        `too many columns: the limit is ${maxColumns.toLocaleString("en")}; check the separator and the line endings`,
      );
}
